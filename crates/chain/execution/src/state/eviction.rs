//! The eviction policy, which keeps the in-memory trie nodes within their budget.

use super::{leaves::AccountLeaf, node::Node, world::World};

/// Number of shards that eviction visits in turn. The first byte of a key selects its shard.
const SHARDS: usize = 256;
/// Approximate number of nodes that changing one key loads into memory.
const NODES_PER_KEY: usize = 24;
/// Size of a node, including the reference counts of its `Arc`.
const NODE_BYTES: usize = size_of::<Node<AccountLeaf>>() + 2 * size_of::<usize>();

/// Limits the in-memory nodes of the newest state. Each block visits a few shards, round robin. If
/// the total node count is above the limit, the persisted nodes of the visited shard are evicted.
#[derive(Debug)]
pub(super) struct Eviction {
    limit: usize,
    /// The node count of each shard at its last visit.
    nodes: [usize; SHARDS],
    next: usize,
}

impl Eviction {
    pub(super) const fn new(bytes: usize) -> Self {
        Self { limit: bytes / NODE_BYTES, nodes: [0; SHARDS], next: 0 }
    }

    /// Estimates how many nodes a block with `changed` changed keys keeps in memory.
    pub(super) const fn nodes_of(changed: usize) -> usize {
        changed * NODES_PER_KEY
    }

    pub(super) const fn limit(&self) -> usize {
        self.limit
    }

    /// Visits a number of shards that is proportional to `changed`, the block's changed keys.
    /// `durable` is an older, persisted state: a node that `newest` shares with it can be reloaded
    /// from disk.
    pub(super) fn pass(&mut self, newest: &mut World, durable: &World, changed: usize) {
        let share = self.limit / SHARDS + 1;
        for _ in 0..(1 + Self::nodes_of(changed) / share).min(SHARDS) {
            let shard = self.next as u8;
            self.nodes[self.next] = newest.accounts().shard_nodes(shard);
            if self.nodes.iter().sum::<usize>() > self.limit {
                newest.evict(durable, shard);
                self.nodes[self.next] = newest.accounts().shard_nodes(shard);
            }
            self.next = (self.next + 1) % SHARDS;
        }
    }
}
