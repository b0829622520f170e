//! Keeps the votes that Malachite did not derive itself out of the replay of the consensus WAL.
//!
//! Malachite halts when its replay derives another vote than the WAL has. Without the entry it asks the
//! signer again, which returns the vote that the key has cast. Two kinds of votes are affected:
//!
//! * An objection is a nil prevote in round 0 although the block is valid.
//! * After a failover, a vote may repeat one of the key's [earlier votes](super::EarlierVotes), or be a
//!   nil prevote that honours their lock. The WAL can also hold the votes of an era that ended while
//!   the other node had the lease.

use async_trait::async_trait;
use malachitebft_core_consensus::Input;
use malachitebft_core_types::{NilOrVal, Round, VoteType};
use malachitebft_engine::wal::{Msg, WalRef};
use ractor::{Actor, ActorProcessingErr};

use crate::{
    context::{Ctx, Height, Vote},
    validator_address::Address,
};

/// Passes all requests on to the WAL, and removes votes of `signer` from its replay.
pub(crate) struct ReplayFilter {
    pub wal: WalRef<Ctx>,
    pub signer: Address,
    /// The height of the key's earlier votes, at which all its votes are removed.
    pub earlier: Option<Height>,
}

#[async_trait]
impl Actor for ReplayFilter {
    type Msg = Msg<Ctx>;
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: WalRef<Ctx>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn handle(
        &self,
        _: WalRef<Ctx>,
        message: Self::Msg,
        (): &mut (),
    ) -> Result<(), ActorProcessingErr> {
        let Msg::StartedHeight(height, reply) = message else { return Ok(self.wal.cast(message)?) };
        let mut entries = ractor::call!(self.wal, Msg::StartedHeight, height)?;
        if let Ok(entries) = &mut entries {
            let has_block = entries.iter().any(|it| matches!(it, Ok(Input::ProposedValue(..))));
            let is_removed = |vote: &Vote| {
                let may_be_objection = has_block
                    && (vote.kind, vote.round) == (VoteType::Prevote, Round::ZERO)
                    && vote.value == NilOrVal::Nil;
                vote.signer == self.signer && (may_be_objection || self.earlier == Some(height))
            };
            entries.retain(|entry| !matches!(entry, Ok(Input::Vote(vote)) if is_removed(vote)));
        }
        // The reply fails only if consensus has stopped.
        let _ = reply.send(entries);
        Ok(())
    }
}
