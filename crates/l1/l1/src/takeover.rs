//! Takeover: validators make a call that anybody may make one after the other, so that normally
//! only one of them pays for it.

use std::time::{Duration, Instant};

use alloy::primitives::Address;
use ande_primitives::Committee;

use crate::L1View;

/// Number of L1 blocks that a transaction gets before the next validator takes over. On Ethereum the
/// sender raises the fee after four.
const TAKEOVER_BLOCKS: u32 = 5;
/// Maximum time that those blocks count for.
const MAX_INCLUSION_TIME: Duration = Duration::from_secs(60);

/// Returns the time that each validator gets before the next one takes over: the configured
/// time, or the time that L1 may need to include a transaction if that is longer.
#[must_use]
pub fn takeover_delay(configured: Duration, view: &L1View) -> Duration {
    let inclusion = view.block_time.unwrap_or_default().saturating_mul(TAKEOVER_BLOCKS);
    configured.max(inclusion.min(MAX_INCLUSION_TIME))
}

/// Returns the position of `signer` in the order for a task, or `None` outside the validator set. The
/// order begins at another validator for every task, which spreads the cost.
#[must_use]
pub fn keeper_rank(committee: &Committee, task: u64, signer: Address) -> Option<u32> {
    let index = committee.index_of(signer)?;
    let size = committee.size();
    let first = usize::try_from(task % size as u64).ok()?;
    u32::try_from((index + size - first) % size).ok()
}

/// Measures how long a task has been waiting for the validators that come first.
#[derive(Debug, Default)]
pub struct TakeoverTimer {
    task: Option<u64>,
    since: Option<Instant>,
}

impl TakeoverTimer {
    /// Returns whether `rank` times `delay` has passed since the first call for `task`.
    pub fn is_over(&mut self, task: u64, rank: u32, delay: Duration) -> bool {
        if self.task != Some(task) {
            self.task = Some(task);
            self.restart();
        }
        self.since.is_some_and(|since| since.elapsed() >= delay.saturating_mul(rank))
    }

    /// Restarts the wait, because the earlier validators could not have done the task either.
    pub fn restart(&mut self) {
        self.since = Some(Instant::now());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nobody_takes_over_before_a_higher_fee_had_its_chance() {
        let slot = Duration::from_secs(12);
        let view = L1View { block_time: Some(slot), ..L1View::default() };
        assert!(
            takeover_delay(Duration::ZERO, &view)
                >= crate::TxConfig::default().resubmit_after + slot
        );
    }
}
