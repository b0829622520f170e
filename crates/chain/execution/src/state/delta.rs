//! The changes that a block makes to accounts and slots, with their old and new values.

use alloy_primitives::{B256, U256};

use super::{Account, leaves::Slot, trie::Trie};

/// One account before and after a block.
#[derive(Clone, Debug)]
pub(super) struct AccountDelta {
    /// Hash of the address.
    pub(super) key: B256,
    pub(super) before: Option<Account>,
    pub(super) after: Option<Account>,
    /// Changed slots in the order of their keys.
    pub(super) slots: Vec<SlotDelta>,
    pub(super) storage_before: Trie<Slot>,
    /// The storage trie after the block.
    pub(super) storage: Trie<Slot>,
}

/// One slot before and after a block, zero for none.
#[derive(Clone, Copy, Debug)]
pub(super) struct SlotDelta {
    /// Hash of the slot.
    pub(super) key: B256,
    pub(super) before: U256,
    pub(super) after: U256,
}
