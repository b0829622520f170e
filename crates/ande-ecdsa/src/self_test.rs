//! The known-answer test of the SIMD code.

use alloy_primitives::{Address, Signature, keccak256};
use ande_simd::Backend;
use secp256k1::{Message, SECP256K1, SecretKey};

use crate::{Hint, Signed, lanes};

/// Whether the SIMD code recovers known signers, confirms their hints, and rejects those hints for another digest.
pub(crate) fn passes() -> bool {
    if lanes::backend() == Backend::Scalar {
        return true;
    }
    let (signed, signers): (Vec<Signed>, Vec<Address>) =
        (0..Hint::FEWEST as u64).filter_map(known_answer).unzip();
    let (recovered, hints): (Vec<Address>, Vec<Hint>) =
        lanes::recover_all(&signed).into_iter().flatten().unzip();
    if recovered != signers {
        return false;
    }
    let right: Vec<(Signed, Hint)> = signed.into_iter().zip(hints).collect();
    let mut wrong = right.clone();
    wrong[0].0.digest[31] ^= 1;
    lanes::confirm_all(&right) == Some(signers) && lanes::confirm_all(&wrong).is_none()
}

/// A deterministic signature by libsecp256k1 (RFC 6979), and the account of its key.
fn known_answer(seed: u64) -> Option<(Signed, Address)> {
    let digest = keccak256(seed.to_be_bytes());
    let secret = SecretKey::from_slice(keccak256(digest).as_slice()).ok()?;
    let signature = SECP256K1.sign_ecdsa_recoverable(&Message::from_digest(digest.0), &secret);
    let (parity, bytes) = signature.serialize_compact();
    let signature = Signature::from_bytes_and_parity(&bytes, i32::from(parity) == 1);
    let key = secret.public_key(SECP256K1).serialize_uncompressed();
    Some((Signed { digest, signature }, Address::from_raw_public_key(&key[1..])))
}
