//! The key behind slashing protection.

use std::sync::Arc;

use alloy_primitives::{Address, B256};
use ande_consensus_api::SignError;
use ande_primitives::{Signature, ValidatorKey};

/// A secp256k1 key in memory or in a hardware token. It signs any digest.
pub trait DigestSigner: std::fmt::Debug + Send + Sync + 'static {
    /// Address of the key.
    fn address(&self) -> Address;

    /// Signs a digest. The call may block, and its result need not be deterministic.
    ///
    /// # Errors
    /// The key cannot sign now.
    fn sign_digest(&self, digest: B256) -> Result<Signature, SignError>;
}

impl DigestSigner for ValidatorKey {
    fn address(&self) -> Address {
        Self::address(self)
    }

    fn sign_digest(&self, digest: B256) -> Result<Signature, SignError> {
        Ok(Self::sign_digest(self, digest)?)
    }
}

impl DigestSigner for Arc<dyn DigestSigner> {
    fn address(&self) -> Address {
        self.as_ref().address()
    }

    fn sign_digest(&self, digest: B256) -> Result<Signature, SignError> {
        self.as_ref().sign_digest(digest)
    }
}
