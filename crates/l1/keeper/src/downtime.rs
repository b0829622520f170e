//! Settles the downtime of ended epochs, which jails the validators that missed their windows.

use alloy::{eips::BlockId, sol_types::SolCall as _};
use ande_contracts::AndeConsensus;
use ande_l1::{
    CallOutcome, L1View, MaintenanceError, MaintenanceSender, TakeoverTimer, keeper_rank,
};
use ande_primitives::Epoch;
use tracing::{debug, info};

/// Number of ended epochs whose downtime is checked after startup.
const DOWNTIME_LOOKBACK_EPOCHS: u64 = 16;

#[derive(Default)]
pub(crate) struct Downtime {
    settling: TakeoverTimer,
    /// The next epoch whose downtime is checked. `None` before the first check.
    unsettled: Option<Epoch>,
}

impl Downtime {
    /// Makes the contract settle the downtime of an ended epoch. Skips epochs in which no validator
    /// can be jailed, to save gas.
    pub(crate) async fn settle(
        &mut self,
        sender: &MaintenanceSender,
        view: &L1View,
    ) -> Result<bool, MaintenanceError> {
        let (Some(tip), Some(config)) = (view.final_tip, view.config) else { return Ok(false) };
        let open = config.rules.epoch_of(tip.end_height);
        let epoch =
            self.unsettled.unwrap_or(Epoch(open.0.saturating_sub(DOWNTIME_LOOKBACK_EPOCHS)));
        self.unsettled = Some(epoch);
        if epoch >= open {
            return Ok(false);
        }
        let call = AndeConsensus::skippedWindowsCall { epoch: epoch.0 };
        let at = BlockId::number(view.final_block);
        let skipped = sender.transactions.client().call(sender.consensus, &call, at).await?;
        let least = config.capabilities.min_skipped_windows();
        // A node that started with state sync may lack the older validator set.
        let ended_set = if skipped >= least { Some(sender.store.set(epoch).await?) } else { None };
        if ended_set.is_some_and(|set| set.is_none_or(|set| set.rules.mode().has_turns())) {
            let set = sender.set(open).await?;
            let rank = keeper_rank(&set.committee, epoch.0, sender.validator).unwrap_or(u32::MAX);
            if !self.settling.is_over(epoch.0, rank, sender.takeover_delay(view)) {
                return Ok(false);
            }
            let input = AndeConsensus::settleDowntimeCall { epoch: epoch.0 }.abi_encode();
            match sender.send(&format!("downtime:{}", epoch.0), input.into()).await? {
                CallOutcome::Succeeded => {
                    info!(epoch = epoch.0, skipped, "downtime of the epoch settled")
                }
                // Somebody was faster, or it is too late.
                CallOutcome::Rejected(reverted) => {
                    debug!(epoch = epoch.0, %reverted, "downtime of the epoch was not settled");
                }
            }
        }
        self.unsettled = Some(Epoch(epoch.0 + 1));
        Ok(true)
    }
}
