//! Records the latest withdrawal root in the bridge, so that users need not do so before they
//! claim.

use ande_l1::L1View;
use tracing::{debug, info};

use super::{Keeper, Sent};
use crate::{
    BatcherError,
    turn::{keeper_rank, step},
};

/// Maximum number of roots that validators pay for per withdrawal delay: one an hour in production.
const RECORDS_PER_DELAY: u64 = 24;

impl Keeper {
    pub(super) async fn record_root(&mut self, view: &L1View) -> Result<bool, BatcherError> {
        let (Some(bridge), Some(tip)) = (&view.bridge, view.tip) else { return Ok(false) };
        let (task, ready_at) =
            bridge.records.first().map_or((0, 0), |it| (it.batchIndex.to(), it.readyAt));
        let due = ready_at.saturating_sub(bridge.delay) + bridge.delay / RECORDS_PER_DELAY;
        if view.latest_time < due.max(bridge.paused_until) || self.turns.recorded == Some(tip.index)
        {
            return Ok(false);
        }
        let Some(input) = bridge.next_record(&self.store, &tip).await? else { return Ok(false) };
        let set = self.store.set_at(tip.end_height).await?;
        let rank = set.and_then(|set| keeper_rank(&set.committee, task, self.own));
        if !rank
            .is_some_and(|rank| self.turns.recording.is_over(task, rank, step(self.takeover, view)))
        {
            return Ok(false);
        }
        match self.send_to(bridge.address, &format!("record:{}", tip.hash), input).await? {
            Sent::Done => info!(batch = tip.index, "withdrawal root recorded"),
            // Another validator was faster, or the bridge has moved to a successor.
            Sent::Refused(reverted) => {
                debug!(batch = tip.index, %reverted, "withdrawal root not recorded")
            }
        }
        self.turns.recorded = Some(tip.index);
        Ok(true)
    }
}
