//! Fills a new database with a genesis state that need not fit into memory.

use std::{mem, path::Path};

use alloy_primitives::keccak256;

use super::{
    BadEntry, BlockMeta, StateEntry, StateError, StateOptions,
    build::{TrieBuilder, put},
    codec::{Table, put_account, put_block, put_slot, slot_key},
    disk::{Disk, GENESIS, HEAD, OLDEST},
    leaves::{AccountLeaf, Slot},
    stored::Stored,
    subtries::Prefix,
    trie::Trie,
};

/// Size at which a write batch is committed.
const MAX_BATCH_BYTES: usize = 4 << 20;

/// Creates the database in `dir`, which must hold none, with `entries` as the state of `genesis`.
/// The database names its genesis only after the root has been verified, so an interrupted call
/// leaves a database without a genesis. Remove that database before the next call.
///
/// # Errors
/// `entries` yields an error, the entries do not have the root of the genesis, or the database
/// cannot be written.
pub fn load_genesis<E: From<StateError>>(
    dir: &Path,
    options: &StateOptions,
    genesis: BlockMeta,
    entries: impl Iterator<Item = Result<StateEntry, E>>,
) -> Result<(), E> {
    let disk = Disk::open(dir, options.cache_bytes)?;
    // The builders evict only subtries that get no more keys, so they never read from disk.
    let nothing = Stored::default();
    let (mut accounts, mut storage) = (TrieBuilder::default(), TrieBuilder::default());
    let (mut batch, mut has_new_code, mut slot_owner) = (disk.batch(), false, None);
    for entry in entries {
        let entry = entry?;
        let is_code = matches!(entry, StateEntry::Code(_));
        // Accounts look their code up on disk.
        if batch.bytes() > MAX_BATCH_BYTES || (has_new_code && !is_code) {
            mem::replace(&mut batch, disk.batch()).commit()?;
        }
        has_new_code = is_code;
        if let StateEntry::Slot { owner: key, .. } | StateEntry::Account { key, .. } = entry
            && let Some(owner) = slot_owner.take().filter(|owner| *owner != key)
        {
            return Err(StateError::from(BadEntry::NoAccount(owner)).into());
        }
        match entry {
            StateEntry::Code(code) => batch.put(Table::Code, keccak256(&code).as_slice(), &code),
            StateEntry::Slot { owner, key, value } => {
                slot_owner = Some(owner);
                batch.put(Table::Storage, &slot_key(&owner, &key), put_slot(value));
                storage.push(&nothing.slots(&owner), key, Slot(value), |prefix, subtrie| {
                    put(&mut batch, Table::StorageParts, owner.as_slice(), prefix, subtrie);
                })?;
            }
            StateEntry::Account { key, account } => {
                let hash = account.code_hash;
                if account.has_code() && !disk.view().contains(Table::Code, hash.as_slice())? {
                    return Err(StateError::from(BadEntry::NoCode(hash)).into());
                }
                let slots = mem::take(&mut storage).finish(|prefix, subtrie| {
                    put(&mut batch, Table::StorageParts, key.as_slice(), prefix, subtrie);
                });
                batch.put(Table::Accounts, key.as_slice(), put_account(&account, slots.subtrie()));
                let leaf = AccountLeaf { account, storage: Trie::stored(slots.subtrie()) };
                accounts.push(&nothing, key, leaf, |prefix, subtrie| {
                    put(&mut batch, Table::AccountParts, &[], prefix, subtrie);
                })?;
            }
        }
    }
    if let Some(owner) = slot_owner {
        return Err(StateError::from(BadEntry::NoAccount(owner)).into());
    }
    let accounts = accounts.finish(|prefix, subtrie| {
        put(&mut batch, Table::AccountParts, &[], prefix, subtrie);
    });
    let (number, expected, found) = (genesis.number, genesis.state_root, accounts.root());
    if found != expected {
        return Err(StateError::WrongRoot { number, expected, found }.into());
    }
    put(&mut batch, Table::AccountParts, &[], Prefix::ROOT, accounts.subtrie());
    let number = number.to_be_bytes();
    batch.put(Table::Receipts, &number, []);
    batch.put(Table::Blocks, &number, put_block(&genesis));
    batch.put(Table::Meta, OLDEST, number);
    batch.put(Table::Meta, HEAD, put_block(&genesis));
    batch.put(Table::Meta, GENESIS, put_block(&genesis));
    batch.put_format();
    batch.commit()?;
    disk.sync()?;
    // Otherwise the next open would replay the journal into memory.
    Ok(disk.close()?)
}
