//! Freezes validator sets that are too large for a batch transaction to freeze.

use alloy::sol_types::SolCall as _;
use ande_contracts::AndeConsensus;
use ande_l1::{
    CallOutcome, L1View, MaintenanceError, MaintenanceSender, TakeoverTimer, keeper_rank,
};
use ande_primitives::Era;
use tracing::{debug, info};

#[derive(Default)]
pub(crate) struct SetFreezer {
    freezing: TakeoverTimer,
    /// Epoch that this node froze last.
    frozen: Option<(Era, u64)>,
}

impl SetFreezer {
    /// Freezes the validator set of the epoch after the next. The contract needs this separate call
    /// with more than 16 candidates, whatever the size of the current set. The keeper does not wait
    /// until the epoch's first batch or the previous set is final, because the new set would then
    /// wait for finality twice.
    pub(crate) async fn freeze_next(
        &mut self,
        sender: &MaintenanceSender,
        view: &L1View,
    ) -> Result<bool, MaintenanceError> {
        let (Some(tip), Some(last), Some(config)) =
            (view.tip, view.latest_frozen_epoch, view.config)
        else {
            return Ok(false);
        };
        let open = config.rules.epoch_of(tip.end_height);
        if !view.launched || tip.index == 0 || last.0 >= open.0 + 2 {
            return Ok(false);
        }
        let set = sender.set(open).await?;
        let Some(rank) = keeper_rank(&set.committee, last.0, sender.validator) else {
            return Ok(false);
        };
        let next = last.0 + 1;
        // The view shows the freeze a moment later. If the call is lost, the next validator sends
        // it.
        if self.frozen == Some((view.era, next)) {
            return Ok(false);
        }
        let wait = sender.takeover_delay(view);
        if !self.freezing.is_over(next, rank.saturating_add(1), wait) {
            return Ok(false);
        }
        let input = AndeConsensus::freezeEpochCall { epoch: next }.abi_encode();
        match sender.send(&format!("freeze:{}:{next}", view.era), input.into()).await? {
            CallOutcome::Succeeded => {
                info!(epoch = next, "validator set of the epoch frozen");
                self.frozen = Some((view.era, next));
                Ok(true)
            }
            // Somebody was faster, or no batch of the epoch is accepted yet.
            CallOutcome::Rejected(reverted) => {
                debug!(epoch = next, %reverted, "epoch needs no freezing");
                self.freezing.restart();
                Ok(false)
            }
        }
    }
}
