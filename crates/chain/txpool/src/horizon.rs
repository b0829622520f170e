//! The gossip horizon: how far into the mempool the next blocks will reach.

use std::cmp::Reverse;

use alloy_primitives::B256;

use crate::{
    Pool,
    queue::{Entry, Queue},
};

/// Ranks transactions by how soon a block will include them; greater is sooner. The effective tip
/// counts first, then the number of the sender's earlier nonces, including those that this mempool
/// lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct GossipPriority {
    tip: Option<u128>,
    before: Reverse<u64>,
}

impl GossipPriority {
    fn new(entry: &Entry, queue: &Queue, base_fee: u128) -> Self {
        let before = Reverse(queue.nonces_before(entry.tx.nonce()));
        Self { tip: entry.tx.effective_tip(base_fee), before }
    }
}

impl Pool {
    /// Returns the gossip priority of a transaction in the mempool.
    #[must_use]
    pub fn gossip_priority(&self, hash: &B256) -> Option<GossipPriority> {
        let entry = self.by_hash.get(hash)?;
        let queue = self.by_sender.get(&entry.tx.sender())?;
        Some(GossipPriority::new(entry, queue, self.base_fee()))
    }

    /// Returns the priority of the `count`-th best transaction, or `None` if no more than `count`
    /// are waiting. Senders without an includable transaction are ignored, because they could offer
    /// any tip at no cost.
    #[must_use]
    pub fn horizon(&self, count: usize) -> Option<GossipPriority> {
        if self.len() <= count {
            return None;
        }
        let (base_fee, pays_enough) = (self.base_fee(), self.pays_enough());
        let is_ready =
            |queue: &&Queue| queue.run().next().is_some_and(|next| pays_enough(&next.tx));
        let priorities = self.by_sender.values().filter(is_ready).flat_map(|queue| {
            queue.entries().map(move |entry| GossipPriority::new(entry, queue, base_fee))
        });
        let mut priorities: Vec<GossipPriority> = priorities.collect();
        if priorities.len() <= count {
            return None;
        }
        let last = count.saturating_sub(1);
        let (_, horizon, _) = priorities
            .select_nth_unstable_by_key(last, |gossip_priority| Reverse(*gossip_priority));
        Some(*horizon)
    }
}
