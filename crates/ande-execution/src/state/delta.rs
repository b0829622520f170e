//! What is different after a block.

use std::collections::BTreeMap;

use alloy_primitives::{B256, Bytes, U256};
use ande_cores::Pieces;

use super::{
    Account, BlockMeta,
    trie::Trie,
    world::{Slot, World},
};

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
    /// After the block.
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

/// The state after a candidate block. It becomes the head by
/// [`StateStore::apply`](super::StateStore::apply), or is dropped.
#[derive(Clone, Debug)]
pub struct Prepared {
    pub(super) base: BlockMeta,
    pub(super) world: World,
    pub(super) root: B256,
    pub(super) deltas: Pieces<AccountDelta>,
    pub(super) codes: BTreeMap<B256, Bytes>,
}

impl Prepared {
    /// The root of the state after the block.
    #[must_use]
    pub const fn root(&self) -> B256 {
        self.root
    }

    /// The block this was prepared on.
    #[must_use]
    pub const fn base(&self) -> BlockMeta {
        self.base
    }
}
