//! Decides how long a sole validator executes transactions for one block.
//!
//! Among several validators, the others execute a block after its proposer has built it, so the
//! proposer must leave them time. A sole validator can execute for the whole block time, less the
//! time that it needs for the state root, its votes and the commit. That rest depends on the
//! transactions and on the disk, so the budget follows the duration of the previous height.

use std::time::{Duration, Instant};

use ande_util::clock::Scheduled;

/// The budget stays above this fraction of the block time, so that it recovers quickly from a stall.
const MIN_SHARE: f64 = 0.5;

/// The execution time of a sole validator's next block.
#[derive(Debug)]
pub(super) struct SoleBudget {
    block_time: Scheduled<Duration>,
    /// The fraction of the block time that execution may take.
    share: f64,
    /// When this node began to build the block of the current height.
    begun: Option<Instant>,
}

impl SoleBudget {
    pub(super) const fn new(block_time: Scheduled<Duration>) -> Self {
        Self { block_time, share: 1.0, begun: None }
    }

    pub(super) fn block_time(&self) -> Duration {
        self.block_time.now()
    }

    /// Notes that building begins, and returns the time for execution.
    pub(super) fn begin(&mut self, now: Instant) -> Duration {
        self.begun = Some(now);
        self.block_time().mul_f64(self.share)
    }

    /// Adjusts the budget after a commit, so that the next height takes one block time.
    pub(super) fn note_commit(&mut self, now: Instant) {
        if let Some(begun) = self.begun.take() {
            let took = now.saturating_duration_since(begun).div_duration_f64(self.block_time());
            self.share = (self.share / took).clamp(MIN_SHARE, 1.0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs blocks whose height takes `height_ms` of their budget, and returns each height's time.
    fn heights(budget: &mut SoleBudget, count: usize, height_ms: fn(f64) -> f64) -> Vec<u64> {
        let now = Instant::now();
        let height = |_| {
            let took_ms = height_ms(budget.begin(now).as_secs_f64() * 1e3);
            budget.note_commit(now + Duration::from_secs_f64(took_ms / 1e3));
            took_ms.round() as u64
        };
        (0..count).map(height).collect()
    }

    #[test]
    fn heights_with_a_backlog_converge_to_the_block_time() {
        let mut budget = SoleBudget::new(Duration::from_millis(200).into());
        assert_eq!(heights(&mut budget, 4, |execution| execution + 20.0), [220, 202, 200, 200]);
        assert_eq!(heights(&mut budget, 3, |execution| execution * 2.0), [360, 200, 200]);
    }

    #[test]
    fn one_quick_height_makes_up_for_a_stall() {
        let (block_time, now) = (Duration::from_millis(200), Instant::now());
        let mut budget = SoleBudget::new(block_time.into());
        heights(&mut budget, 3, |_| 10_000.0);
        assert_eq!(budget.begin(now), block_time / 2);
        heights(&mut budget, 1, |_| 0.0);
        assert_eq!(budget.begin(now), block_time);
    }

    #[test]
    fn blocks_that_other_nodes_built_change_nothing() {
        let (block_time, now) = (Duration::from_millis(200), Instant::now());
        let mut budget = SoleBudget::new(block_time.into());
        heights(&mut budget, 1, |_| 200.0);
        budget.note_commit(now + 100 * block_time);
        assert_eq!(budget.begin(now), block_time);
    }
}
