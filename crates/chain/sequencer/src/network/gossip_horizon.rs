//! Which transactions the other validators need to know already.
//!
//! Under overload far more wait than the next blocks can take. Were all of them passed on at once,
//! every validator would recover their signatures only to let them wait too, and have that much less
//! time for blocks and for honest clients. What is beyond the next blocks stays in the pool and the
//! journal of the node that took it until its turn comes near.

use alloy_primitives::{B256, Bytes};
use ande_txpool::{GossipPriority, Pool};

/// Blocks that a node looks ahead.
const BLOCKS: usize = 8;
/// Transactions that it looks ahead at least: a burst is passed on before the first block shows how
/// much fits.
const LEAST: usize = 4096;
/// Postponed transactions that are passed on at one look. One large block can bring all of them within reach, and the
/// queues would drop most.
const AT_ONCE: usize = super::gossip_queue::QUEUE / 2;

/// How far the next blocks reach.
#[derive(Debug, Default)]
pub(crate) struct GossipHorizon {
    /// Transactions of a block.
    block: usize,
    /// The chances of the last one within reach; none when all are.
    horizon: Option<GossipPriority>,
    /// What was beyond it, in the order of arrival.
    postponed: Vec<B256>,
}

impl GossipHorizon {
    /// Learns how many transactions the latest block has taken.
    pub(crate) fn note_block(&mut self, block: usize) {
        // One block may have little room by accident, or nobody may have sent anything.
        self.block = block.max(self.block / 2);
    }

    /// Whether the next blocks reach a pooled transaction. A block's time reserve may take any
    /// sender's next transaction, whatever its tip.
    pub(crate) fn covers(&self, pool: &Pool, hash: &B256) -> bool {
        self.horizon.is_none_or(|horizon| {
            pool.gossip_priority(hash).is_some_and(|own| own >= horizon)
                || pool.is_next(hash) && pool.get(hash).is_some_and(|it| pool.pays_enough()(&it))
        })
    }

    /// Keeps in mind to pass a transaction on later.
    pub(crate) fn postpone(&mut self, hash: B256) {
        self.postponed.push(hash);
    }

    /// The postponed transactions whose turn has come near: the other validators need them now.
    /// Those that are not `durable` yet have to wait.
    pub(crate) fn due(&mut self, pool: &Pool, durable: impl Fn(&B256) -> bool) -> Vec<Bytes> {
        self.advance(pool, LEAST, durable)
    }

    /// How many transactions the next two blocks may take, as far as the last ones tell.
    pub(crate) const fn next_blocks(&self) -> usize {
        2 * self.block
    }

    /// Looks again, and returns the postponed transactions that are within reach now.
    fn advance(
        &mut self,
        pool: &Pool,
        least: usize,
        durable: impl Fn(&B256) -> bool,
    ) -> Vec<Bytes> {
        self.horizon = pool.horizon(least.max(BLOCKS * self.block));
        let (mut postponed, mut near) = (std::mem::take(&mut self.postponed), Vec::new());
        postponed.retain(|hash| {
            let is_due = near.len() < AT_ONCE && durable(hash) && self.covers(pool, hash);
            let Some(transaction) = pool.get(hash) else { return false };
            near.extend(is_due.then(|| transaction.raw().clone()));
            !is_due
        });
        self.postponed = postponed;
        near
    }
}

#[cfg(test)]
mod tests {
    use std::{sync::Arc, time::Duration};

    use ande_txpool::{PoolLimits, PooledTransaction, UnknownAccounts};

    use super::*;
    use crate::network::test_support::{transaction, with_tip};

    /// Three transactions of one sender, and the pool that holds them.
    fn backlog() -> (Pool, [PooledTransaction; 3]) {
        let mut pool = Pool::new(PoolLimits::default(), Arc::new(UnknownAccounts));
        let transactions = [0, 1, 2].map(|nonce| transaction(0, nonce));
        for transaction in &transactions {
            pool.insert(transaction.clone(), Duration::ZERO).unwrap();
        }
        (pool, transactions)
    }

    #[test]
    fn what_is_beyond_the_next_blocks_is_passed_on_when_its_turn_comes_near() {
        let (mut pool, [first, second, third]) = backlog();
        let mut horizon = GossipHorizon::default();
        assert!(horizon.covers(&pool, &third.hash()), "nothing speaks against it yet");
        assert!(horizon.advance(&pool, 1, |_| true).is_empty());
        let covered = [&first, &second, &third].map(|one| horizon.covers(&pool, &one.hash()));
        assert_eq!(covered, [true, false, false]);

        horizon.postpone(second.hash());
        horizon.postpone(third.hash());
        pool.remove_included(&[first.hash()]);
        assert!(horizon.advance(&pool, 1, |_| false).is_empty(), "it is not in the journal");
        assert_eq!(horizon.advance(&pool, 1, |_| true), [second.raw().clone()]);
        pool.remove_included(&[second.hash(), third.hash()]);
        assert!(horizon.advance(&pool, 1, |_| true).is_empty());
        assert!(horizon.postponed.is_empty(), "what is gone is forgotten");
    }

    #[test]
    fn a_backlog_with_a_higher_tip_does_not_hold_back_a_senders_next_transaction() {
        let (mut pool, own) = backlog();
        for nonce in 0..3 {
            pool.insert(with_tip(1, nonce, 1), Duration::ZERO).unwrap();
        }
        let mut horizon = GossipHorizon::default();
        horizon.advance(&pool, 2, |_| true);
        assert_eq!(own.map(|it| horizon.covers(&pool, &it.hash())), [true, false, false]);
    }

    #[test]
    fn no_more_are_due_at_once_than_the_queues_take() {
        let (pool, [first, ..]) = backlog();
        let mut horizon = GossipHorizon::default();
        (0..AT_ONCE + 5).for_each(|_| horizon.postpone(first.hash()));
        assert_eq!([(); 3].map(|()| horizon.due(&pool, |_| true).len()), [AT_ONCE, 5, 0]);
    }

    #[test]
    fn large_blocks_reach_further_and_an_empty_one_changes_little() {
        let (pool, [first, second, third]) = backlog();
        let mut horizon = GossipHorizon::default();
        for (block, covered) in
            [(0, [true, false, false]), (1, [true; 3]), (0, [true, false, false])]
        {
            horizon.note_block(block);
            horizon.advance(&pool, 1, |_| true);
            let reached = [&first, &second, &third].map(|one| horizon.covers(&pool, &one.hash()));
            assert_eq!(reached, covered, "{block}");
        }
        horizon.note_block(4);
        horizon.note_block(0);
        horizon.advance(&pool, 1, |_| true);
        assert!(horizon.covers(&pool, &third.hash()));
    }
}
