//! Rebuilds the trie of an old state in bounded memory, for proofs and witnesses.
//!
//! The database has only the newest trie. This module puts the old values of all keys that changed
//! since into a private copy of it, in key order. Subtries that are complete and lie off the paths
//! to the wanted keys are replaced by their hashes, so only the keys themselves accumulate.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use alloy_primitives::{Address, B256, keccak256};

use super::{
    Damage, StateError,
    codec::{ChangedKeys, Table, get_old_account, get_slot, slot_key},
    disk::{DiskView, HEAD, missing},
    leaves::{AccountLeaf, Slot},
    nibbles::{bounds, with_nibble},
    node::{Kind, Leaf, Link, Node},
    stored::Stored,
    trie::Trie,
    world::World,
};
use crate::Cancellation;

/// Number of changes after which the complete subtries are replaced by their hashes.
const CHANGES_IN_MEMORY: usize = 1_024;
const LAST_KEY: B256 = B256::repeat_byte(0xff);

/// Accounts with some of their slots, by the hashes that are their keys in the trie.
#[derive(Clone, Debug, Default)]
pub struct AccessedKeys(pub(super) BTreeMap<B256, BTreeSet<B256>>);

impl AccessedKeys {
    /// Adds an account.
    pub fn add_account(&mut self, address: Address) {
        self.0.entry(keccak256(address)).or_default();
    }

    /// Adds a slot and its account.
    pub fn add_slot(&mut self, address: Address, slot: B256) {
        self.0.entry(keccak256(address)).or_default().insert(keccak256(slot));
    }

    /// Reads the keys that the blocks after `to` and up to `from` changed.
    ///
    /// # Errors
    /// There are more than `limit` keys, or the history cannot be read.
    pub(super) fn changed(
        view: &DiskView,
        to: u64,
        from: u64,
        limit: usize,
        cancellation: &Cancellation,
    ) -> Result<Self, StateError> {
        let (mut changed, mut slots) = (Self::default(), 0);
        for block in (to + 1..=from).rev() {
            cancellation.check(StateError::Cancelled)?;
            let key = block.to_be_bytes();
            let keys = view.read(Table::Changes, &key, ChangedKeys::get)?;
            let keys = keys.ok_or_else(|| missing(Table::Changes, &key))?;
            for account in keys.accounts {
                changed.0.entry(account).or_default();
            }
            for (account, slot) in keys.slots {
                slots += usize::from(changed.0.entry(account).or_default().insert(slot));
            }
            // Reading a block's list of keys costs about as much as one key.
            if changed.0.len() + slots + (from - block) as usize > limit {
                return Err(StateError::NotProvable { number: to, oldest: block, head: from });
            }
        }
        Ok(changed)
    }
}

/// Returns the state after block `number`. Only the paths to the `wanted` keys and the siblings of
/// these paths can be read from it.
///
/// # Errors
/// The block is pruned, more than `limit` keys have changed since, the database is damaged, or the
/// caller has cancelled.
pub(super) fn roll_back(
    view: DiskView,
    number: u64,
    wanted: &AccessedKeys,
    limit: usize,
    cancellation: &Cancellation,
) -> Result<World, StateError> {
    let oldest = view.oldest()?;
    if number < oldest {
        return Err(StateError::Pruned { number, oldest });
    }
    let head = view.head()?.ok_or_else(|| missing(Table::Meta, HEAD))?.number;
    let meta = view.block(number)?.ok_or(StateError::Unknown { number, head })?;
    let changed = AccessedKeys::changed(&view, number, head, limit, cancellation)?;
    let mut accounts = Trie::<AccountLeaf>::stored(view.root()?);
    let stored = Stored::from(Arc::new(view));
    let (view, wanted_accounts) = (stored.view()?, wanted.0.keys().copied().collect());
    let no_slots = BTreeSet::new();
    for (done, (key, slots)) in changed.0.iter().enumerate() {
        cancellation.check(StateError::Cancelled)?;
        if done % CHANGES_IN_MEMORY == 0 {
            summarize(&mut accounts, key, &wanted_accounts);
        }
        let present = accounts.get(&stored, key)?;
        // A new root, because the leaf's own would keep every node that is loaded through it.
        let mut storage = Trie::stored(present.and_then(|leaf| leaf.storage.subtrie()));
        let old =
            view.replaced_after(Table::AccountHistory, key.as_slice(), number, get_old_account);
        let Some(account) = old?.unwrap_or_else(|| present.map(|leaf| leaf.account)) else {
            accounts.remove(&stored, key)?;
            continue;
        };
        let (source, wanted_slots) = (stored.slots(key), wanted.0.get(key).unwrap_or(&no_slots));
        for (done, slot) in slots.iter().enumerate() {
            cancellation.check(StateError::Cancelled)?;
            if done % CHANGES_IN_MEMORY == 0 {
                summarize(&mut storage, slot, wanted_slots);
            }
            let old =
                view.replaced_after(Table::StorageHistory, &slot_key(key, slot), number, get_slot);
            match old?.filter(|value| !value.is_zero()) {
                Some(value) => drop(storage.insert(&source, *slot, Slot(value))?),
                None => drop(storage.remove(&source, slot)?),
            }
        }
        summarize(&mut storage, &LAST_KEY, wanted_slots);
        accounts.insert(&stored, *key, AccountLeaf { account, storage })?;
    }
    let (expected, found) = (meta.state_root, accounts.root());
    if found != expected {
        return Err(Damage::Root { number, expected, found }.into());
    }
    Ok(World::new(accounts, stored))
}

/// Frees the nodes that lie before the key `next` and off the paths to the `wanted` keys.
fn summarize<V: Leaf>(trie: &mut Trie<V>, next: &B256, wanted: &BTreeSet<B256>) {
    trie.root = trie.root.as_ref().map(|root| summarized(root, 0, B256::ZERO, next, wanted));
}

/// The top node of a complete subtrie stays, and only its children become hashes: a later removal
/// may merge that node with its parent, and the database does not have its old version.
fn summarized<V: Leaf>(
    link: &Link<V>,
    depth: usize,
    path: B256,
    next: &B256,
    wanted: &BTreeSet<B256>,
) -> Link<V> {
    let (first, last) = bounds(&path, depth);
    match &link.kind {
        _ if first > *next => Link::clone(link),
        Kind::Leaf { .. } => Link::clone(link),
        // The node is unchanged, so what was loaded below it can be loaded again.
        Kind::Stored { .. } => Node::stored(link.subtrie(depth)),
        Kind::Extension { key, len, child } => {
            let child = summarized(child, depth + usize::from(*len), *key, next, wanted);
            Node::link(Kind::Extension { key: *key, len: *len, child })
        }
        Kind::Branch { leaves, children } => {
            let is_open = last >= *next || wanted.range(first..=last).next().is_some();
            let children = std::array::from_fn(|index| {
                children[index].as_ref().map(|child| match is_open {
                    true => {
                        summarized(child, depth + 1, with_nibble(path, depth, index), next, wanted)
                    }
                    false => Node::stored(child.subtrie(depth + 1)),
                })
            });
            Node::link(Kind::Branch { leaves: *leaves, children })
        }
    }
}
