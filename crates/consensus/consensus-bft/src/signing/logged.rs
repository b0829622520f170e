//! Syncs the consensus WAL before a vote is signed.
//!
//! Malachite syncs its WAL when it publishes a vote, but slashing protection records the vote
//! earlier. After a power failure in between, replay could lead to a different vote, which slashing
//! protection rejects. A round in which too many validators abstain in this way never ends.
//!
//! Malachite writes nothing while it replays the WAL, so this signer writes the votes that a replay
//! derives. Otherwise the [next recovery](crate::recover_log) would miss the last vote, and could
//! take a torn end for damage and remove the WAL with its lock.

use std::sync::OnceLock;

use async_trait::async_trait;
use bytes::Bytes;
use malachitebft_core_consensus::Input;
use malachitebft_core_types::{SignedMessage, ValidatorProof, VoteExtensionScope};
use malachitebft_engine::wal::{Msg as WalMsg, WalRef};
use malachitebft_network::BoxError;
use malachitebft_signing::{Error, Signer};

use super::EngineSigner;
use crate::{
    context::{Ctx, Height, Proposal, Vote},
    scheme::EngineSignature,
};

/// A signer that syncs the WAL before it signs.
pub(crate) struct LoggedSigner {
    signer: EngineSigner,
    log: WalRef<Ctx>,
    /// The height of this process's first vote. No later height is replayed.
    first_height: OnceLock<Height>,
}

impl LoggedSigner {
    pub(crate) const fn new(signer: EngineSigner, log: WalRef<Ctx>) -> Self {
        Self { signer, log, first_height: OnceLock::new() }
    }

    async fn sync(&self) -> Result<(), BoxError> {
        Ok(ractor::call!(self.log, WalMsg::Flush)??)
    }

    async fn write(&self, vote: SignedMessage<Ctx, Vote>) -> Result<(), BoxError> {
        ractor::call!(self.log, WalMsg::Append, vote.height, Input::Vote(vote))??;
        self.sync().await
    }

    /// Stops the engine, and returns a vote that Malachite drops.
    fn withhold(&self, vote: Vote, cause: &BoxError) -> SignedMessage<Ctx, Vote> {
        self.signer.fail(format!("the consensus WAL cannot be written: {cause}"));
        SignedMessage::new(vote, EngineSignature::withheld())
    }
}

#[async_trait]
impl Signer<Ctx> for LoggedSigner {
    async fn sign_vote(&self, vote: Vote) -> Result<SignedMessage<Ctx, Vote>, Error> {
        if let Err(cause) = self.sync().await {
            return Ok(self.withhold(vote, &cause));
        }
        let may_be_replayed = *self.first_height.get_or_init(|| vote.height) == vote.height;
        let signed = self.signer.sign_vote(vote).await?;
        if may_be_replayed
            && !signed.signature.is_withheld()
            && let Err(cause) = self.write(signed.clone()).await
        {
            return Ok(self.withhold(signed.message, &cause));
        }
        Ok(signed)
    }

    async fn sign_proposal(
        &self,
        proposal: Proposal,
    ) -> Result<SignedMessage<Ctx, Proposal>, Error> {
        self.signer.sign_proposal(proposal).await
    }

    async fn sign_vote_extension(
        &self,
        scope: VoteExtensionScope<Ctx>,
        extension: Bytes,
    ) -> Result<SignedMessage<Ctx, Bytes>, Error> {
        self.signer.sign_vote_extension(scope, extension).await
    }

    async fn sign_validator_proof(
        &self,
        public_key: Vec<u8>,
        peer_id: Vec<u8>,
    ) -> Result<ValidatorProof<Ctx>, Error> {
        self.signer.sign_validator_proof(public_key, peer_id).await
    }
}
