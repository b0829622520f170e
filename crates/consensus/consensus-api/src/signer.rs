//! The [`ConsensusSigner`] trait, the only source of consensus signatures.

use alloy_primitives::Address;
use ande_primitives::{BatchHeader, Checkpoint, Domain, Signature, Vote};
use async_trait::async_trait;

/// Why a message was not signed.
#[derive(Debug, thiserror::Error)]
pub enum SignError {
    /// Another digest was signed for this slot, or the slot is older than one already signed.
    #[error("refused to sign {what}: {reason}")]
    Refused {
        /// Description of the message.
        what: String,
        /// The rule that forbids the signature.
        reason: String,
    },
    /// The slashing protection file could not be synced, so no signature was released.
    #[error("the slashing protection file cannot be written, nothing was signed")]
    Guard(#[source] std::io::Error),
    /// The key could not sign.
    #[error(transparent)]
    Key(#[from] ande_primitives::KeyError),
    /// A remote signer or a hardware token cannot sign now. A later request may succeed.
    #[error("the validator key is unavailable: {0}")]
    Unavailable(String),
}

/// The signer of a node that has no validator key.
#[derive(Clone, Debug)]
pub struct NoSigner(pub Domain);

impl NoSigner {
    fn refuse(what: &str) -> Result<Signature, SignError> {
        Err(SignError::Refused { what: what.to_owned(), reason: "this node has no key".to_owned() })
    }
}

#[async_trait]
impl ConsensusSigner for NoSigner {
    fn address(&self) -> Address {
        Address::ZERO
    }

    fn domain(&self) -> &Domain {
        &self.0
    }

    async fn sign_vote(&self, _: &Vote) -> Result<Signature, SignError> {
        Self::refuse("a vote")
    }

    async fn sign_checkpoint(&self, _: &Checkpoint) -> Result<Signature, SignError> {
        Self::refuse("a checkpoint")
    }

    async fn sign_engine(&self, _: &str, _: &[u8]) -> Result<Signature, SignError> {
        Self::refuse("a consensus message")
    }
}

/// Signs consensus messages with slashing protection, which is durable before a signature is
/// released. The signer signs one digest per slot, never signs for an older slot, and returns the
/// same signature after a restart.
#[async_trait]
pub trait ConsensusSigner: Send + Sync + 'static {
    /// Address of the key.
    fn address(&self) -> Address;

    /// The domain all signatures are bound to.
    fn domain(&self) -> &Domain;

    /// Whether this node may use the key now. A node that shares a remote signer with another node
    /// must not act for the validator while this is false.
    fn is_active(&self) -> bool {
        true
    }

    /// Returns the votes of the highest height that the key has voted for, if another node may have
    /// cast them. The engine must honour them, because its own WAL does not have them.
    async fn earlier_votes(&self) -> Result<Vec<Vote>, SignError> {
        Ok(Vec::new())
    }

    /// Signs a vote or proposal.
    async fn sign_vote(&self, vote: &Vote) -> Result<Signature, SignError>;

    /// Returns whether the key may have signed a checkpoint of this batch that its records lack.
    async fn may_have_signed(&self, _: &BatchHeader) -> Result<bool, SignError> {
        Ok(false)
    }

    /// Signs a checkpoint.
    async fn sign_checkpoint(&self, checkpoint: &Checkpoint) -> Result<Signature, SignError>;

    /// Returns the checkpoints that slashing protection has recorded for a batch's number, era and
    /// parent.
    async fn signed_checkpoints(&self, _: &BatchHeader) -> Result<Vec<Checkpoint>, SignError> {
        Ok(Vec::new())
    }

    /// Signs a message of the engine's own protocol (a proof of peer identity, the envelope of a
    /// proposal) under [`Domain::engine_digest`], which no contract accepts. Slashing protection
    /// does not apply.
    async fn sign_engine(&self, tag: &str, message: &[u8]) -> Result<Signature, SignError>;
}
