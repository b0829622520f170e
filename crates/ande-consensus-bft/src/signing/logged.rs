//! Syncs the consensus WAL before a vote is signed.
//!
//! Malachite syncs its WAL when it publishes a vote, but slashing protection records the vote
//! earlier. After a power failure in between, replay could lead to a different vote, which slashing
//! protection rejects. A round in which too many validators abstain in this way never ends.

use async_trait::async_trait;
use bytes::Bytes;
use malachitebft_core_types::{SignedMessage, ValidatorProof, VoteExtensionScope};
use malachitebft_engine::wal::{Msg as WalMsg, WalRef};
use malachitebft_signing::{Error, Signer};

use super::EngineSigner;
use crate::{
    context::{Ctx, Proposal, Vote},
    scheme::EngineSignature,
};

/// A signer that syncs the WAL before it signs.
pub(crate) struct LoggedSigner {
    pub signer: EngineSigner,
    pub log: WalRef<Ctx>,
}

#[async_trait]
impl Signer<Ctx> for LoggedSigner {
    async fn sign_vote(&self, vote: Vote) -> Result<SignedMessage<Ctx, Vote>, Error> {
        let cause = match ractor::call!(self.log, WalMsg::Flush) {
            Ok(Ok(())) => return self.signer.sign_vote(vote).await,
            Ok(Err(error)) => error.to_string(),
            Err(error) => error.to_string(),
        };
        self.signer.fail(format!("the consensus WAL cannot be written: {cause}"));
        Ok(SignedMessage::new(vote, EngineSignature::withheld()))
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
