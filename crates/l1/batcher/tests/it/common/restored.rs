//! A signer whose start-up has found that its records are behind.

use alloy_primitives::Address;
use ande_consensus_api::{ConsensusSigner, SignError};
use ande_primitives::{BatchHeader, Checkpoint, Domain, Signature, Vote};
use async_trait::async_trait;

pub struct Restored<S>(pub S);

#[async_trait]
impl<S: ConsensusSigner> ConsensusSigner for Restored<S> {
    fn address(&self) -> Address {
        self.0.address()
    }

    fn domain(&self) -> &Domain {
        self.0.domain()
    }

    async fn sign_vote(&self, vote: &Vote) -> Result<Signature, SignError> {
        self.0.sign_vote(vote).await
    }

    async fn may_have_signed(&self, _: &BatchHeader) -> Result<bool, SignError> {
        Ok(true)
    }

    async fn sign_checkpoint(&self, checkpoint: &Checkpoint) -> Result<Signature, SignError> {
        self.0.sign_checkpoint(checkpoint).await
    }

    async fn signed_checkpoints(&self, batch: &BatchHeader) -> Result<Vec<Checkpoint>, SignError> {
        self.0.signed_checkpoints(batch).await
    }

    async fn sign_engine(&self, tag: &str, message: &[u8]) -> Result<Signature, SignError> {
        self.0.sign_engine(tag, message).await
    }
}
