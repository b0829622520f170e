//! Loads the subtries of the account trie and of storage tries from the database.

use std::{
    ops::RangeInclusive,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use alloy_primitives::B256;

use super::{
    StateError,
    codec::{Table, get_account, get_slot, get_subtrie, slot_key, subtrie_key},
    disk::DiskView,
    leaves::{AccountLeaf, Slot},
    nibbles::NIBBLES,
    node::Subtrie,
    subtries::{Prefix, Source},
    trie::Trie,
};

/// The database snapshot behind a state.
#[derive(Clone, Debug, Default)]
pub(super) struct Stored {
    /// `None` while the whole state is in memory.
    view: Option<Arc<DiskView>>,
    loaded_nodes: Arc<AtomicUsize>,
}

impl From<Arc<DiskView>> for Stored {
    fn from(view: Arc<DiskView>) -> Self {
        Self { view: Some(view), ..Self::default() }
    }
}

impl Stored {
    pub(super) fn view(&self) -> Result<&DiskView, StateError> {
        self.view.as_deref().ok_or(StateError::NoGenesis)
    }

    /// Returns the number of nodes that the state and its clones have loaded and kept.
    pub(super) fn loaded_nodes(&self) -> usize {
        self.loaded_nodes.load(Ordering::Relaxed)
    }

    pub(super) const fn slots<'a>(&'a self, account: &'a B256) -> StoredSlots<'a> {
        StoredSlots { stored: self, account }
    }
}

impl Source<AccountLeaf> for Stored {
    fn entries(&self, prefix: Prefix) -> Result<Vec<(B256, AccountLeaf)>, StateError> {
        let entries = self.view()?.entries(Table::Accounts, account_range(prefix));
        entries.map(|entry| account(entry?)).collect()
    }

    fn subtries(&self, prefix: Prefix) -> Result<Vec<(Prefix, Subtrie)>, StateError> {
        subtries(self.view()?, Table::AccountParts, &[], prefix)
    }

    fn damage(&self, prefix: Prefix) -> StateError {
        damage(Table::AccountParts, &[], prefix)
    }

    fn count_loaded(&self, nodes: usize) {
        self.loaded_nodes.fetch_add(nodes, Ordering::Relaxed);
    }
}

/// Decodes a database entry into a leaf of the account trie.
pub(super) fn account((key, value): (Vec<u8>, Vec<u8>)) -> Result<(B256, AccountLeaf), StateError> {
    let (account, storage) = Table::Accounts.read(&key, &value, get_account)?;
    let hashed = B256::try_from(key.as_slice())
        .map_err(|_| Table::Accounts.damage(&key, "the key is not an account key"))?;
    Ok((hashed, AccountLeaf { account, storage: Trie::stored(storage) }))
}

/// The storage of one account.
#[derive(Clone, Copy, Debug)]
pub(super) struct StoredSlots<'a> {
    stored: &'a Stored,
    account: &'a B256,
}

impl Source<Slot> for StoredSlots<'_> {
    fn entries(&self, prefix: Prefix) -> Result<Vec<(B256, Slot)>, StateError> {
        let range = slot_range(self.account, prefix);
        let entries = self.stored.view()?.entries(Table::Storage, range);
        entries.map(|entry| slot(entry?).map(|(_, key, value)| (key, value))).collect()
    }

    fn subtries(&self, prefix: Prefix) -> Result<Vec<(Prefix, Subtrie)>, StateError> {
        subtries(self.stored.view()?, Table::StorageParts, self.account.as_slice(), prefix)
    }

    fn damage(&self, prefix: Prefix) -> StateError {
        damage(Table::StorageParts, self.account.as_slice(), prefix)
    }

    fn count_loaded(&self, nodes: usize) {
        self.stored.count_loaded(nodes);
    }
}

/// Returns the key range of the accounts in a subtrie.
pub(super) fn account_range(prefix: Prefix) -> RangeInclusive<Vec<u8>> {
    let (first, last) = prefix.keys();
    first.to_vec()..=last.to_vec()
}

/// Returns the key range of the slots in a subtrie.
pub(super) fn slot_range(account: &B256, prefix: Prefix) -> RangeInclusive<Vec<u8>> {
    let (first, last) = prefix.keys();
    slot_key(account, &first)..=slot_key(account, &last)
}

/// Decodes a database entry into account hash, slot hash and value.
pub(super) fn slot((key, value): (Vec<u8>, Vec<u8>)) -> Result<(B256, B256, Slot), StateError> {
    let content = Table::Storage.read(&key, &value, get_slot)?;
    let keys = key.split_first_chunk::<32>();
    let keys = keys.and_then(|(account, slot)| Some((account, B256::try_from(slot).ok()?)));
    match keys {
        Some((account, slot)) if !content.is_zero() => Ok((account.into(), slot, Slot(content))),
        _ => Err(Table::Storage.damage(&key, "it is not a valid storage slot").into()),
    }
}

pub(super) fn subtries(
    view: &DiskView,
    table: Table,
    owner: &[u8],
    prefix: Prefix,
) -> Result<Vec<(Prefix, Subtrie)>, StateError> {
    let (first, last) = prefix.keys();
    // An extension node may follow the prefix, so the first branch can be further down.
    for depth in prefix.depth + 1..=NIBBLES {
        let [first, last] = [first, last].map(|path| subtrie_key(owner, Prefix { depth, path }));
        let found = view.entries(table, first..=last).map(|entry| {
            let (key, value) = entry?;
            let mut path = B256::ZERO;
            let nibbles = &key[owner.len() + 1..];
            path.0[..nibbles.len()].copy_from_slice(nibbles);
            Ok((Prefix { depth, path }, table.read(&key, &value, get_subtrie)?))
        });
        let found = found.collect::<Result<Vec<_>, StateError>>()?;
        if !found.is_empty() {
            return Ok(found);
        }
    }
    Ok(Vec::new())
}

fn damage(table: Table, owner: &[u8], prefix: Prefix) -> StateError {
    table
        .damage(&subtrie_key(owner, prefix), "the contents of the subtrie do not match its hash")
        .into()
}
