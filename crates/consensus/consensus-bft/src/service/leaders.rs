//! Detects leader changes and leader failures, for metrics.

use alloy_primitives::Address;
use ande_consensus_api::StartHeight;
use ande_primitives::{Height, Round, Skip};

/// The most recent leader and leadership transfer.
#[derive(Debug, Default)]
pub(super) struct Leaders {
    /// The validator that built the last block.
    last: Option<Address>,
    /// Height and signer of the most recent leadership transfer.
    passed: Option<(Height, Address)>,
}

impl Leaders {
    /// Records a leadership transfer.
    pub(super) fn on_pass(&mut self, height: Height, signer: Address) {
        self.passed = Some((height, signer));
    }

    /// Records a height that ended in `round` with a block of skip count `skip`. Returns whether
    /// the leader changed, and whether the scheduled leader was replaced without a transfer.
    pub(super) fn on_block(&mut self, start: &StartHeight, round: Round, skip: Skip) -> [bool; 2] {
        let leader = start.set.proposer_address(start.height, skip);
        let is_new = self.last.replace(leader).is_some_and(|last| last != leader);
        let wanted = start.proposer(Round(0));
        let is_passed = self.passed == Some((start.height, wanted));
        // A node that is catching up decides in round 0 and cannot detect a failure.
        [is_new, leader != wanted && round > Round(0) && !is_passed]
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::B256;
    use ande_consensus_api::Parent;

    use super::*;
    use crate::test_support::set;

    #[test]
    fn a_leadership_transfer_is_not_counted_as_a_leader_failure() {
        let set = std::sync::Arc::new(set());
        let start = |height: u64| {
            let parent = Parent { height: Height(height - 1), ..Parent::genesis(B256::ZERO) };
            StartHeight::after(parent, set.clone())
        };
        let mut leaders = Leaders::default();
        let mut block =
            |height, round, skip| leaders.on_block(&start(height), Round(round), Skip(skip));
        assert_eq!(block(8, 0, 0), [false, false], "nobody led before");
        assert_eq!(block(9, 1, 0), [false, false], "its block was decided late");
        assert_eq!(block(10, 0, 0), [true, false], "the next turn");
        assert_eq!(block(11, 1, 1), [true, true], "it failed");
        assert_eq!(block(12, 0, 1), [false, false], "its successor stays");
        leaders.on_pass(Height(13), start(13).proposer(Round(0)));
        assert_eq!(leaders.on_block(&start(13), Round(1), Skip(2)), [true, false], "handed over");
    }
}
