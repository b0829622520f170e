//! A faulty signer for cluster tests.

use std::sync::Arc;

use alloy_primitives::Address;
use ande_consensus_api::{ConsensusSigner, SignError, SlashingProtection, VoteHistory};
use ande_primitives::{
    BatchHeader, Checkpoint, Domain, Era, Height, Signature, ValidatorKey, Vote,
};
use ande_util::failpoint::corrupts;
use async_trait::async_trait;

/// Wraps the slashing protection of `key` if the fault `sign-twice` is armed.
#[must_use]
pub fn with_faults(
    guard: Arc<dyn SlashingProtection>,
    key: &ValidatorKey,
) -> Arc<dyn SlashingProtection> {
    if corrupts("sign-twice") { Arc::new(Equivocator { guard, key: key.clone() }) } else { guard }
}

/// Also signs the votes that slashing protection rejects.
struct Equivocator {
    guard: Arc<dyn SlashingProtection>,
    key: ValidatorKey,
}

#[async_trait]
impl ConsensusSigner for Equivocator {
    async fn sign_vote(&self, vote: &Vote) -> Result<Signature, SignError> {
        match self.guard.sign_vote(vote).await {
            Err(SignError::Refused { .. }) => {
                Ok(self.key.sign_digest(self.domain().vote_digest(vote))?)
            }
            signed => signed,
        }
    }

    fn address(&self) -> Address {
        self.guard.address()
    }

    fn domain(&self) -> &Domain {
        self.guard.domain()
    }

    fn is_active(&self) -> bool {
        self.guard.is_active()
    }

    async fn earlier_votes(&self) -> Result<Vec<Vote>, SignError> {
        self.guard.earlier_votes().await
    }

    async fn may_have_signed(&self, batch: &BatchHeader) -> Result<bool, SignError> {
        self.guard.may_have_signed(batch).await
    }

    async fn sign_checkpoint(&self, checkpoint: &Checkpoint) -> Result<Signature, SignError> {
        self.guard.sign_checkpoint(checkpoint).await
    }

    async fn signed_checkpoints(&self, batch: &BatchHeader) -> Result<Vec<Checkpoint>, SignError> {
        self.guard.signed_checkpoints(batch).await
    }

    async fn sign_engine(&self, tag: &str, message: &[u8]) -> Result<Signature, SignError> {
        self.guard.sign_engine(tag, message).await
    }
}

#[async_trait]
impl SlashingProtection for Equivocator {
    async fn history(&self) -> Result<VoteHistory, SignError> {
        self.guard.history().await
    }

    async fn close_votes(&self, era: Era, height: Height) -> Result<(), SignError> {
        self.guard.close_votes(era, height).await
    }
}
