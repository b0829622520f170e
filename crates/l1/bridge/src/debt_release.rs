//! Lets the daily limit of a [`LimitedBridge`] release the withdrawals that it has queued as debts.

use alloy::{eips::BlockId, primitives::Address, sol_types::SolCall as _};
use ande_l1::{
    BridgeView, CallOutcome, L1View, LimitedBridge, MaintenanceError, MaintenanceSender,
    TakeoverTimer,
};
use tracing::{debug, info};

const DAY: u64 = 86_400;

/// Calls the bridge once a day while it has debts.
#[derive(Debug, Default)]
pub struct DebtRelease {
    releasing: TakeoverTimer,
    /// The last UTC day whose limit was applied to the debts.
    released_day: u64,
}

impl DebtRelease {
    /// Applies the day's limit to the bridge's debts. A day without such a call releases nothing.
    /// Returns whether the day is now done.
    ///
    /// # Errors
    /// The store or L1 fails.
    pub async fn step(
        &mut self,
        sender: &MaintenanceSender,
        view: &L1View,
    ) -> Result<bool, MaintenanceError> {
        let has_backlog = |it: &&BridgeView| it.guard.as_ref().is_some_and(|it| it.has_backlog);
        let Some(bridge) = view.open_bridge().filter(has_backlog) else { return Ok(false) };
        let day = view.latest_time / DAY;
        if self.released_day == day {
            return Ok(false);
        }
        let Some(rank) = sender.rank(view, day).await? else { return Ok(false) };
        if !self.releasing.is_over(day, rank, sender.takeover_delay(view)) {
            return Ok(false);
        }
        let (call, at) = (LimitedBridge::leftTodayCall {}, BlockId::latest());
        // With a backlog, any claim or collection uses up the day's limit.
        if !sender.transactions.client().call(bridge.address, &call, at).await?.is_zero() {
            // The zero address is owed nothing, so no recipient's code runs at this node's cost.
            let input = LimitedBridge::collectCall { to: Address::ZERO }.abi_encode();
            let purpose = format!("collect:{}", view.latest);
            match sender.send_to(bridge.address, &purpose, input.into()).await? {
                CallOutcome::Succeeded => {
                    info!("the bridge's daily limit was applied to its debts")
                }
                CallOutcome::Rejected(reverted) => {
                    debug!(%reverted, "the bridge's debts were not released");
                    self.releasing.restart();
                    return Ok(false);
                }
            }
        }
        self.released_day = day;
        Ok(true)
    }
}
