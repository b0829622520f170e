//! Computes all subtrie hashes from the flat state, after state sync or a [migration](super::migrate).

use std::sync::Arc;

use alloy_primitives::B256;

use super::{
    BlockMeta, Damage, StateError,
    codec::{Table, put_account, put_subtrie, slot_key, subtrie_key},
    disk::{Batch, Disk},
    leaves::AccountLeaf,
    node::{Leaf, Subtrie},
    stored::{Stored, account, slot},
    subtrie_diff::changed_subtries,
    subtries::{Prefix, Source},
    trie::Trie,
};

/// Number of entries that are buffered before they are written.
const MAX_BUFFERED_ENTRIES: usize = 1 << 16;

/// Computes the subtrie hashes from the accounts and slots, and verifies the root against `head`.
/// An interrupted run starts over.
pub(super) fn build(disk: &Arc<Disk>, head: &BlockMeta) -> Result<(), StateError> {
    let mut batch = disk.batch();
    batch.put_format();
    batch.put_unfinished(true);
    batch.commit()?;
    tracing::info!(block = head.number, "computing the subtrie hashes of the state");
    let (mut accounts, mut count, mut next) = (TrieBuilder::default(), 0, Some(B256::ZERO));
    while let Some(first) = next {
        next = build_from(disk, first, &mut accounts)?;
        count += 1_u64;
        if count.is_multiple_of(64) {
            tracing::info!(at = %first, "computing the subtrie hashes of the state");
        }
    }
    let mut batch = disk.batch();
    let accounts = accounts.finish(|prefix, subtrie| {
        put(&mut batch, Table::AccountParts, &[], prefix, subtrie);
    });
    let found = accounts.root();
    if found != head.state_root {
        let (number, expected) = (head.number, head.state_root);
        return Err(Damage::Root { number, expected, found }.into());
    }
    put(&mut batch, Table::AccountParts, &[], Prefix::ROOT, accounts.subtrie());
    batch.put_unfinished(false);
    batch.commit()?;
    disk.sync()
}

/// Processes accounts from the key `first` until the write batch is full, and returns the next key.
/// The caller continues with a new snapshot, because writes stay in memory while a snapshot is
/// open.
fn build_from(
    disk: &Arc<Disk>,
    first: B256,
    accounts: &mut TrieBuilder<AccountLeaf>,
) -> Result<Option<B256>, StateError> {
    let (view, mut batch) = (disk.view(), disk.batch());
    // The builder evicts only subtries that get no more keys, so it never reads from disk.
    let nothing = Stored::default();
    let range = slot_key(&first, &B256::ZERO)..=vec![0xff; 64];
    let mut slots = view.entries(Table::Storage, range).map(|entry| slot(entry?)).peekable();
    for entry in view.entries(Table::Accounts, first.to_vec()..=vec![0xff; 32]) {
        let (key, AccountLeaf { account, .. }) = account(entry?)?;
        if batch.len() > MAX_BUFFERED_ENTRIES {
            batch.commit()?;
            return Ok(Some(key));
        }
        let mut storage = TrieBuilder::default();
        // Both tables are in the order of their keys.
        while let Some(next) =
            slots.next_if(|next| next.as_ref().map_or(true, |next| next.0 <= key))
        {
            let (owner, slot, value) = next?;
            if owner < key {
                return Err(orphan(&owner, &slot));
            }
            storage.push(&nothing.slots(&key), slot, value, |prefix, subtrie| {
                put(&mut batch, Table::StorageParts, key.as_slice(), prefix, subtrie);
            })?;
            if batch.len() > MAX_BUFFERED_ENTRIES {
                std::mem::replace(&mut batch, disk.batch()).commit()?;
            }
        }
        let storage = storage.finish(|prefix, subtrie| {
            put(&mut batch, Table::StorageParts, key.as_slice(), prefix, subtrie);
        });
        if storage.subtrie().is_some() {
            batch.put(Table::Accounts, key.as_slice(), put_account(&account, storage.subtrie()));
        }
        let storage = Trie::stored(storage.subtrie());
        let leaf = AccountLeaf { account, storage };
        accounts.push(&nothing, key, leaf, |prefix, subtrie| {
            put(&mut batch, Table::AccountParts, &[], prefix, subtrie);
        })?;
    }
    if let Some((owner, slot, _)) = slots.next().transpose()? {
        return Err(orphan(&owner, &slot));
    }
    batch.commit()?;
    Ok(None)
}

fn orphan(account: &B256, slot: &B256) -> StateError {
    Table::Storage.damage(&slot_key(account, slot), "its account does not exist").into()
}

pub(super) fn put(
    batch: &mut Batch<'_>,
    table: Table,
    owner: &[u8],
    prefix: Prefix,
    subtrie: Option<Subtrie>,
) {
    let key = subtrie_key(owner, prefix);
    match subtrie {
        Some(subtrie) => batch.put(table, &key, put_subtrie(subtrie)),
        None => batch.remove(table, &key),
    }
}

/// Builds a trie from entries in key order, and evicts the subtries that are complete.
pub(super) struct TrieBuilder<V> {
    trie: Trie<V>,
    /// The trie as it was when its subtrie hashes were last written.
    put: Trie<V>,
    /// The keys that were added since then.
    keys: Vec<B256>,
}

impl<V> Default for TrieBuilder<V> {
    fn default() -> Self {
        Self { trie: Trie::default(), put: Trie::default(), keys: Vec::new() }
    }
}

impl<V: Leaf> TrieBuilder<V> {
    /// Adds an entry. Never reads from `source`.
    pub(super) fn push(
        &mut self,
        source: &impl Source<V>,
        key: B256,
        value: V,
        put: impl FnMut(Prefix, Option<Subtrie>),
    ) -> Result<(), StateError> {
        self.trie.insert(source, key, value)?;
        self.keys.push(key);
        if self.keys.len() >= MAX_BUFFERED_ENTRIES {
            self.put_subtries(put);
        }
        Ok(())
    }

    fn put_subtries(&mut self, mut put: impl FnMut(Prefix, Option<Subtrie>)) {
        changed_subtries(&self.put, &self.trie, &self.keys, &mut put);
        if let Some(last) = self.keys.last() {
            self.trie.evict_before(last);
        }
        self.put = self.trie.clone();
        self.keys.clear();
    }

    pub(super) fn finish(mut self, put: impl FnMut(Prefix, Option<Subtrie>)) -> Trie<V> {
        self.put_subtries(put);
        self.trie
    }
}
