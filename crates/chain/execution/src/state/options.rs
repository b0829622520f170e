//! How much a store keeps.

use super::{codes::Codes, disk::Disk};

const STATE_BYTES: usize = 128 << 20;

/// What a [`StateStore`](super::StateStore) keeps in memory and on disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateOptions {
    /// Blocks behind the newest durable one whose states can be read.
    pub history_blocks: u64,
    /// Blocks behind the newest durable one whose receipts can be read; none keeps all.
    pub receipt_blocks: Option<u64>,
    /// Size of all receipts above which the oldest are pruned, unless a kept state needs them. It
    /// does not apply to a store that had receipts before it first ran with this limit.
    pub receipt_bytes: Option<u64>,
    /// Number of newest states, the head included, for which the store keeps a database snapshot.
    /// At least 1.
    pub recent: usize,
    /// Memory for these snapshots, in bytes. A snapshot holds all later writes in memory, so the
    /// store drops the oldest snapshots early when blocks are large.
    pub recent_bytes: usize,
    /// Blocks that may wait for the disk before [`StateStore::apply`](super::StateStore::apply)
    /// waits too. At least 1.
    pub queue: usize,
    /// Memory for the blocks that wait for the disk, and as much for the competing blocks of the next
    /// height, in bytes. The newest blocks may exceed either limit.
    pub pending_bytes: usize,
    /// Memory for the trie of the newest state, in bytes. The rest is read from the disk.
    pub state_bytes: usize,
    /// Memory for blocks of the tables that were read lately, in bytes.
    pub cache_bytes: u64,
}

impl Default for StateOptions {
    fn default() -> Self {
        Self {
            history_blocks: 10_000,
            receipt_blocks: None,
            receipt_bytes: None,
            recent: 64,
            recent_bytes: STATE_BYTES,
            queue: 16,
            pending_bytes: 192 << 20,
            state_bytes: STATE_BYTES,
            cache_bytes: 64 << 20,
        }
    }
}

impl StateOptions {
    /// Returns the maximum memory of a store, without the writes that its snapshots hold.
    #[must_use]
    pub const fn memory(&self) -> usize {
        self.state_bytes + 2 * self.pending_bytes + Codes::MEMORY + Disk::memory(self.cache_bytes)
    }
}

/// The blocks for which a store has data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Retention {
    /// The oldest block whose state can be read.
    pub oldest_state: u64,
    /// The oldest block with receipts.
    pub oldest_receipts: u64,
    /// The oldest block whose trie needs no rebuilding. A proof for an older block takes longer.
    pub oldest_trie: u64,
    /// The configured limits.
    pub options: StateOptions,
}
