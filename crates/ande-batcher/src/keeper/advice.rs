//! What can be done when the contract stands still, or should. An escape, a halt and a relaunch give up blocks or take new sets, so
//! people decide on them and no node does.

use std::time::{Duration, Instant};

use alloy::{eips::BlockId, primitives::Address};
use ande_contracts::{AndeConsensus, AndeSequencerCoordinator as Coordinator};
use ande_l1::{L1Error, L1View};
use ande_primitives::Era;
use tracing::warn;

use super::{Keeper, LOOK_EVERY};

/// Nothing is said of a standstill before it is this long, in settlement seconds.
const STANDSTILL: u64 = 3_600;
/// A relaunch may take so long to be final and have a batch.
const UNTIL_FIRST_BATCH: u64 = 3_600;
/// While batches come: how often it is asked whether a halt is possible all the same. Stake unbonds for days.
const LOOK_WHILE_POSTING: Duration = Duration::from_secs(3_600);
const HALT: &str = "declareHalt()";

/// A call that somebody should make.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Advice {
    contract: Address,
    function: &'static str,
    /// Settlement time before which the contract refuses it, where that may be to come.
    not_before: Option<u64>,
}

impl Keeper {
    /// Logs the command for the next step, once.
    pub(super) async fn advise(&mut self, view: &L1View) {
        let Some(tip) = view.tip else { return };
        let silence = view.latest_time.saturating_sub(tip.accepted_at);
        let still = silence >= STANDSTILL || !view.launched;
        let every = if still { LOOK_EVERY } else { LOOK_WHILE_POSTING };
        let looked = self.turns.standstill.is_some_and(|at| at.elapsed() < every);
        let never_launched = !view.launched && view.era == Era(0);
        if looked || never_launched {
            return;
        }
        self.turns.standstill = Some(Instant::now());
        let advice = if still { self.way_out(view).await } else { self.halt().await };
        let Ok(advice) = advice else { return };
        let is_early = view.config.is_some_and(|config| silence < config.halt_timeout.as_secs());
        let why = if advice.function == HALT && is_early {
            "validators whose stake unbonds still certify"
        } else {
            "no batch is accepted any more"
        };
        let said = Some((view.era, tip.index, advice));
        if std::mem::replace(&mut self.turns.advised, said) != said {
            let Advice { contract, function, not_before } = advice;
            warn!(
                batch = tip.index,
                era = view.era.0,
                not_before,
                command = format!(
                    "cast send {contract} '{function}' --rpc-url <settlement> --private-key <key>"
                ),
                "{why}; anyone may end that, and no node does"
            );
        }
    }

    /// The escape comes first. The first batch after a relaunch has one block, and is refused for good unless that has room
    /// for all entries that are a day overdue.
    async fn way_out(&self, view: &L1View) -> Result<Advice, L1Error> {
        let (client, at) = (self.transactions.client(), BlockId::latest());
        let coordinator = view.coordinators.present();
        let queue = client.call(coordinator, &Coordinator::forcedStateCall {}, at).await?;
        let delay = client.call(coordinator, &Coordinator::escapeDelayCall {}, at).await?;
        let first_batch = view.latest_time.saturating_add(UNTIL_FIRST_BATCH);
        if queue.head < queue.tail && queue.firstDueAt.saturating_add(delay) <= first_batch {
            let not_before =
                Some(client.call(coordinator, &Coordinator::escapableAtCall {}, at).await?);
            return Ok(Advice { contract: coordinator, function: "escapeBatch()", not_before });
        }
        if view.launched {
            return self.halt().await;
        }
        client.call(self.consensus, &AndeConsensus::relaunchCall {}, at).await?;
        Ok(Advice { contract: self.consensus, function: "relaunch()", not_before: None })
    }

    /// An error unless the contract would take it.
    async fn halt(&self) -> Result<Advice, L1Error> {
        let call = AndeConsensus::declareHaltCall {};
        self.transactions.client().call(self.consensus, &call, BlockId::latest()).await?;
        Ok(Advice { contract: self.consensus, function: HALT, not_before: None })
    }
}
