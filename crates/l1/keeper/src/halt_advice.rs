//! Tells the operator what to do when the contract has stalled or should be halted. An escape, a
//! halt and a relaunch reorg out blocks or change the validator set, so nodes leave these calls to
//! people.

use std::time::{Duration, Instant};

use alloy::eips::BlockId;
use ande_contracts::{AndeConsensus, AndeSequencerCoordinator as Coordinator};
use ande_l1::{L1Error, L1View, MaintenanceSender, recovery_end};
use ande_primitives::Era;
use tracing::warn;

/// Interval between checks during a stall.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);
/// Seconds of L1 time without a batch before the keeper reports a stall.
const STALL_TIME: u64 = 3_600;
/// Seconds that a relaunch may take to become final and get its first batch.
const UNTIL_FIRST_BATCH: u64 = 3_600;
/// Interval between checks of whether a halt is possible although batches are being accepted.
/// Unbonding takes days.
const HALT_CHECK_INTERVAL: Duration = Duration::from_secs(3_600);
const HALT: &str = "halt";

/// A call that somebody should make.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Advice {
    /// The subcommand of `ande recover` that makes the call.
    step: &'static str,
    /// The L1 time before which the contract rejects the call, if that time may be in the future.
    not_before: Option<u64>,
}

#[derive(Default)]
pub(crate) struct HaltAdvice {
    checked_at: Option<Instant>,
    /// The advice that was logged last, with its era and batch.
    advised: Option<(Era, u64, Advice)>,
}

impl HaltAdvice {
    /// Logs the command for the next step, once.
    pub(crate) async fn advise(&mut self, sender: &MaintenanceSender, view: &L1View) {
        let Some(tip) = view.tip else { return };
        let silence = view.latest_time.saturating_sub(tip.accepted_at);
        let is_stalled = silence >= STALL_TIME || !view.launched;
        let every = if is_stalled { CHECK_INTERVAL } else { HALT_CHECK_INTERVAL };
        let was_checked = self.checked_at.is_some_and(|at| at.elapsed() < every);
        let never_launched = !view.launched && view.era == Era(0);
        if was_checked || never_launched {
            return;
        }
        self.checked_at = Some(Instant::now());
        let advice =
            if is_stalled { Self::remedy(sender, view).await } else { Self::halt(sender).await };
        let Ok(advice) = advice else { return };
        let is_early = view.config.is_some_and(|config| silence < config.halt_timeout.as_secs());
        let why = if advice.step == HALT && is_early {
            "validators whose stake is unbonding still certify blocks"
        } else {
            "the contract has stopped receiving batches"
        };
        let said = Some((view.era, tip.index, advice));
        if std::mem::replace(&mut self.advised, said) != said {
            let Advice { step, not_before } = advice;
            warn!(
                batch = tip.index,
                era = view.era.0,
                not_before,
                command = format!("ande recover {step} --config node.toml --dry-run"),
                "{why}; anyone can resolve this with the command shown, but nodes never send it themselves"
            );
        }
    }

    /// Chooses the call that ends a stall. An escape reorgs out blocks, so it is advised only if no
    /// recovery (rule R195) lets the validators post the batches that omit a forced transaction
    /// that is a day overdue. It then comes first, because a relaunch would not help.
    async fn remedy(sender: &MaintenanceSender, view: &L1View) -> Result<Advice, L1Error> {
        let (client, at) = (sender.transactions.client(), BlockId::latest());
        let coordinator = view.coordinators.present();
        let queue = client.call(coordinator, &Coordinator::forcedStateCall {}, at).await?;
        let delay = client.call(coordinator, &Coordinator::escapeDelayCall {}, at).await?;
        let first_batch = view.latest_time.saturating_add(UNTIL_FIRST_BATCH);
        if queue.head < queue.tail
            && queue.firstDueAt.saturating_add(delay) <= first_batch
            && recovery_end(client, coordinator).await? <= first_batch
        {
            let not_before =
                Some(client.call(coordinator, &Coordinator::escapableAtCall {}, at).await?);
            return Ok(Advice { step: "escape", not_before });
        }
        if view.launched {
            return Self::halt(sender).await;
        }
        client.call(sender.consensus, &AndeConsensus::relaunchCall {}, at).await?;
        Ok(Advice { step: "relaunch", not_before: None })
    }

    /// Returns the advice to halt, or an error if the contract would reject a halt.
    async fn halt(sender: &MaintenanceSender) -> Result<Advice, L1Error> {
        let call = AndeConsensus::declareHaltCall {};
        sender.transactions.client().call(sender.consensus, &call, BlockId::latest()).await?;
        Ok(Advice { step: HALT, not_before: None })
    }
}
