//! Who signed what with ECDSA on secp256k1.
//!
//! To find that out takes tens of microseconds, more than all else that a node does with a simple
//! transaction. Processors with AVX2 do it for eight signatures at once in half of the time each,
//! those with AVX-512 in less: see [`recover_all`]. Who is given the [`Hint`]s of that work needs still less: see [`confirm_all`].

#[cfg_attr(not(target_arch = "x86_64"), path = "no_lanes.rs")]
mod lanes;

use alloy_primitives::{Address, B256, Signature, U256, uint};
use secp256k1::{
    Message, SECP256K1,
    ecdsa::{RecoverableSignature, RecoveryId},
};

/// Signatures that are worked on at the same time.
pub const LANES: usize = 8;
/// Signatures that are recovered together and share their inversions. The points of more would not stay in the processor's cache.
pub const AT_ONCE: usize = 64;

/// The largest `s` that is not malleable (EIP-2).
const HALF_ORDER: U256 =
    uint!(0x7fffffffffffffffffffffffffffffff5d576e7357a4501ddfe92f46681b20a0_U256);

/// A signature and what it is over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Signed {
    /// 32 bytes that were signed.
    pub digest: B256,
    /// `r`, `s` and the parity of the point that `r` stands for.
    pub signature: Signature,
}

impl Signed {
    /// The account that signed. None when nobody can have made this signature, or `s` is in the
    /// upper half.
    #[must_use]
    pub fn recover(&self) -> Option<Address> {
        if self.signature.s() > HALF_ORDER {
            return None;
        }
        let parity = if self.signature.v() { RecoveryId::One } else { RecoveryId::Zero };
        let bytes = self.signature.as_bytes();
        let signature = RecoverableSignature::from_compact(&bytes[..64], parity).ok()?;
        let key = SECP256K1.recover_ecdsa(&Message::from_digest(self.digest.0), &signature).ok()?;
        Some(Address::from_raw_public_key(&key.serialize_uncompressed()[1..]))
    }
}

/// What [`Signed::recover`] says of each, in order. Lists of a multiple of [`LANES`] are best.
#[must_use]
pub fn recover_all(signed: &[Signed]) -> Vec<Option<Address>> {
    recover_with_hints(signed).into_iter().map(|found| found.map(|(signer, _)| signer)).collect()
}

/// What a recovery finds: `x` and `y` of the signer's key, and `y` of the point that `r` stands for, 32 bytes each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hint(pub [u8; Self::BYTES]);

impl Hint {
    /// Its length.
    pub const BYTES: usize = 96;
    /// Fewer signers than this are recovered in about the time in which they are confirmed.
    pub const FEWEST: usize = 32;

    /// Whether this processor makes and confirms hints.
    #[must_use]
    pub fn is_supported() -> bool {
        lanes::has_vectors()
    }
}

/// As [`recover_all`], with the hints of those that were recovered eight at once.
#[must_use]
pub fn recover_with_hints(signed: &[Signed]) -> Vec<Option<(Address, Option<Hint>)>> {
    let found = signed.iter().zip(lanes::recover_all(signed));
    let found = found.map(|(signed, found)| match found {
        Some((signer, hint)) => Some((signer, Some(hint))),
        // That is rare, or wrong, or left to this.
        None => Some((signed.recover()?, None)),
    });
    found.collect()
}

/// What [`recover_all`] would say, if all hints are right. They may be anybody's: a wrong one passes with a chance of 2⁻¹²⁸.
///
/// None says nothing about the signatures, which must then be recovered: a hint is wrong, they are too few, the processor
/// cannot do it, or keys or nonces in the list are related.
#[must_use]
pub fn confirm_all(hinted: &[(Signed, Hint)]) -> Option<Vec<Address>> {
    if hinted.len() < Hint::FEWEST { None } else { lanes::confirm_all(hinted) }
}

#[cfg(test)]
mod tests {
    /// The reason stands beside the setting, in the `Cargo.toml` of the workspace.
    #[test]
    fn development_builds_have_no_debug_assertions_here() {
        assert!(!std::hint::black_box(cfg!(debug_assertions)));
    }
}
