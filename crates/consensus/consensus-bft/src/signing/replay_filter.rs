//! Keeps a key's [earlier votes](super::EarlierVotes) out of the replay of the consensus WAL.
//!
//! After a failover the WAL can hold a vote that Malachite did not derive itself: one that repeats
//! the other node's vote, or a nil prevote that honours the other node's lock. It can also hold the
//! votes of an era that ended while the other node had the lease. Malachite halts when its replay
//! derives another vote than the WAL has. Without the entry it asks the signer again, which returns
//! the vote that the key has cast.

use async_trait::async_trait;
use malachitebft_core_consensus::Input;
use malachitebft_engine::wal::{Msg, WalRef};
use ractor::{Actor, ActorProcessingErr};

use crate::{
    context::{Ctx, Height},
    validator_address::Address,
};

/// Passes all requests on to the WAL, and removes the votes of `signer` from the replay of `height`.
pub(crate) struct ReplayFilter {
    pub wal: WalRef<Ctx>,
    pub signer: Address,
    pub height: Height,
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
        match message {
            Msg::StartedHeight(height, reply) if height == self.height => {
                let mut entries = ractor::call!(self.wal, Msg::StartedHeight, height)?;
                if let Ok(entries) = &mut entries {
                    entries.retain(|entry| {
                        !matches!(entry, Ok(Input::Vote(vote)) if vote.signer == self.signer)
                    });
                }
                // The reply fails only if consensus has stopped.
                let _ = reply.send(entries);
            }
            other => self.wal.cast(other)?,
        }
        Ok(())
    }
}
