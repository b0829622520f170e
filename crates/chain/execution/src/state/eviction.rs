//! The eviction policy, which keeps the in-memory trie nodes within their budget.

use super::{leaves::AccountLeaf, node::Node, world::World};

/// Number of shards that eviction visits in turn. The first byte of a key selects its shard.
const SHARDS: usize = 256;
/// Maximum number of nodes that inserting a key adds: a leaf, a branch and an extension.
const NEW_NODES_PER_KEY: usize = 3;
/// One part in this many of the budget is reserved for nodes that no visit has counted yet.
const RESERVE_SHARE: usize = 8;
/// Size of a node, including the reference counts of its `Arc`.
pub(super) const NODE_BYTES: usize = size_of::<Node<AccountLeaf>>() + 2 * size_of::<usize>();

/// Limits the in-memory nodes of the newest state. Each block visits a few shards, round robin, and
/// counts their nodes. If the total is above the limit, the persisted nodes of the visited shard are
/// evicted.
///
/// A round ends before the trie has grown by more than the reserve. The counted nodes and the
/// uncounted nodes together therefore stay within the budget.
#[derive(Debug)]
pub(super) struct Eviction {
    limit: usize,
    reserve: usize,
    /// The node count of each shard at its last visit.
    nodes: [usize; SHARDS],
    next: usize,
}

impl Eviction {
    pub(super) const fn new(bytes: usize) -> Self {
        let budget = bytes / NODE_BYTES;
        let reserve = budget / RESERVE_SHARE;
        Self { limit: budget - reserve, reserve, nodes: [0; SHARDS], next: 0 }
    }

    /// Visits a number of shards that is proportional to the growth of the trie since the previous
    /// block. `changed` is the number of keys that the block changed. `durable` is an older,
    /// persisted state: a node that `newest` shares with it can be reloaded from disk.
    pub(super) fn pass(&mut self, newest: &mut World, durable: &World, changed: usize) {
        // Competing proposals and unchanged accounts load nodes too.
        let growth = newest.tables().loaded_nodes() + changed * NEW_NODES_PER_KEY;
        for _ in 0..(1 + growth * SHARDS / self.reserve.max(1)).min(SHARDS) {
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
