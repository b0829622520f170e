//! The post-state of a block that has been executed but not yet applied.

use std::collections::BTreeMap;

use alloy_primitives::{
    Address, B256, Bytes, keccak256,
    map::{AddressSet, B256Map},
};
use ande_util::parallel::Pieces;

use super::{Account, BlockMeta, delta::AccountDelta, eviction::NODE_BYTES, world::World};

/// Approximate memory of a changed key: its delta, and the copied nodes on its path that no other
/// key of a large block shares.
const KEY_BYTES: usize = 6 * NODE_BYTES;

/// The state after a proposed block. [`StateStore::apply`](super::StateStore::apply) makes it the
/// head; dropping it discards the block.
#[derive(Clone, Debug)]
pub struct Prepared {
    pub(super) base: BlockMeta,
    pub(super) world: World,
    pub(super) root: B256,
    pub(super) deltas: Pieces<AccountDelta>,
    pub(super) codes: BTreeMap<B256, Bytes>,
    /// The number of trie nodes that the block loaded from disk.
    pub(super) loaded_nodes: usize,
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

    /// Returns those of the `accounts` whose nonce the block changes.
    pub(crate) fn changed_nonces(&self, accounts: &[Address]) -> AddressSet {
        let keys: B256Map<Address> = accounts.iter().map(|it| (keccak256(it), *it)).collect();
        let nonce = |account: Option<Account>| account.map_or(0, |it| it.nonce);
        let changed = self.deltas.iter().filter(|delta| nonce(delta.before) != nonce(delta.after));
        changed.filter_map(|delta| keys.get(&delta.key).copied()).collect()
    }

    /// Returns the memory that the state holds in addition to its base.
    pub(crate) fn bytes(&self) -> usize {
        let codes: usize = self.codes.values().map(|code| code.len()).sum();
        self.changed_keys() * KEY_BYTES + self.loaded_nodes * NODE_BYTES + codes
    }

    pub(super) fn changed_keys(&self) -> usize {
        self.deltas.iter().map(|delta| 1 + delta.slots.len()).sum()
    }
}
