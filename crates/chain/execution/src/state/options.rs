//! How much a store keeps.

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
    /// Number of newest states, the head included, whose tries stay in memory. At least 1.
    pub recent: usize,
    /// Blocks that may wait for the disk before [`StateStore::apply`](super::StateStore::apply)
    /// waits too. At least 1.
    pub queue: usize,
    /// Memory for accounts and slots of the newest state, and as much for what the newest blocks
    /// changed, in bytes. The rest is read from the disk.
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
            queue: 16,
            state_bytes: 256 << 20,
            cache_bytes: 64 << 20,
        }
    }
}

/// The blocks for which a store has data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Retention {
    /// The oldest block whose state can be read.
    pub oldest_state: u64,
    /// The oldest block with receipts.
    pub oldest_receipts: u64,
    /// The oldest block whose trie is in memory. A proof for an older block takes longer.
    pub oldest_trie: u64,
    /// The configured limits.
    pub options: StateOptions,
}
