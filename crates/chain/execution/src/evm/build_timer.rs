//! Applies a proposer's [`TimeLimit`] while a block is built. Validation never reads a clock.

use std::time::Instant;

use alloy_primitives::B256;

use super::block::Step;
use crate::TimeLimit;

/// Decides which transactions of a new block still start.
pub(super) struct BuildTimer<'a> {
    limit: &'a TimeLimit,
    begun: Instant,
    reserve_begun: Option<Instant>,
}

impl<'a> BuildTimer<'a> {
    pub(super) fn start(limit: &'a TimeLimit) -> Self {
        Self { limit, begun: Instant::now(), reserve_begun: None }
    }

    /// Returns the decision for the next transaction.
    pub(super) fn step(&mut self, transaction: &B256) -> Step {
        let TimeLimit { time, reserve, reserved } = self.limit;
        if self.begun.elapsed() < *time {
            Step::Run
        } else if self.reserve_begun.get_or_insert_with(Instant::now).elapsed() >= *reserve {
            Step::Stop
        } else if reserved.contains(transaction) {
            Step::Run
        } else {
            Step::Skip
        }
    }
}
