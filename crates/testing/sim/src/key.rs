//! Validator keys with cheap signatures. Signing and recovering would otherwise dominate a run.

use std::{collections::HashMap, sync::Arc};

use alloy_primitives::{Address, B256, U256, keccak256, uint};
use ande_consensus_api::SignError;
use ande_primitives::{Signature, ValidatorKey};
use ande_signing::slashing_protection::DigestSigner;
use parking_lot::Mutex;

/// The order of secp256k1's group, and the x coordinate of its generator.
const ORDER: U256 = uint!(0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141_U256);
const R: U256 = uint!(0x79be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798_U256);

/// A key that makes valid ECDSA signatures with the nonce 1. Such a signature costs one addition
/// and reveals the private key, which is no secret in a simulation.
#[derive(Clone, Debug)]
pub(crate) struct Key {
    pub(crate) address: Address,
    r_times_secret: U256,
    issued: Arc<Mutex<HashMap<B256, Signature>>>,
}

impl Key {
    pub(crate) fn new(index: usize) -> Self {
        let secret = keccak256((index as u64).to_be_bytes());
        Self {
            address: ValidatorKey::from_bytes(&secret.0).expect("the hash is a scalar").address(),
            r_times_secret: R.mul_mod(secret.into(), ORDER),
            issued: Arc::default(),
        }
    }

    /// Whether this key has made the signature, so that recovery would give its address.
    pub(crate) fn has_issued(&self, digest: B256, signature: &Signature) -> bool {
        self.issued.lock().get(&digest) == Some(signature)
    }
}

impl DigestSigner for Key {
    fn address(&self) -> Address {
        self.address
    }

    fn sign_digest(&self, digest: B256) -> Result<Signature, SignError> {
        let s = self.r_times_secret.add_mod(digest.into(), ORDER);
        let (s, v) = if s > ORDER >> 1 { (ORDER - s, 28) } else { (s, 27) };
        let mut bytes = [v; 65];
        bytes[..32].copy_from_slice(&R.to_be_bytes::<32>());
        bytes[32..64].copy_from_slice(&s.to_be_bytes::<32>());
        let signature = Signature::from_bytes(bytes);
        self.issued.lock().insert(digest, signature);
        Ok(signature)
    }
}
