//! One whole state as a copy-on-write value: the account trie, and the database snapshot that holds
//! the nodes that are not in memory.

use std::collections::BTreeMap;

use alloy_primitives::{Address, B256, U256, keccak256};
use ande_util::parallel::{Pieces, on_all_cores};

use super::{
    Account, AccountChange, BlockChanges, StateError,
    codec::{Table, get_account, get_slot, slot_key},
    delta::{AccountDelta, SlotDelta},
    leaves::{AccountLeaf, Slot},
    nibbles::nibble,
    node::Subtrie,
    stored::Stored,
    trie::{OnDisk, Trie},
};

/// Number of changes from which hashing runs in parallel. Each change takes microseconds to hash,
/// so the work then far outweighs waking the threads.
const PARALLEL_THRESHOLD: usize = 200;
/// Number of addresses that one task hashes.
const HASHED_TOGETHER: usize = 512;
/// Number of accounts that are changed before their nodes are hashed. The number is small, so that
/// the nodes are still in the CPU cache.
const CHANGED_TOGETHER: usize = 48;

/// The key of an account, its address and its change.
type Keyed<'a> = (B256, (&'a Address, &'a AccountChange));

/// Hashes addresses into their keys in the trie and the database.
pub(super) fn keys_of<'a>(addresses: impl IntoIterator<Item = &'a Address>) -> Vec<B256> {
    addresses.into_iter().map(keccak256).collect()
}

/// Sorts changes by key, so that consecutive changes share most of their trie path.
fn in_key_order<'a>(keyed: impl Iterator<Item = Keyed<'a>>) -> Vec<Keyed<'a>> {
    let mut keys: Vec<_> = keyed.collect();
    // Numbers are compared faster than bytes.
    let number = |key: &B256| key.first_chunk().copied().map_or(0, u64::from_be_bytes);
    keys.sort_unstable_by(|(one, _), (other, _)| {
        number(one).cmp(&number(other)).then_with(|| one.cmp(other))
    });
    keys
}

/// Accounts by the hash of their address.
#[derive(Clone, Debug, Default)]
pub(super) struct World {
    accounts: Trie<AccountLeaf>,
    stored: Stored,
}

impl World {
    pub(super) const fn new(accounts: Trie<AccountLeaf>, stored: Stored) -> Self {
        Self { accounts, stored }
    }

    /// Creates a state that is entirely on disk. `None` gives an empty state.
    pub(super) fn stored(subtrie: Option<Subtrie>, stored: Stored) -> Self {
        Self { accounts: Trie::stored(subtrie), stored }
    }

    /// Switches to a newer snapshot, in which everything that is not in memory must be unchanged.
    pub(super) fn refer_to(&mut self, stored: Stored) {
        self.stored = stored;
    }

    /// Evicts the nodes of a shard that this state shares with the persisted state `durable`.
    pub(super) fn evict(&mut self, durable: &Self, shard: u8) {
        self.accounts.evict_shard(&durable.accounts, shard);
    }

    pub(super) fn root(&self) -> B256 {
        self.accounts.root()
    }

    /// Reads an account. A value from disk is not cached.
    pub(super) fn account(&self, key: &B256) -> Result<Option<Account>, StateError> {
        match self.accounts.find(key) {
            Ok(leaf) => Ok(leaf.map(|leaf| leaf.account)),
            Err(OnDisk) => {
                let found = self.stored.view()?.read(Table::Accounts, key.as_slice(), get_account);
                Ok(found?.map(|(account, _)| account))
            }
        }
    }

    /// Reads a slot; an absent slot is zero. A value from disk is not cached.
    pub(super) fn storage(&self, account: &B256, slot: &B256) -> Result<U256, StateError> {
        let found = self.accounts.find(account).and_then(|leaf| match leaf {
            Some(leaf) => leaf.storage.find(slot),
            None => Ok(None),
        });
        match found {
            Ok(value) => Ok(value.map_or(U256::ZERO, |slot| slot.0)),
            Err(OnDisk) => {
                let key = slot_key(account, slot);
                let found = self.stored.view()?.read(Table::Storage, &key, get_slot)?;
                Ok(found.unwrap_or_default())
            }
        }
    }

    pub(super) const fn accounts(&self) -> &Trie<AccountLeaf> {
        &self.accounts
    }

    /// Returns the database snapshot behind the state.
    pub(super) const fn tables(&self) -> &Stored {
        &self.stored
    }

    /// Applies the changes of a block and returns the deltas, by hashed key. Large blocks are
    /// applied and hashed on all cores.
    pub(super) fn change(
        &mut self,
        changes: &BlockChanges,
    ) -> Result<Pieces<AccountDelta>, StateError> {
        let accounts = &changes.accounts;
        let keys = Pieces(on_all_cores((0..accounts.len()).step_by(HASHED_TOGETHER), |start| {
            keys_of(accounts[start..].keys().take(HASHED_TOGETHER))
        }));
        let keyed = || keys.iter().copied().zip(accounts);
        if accounts.len() < PARALLEL_THRESHOLD {
            return self.change_each(&in_key_order(keyed())).map(Pieces::from);
        }
        if self.accounts.can_be_divided()
            && let Some(deltas) = self.change_in_parallel(keyed)?
        {
            return Ok(deltas);
        }
        let deltas = self.change_each(&in_key_order(keyed()))?;
        self.accounts.hash_in_parallel();
        Ok(deltas.into())
    }

    /// Applies the changes to one clone of the trie for each first nibble, and joins the clones.
    /// Returns `None` and changes nothing if too few accounts remain for the root to be a branch.
    fn change_in_parallel<'a, I: Iterator<Item = Keyed<'a>>>(
        &mut self,
        keyed: impl Fn() -> I + Sync,
    ) -> Result<Option<Pieces<AccountDelta>>, StateError> {
        let copies = on_all_cores(0..16, |first| {
            let mut copy = self.clone();
            let keys = in_key_order(keyed().filter(|(key, _)| nibble(key, 0) == first));
            let mut deltas = Vec::with_capacity(keys.len());
            for neighbours in keys.chunks(CHANGED_TOGETHER) {
                deltas.append(&mut copy.change_each(neighbours)?);
                // Hash while the nodes are still in this core's cache.
                copy.accounts.hash_child(first);
            }
            Ok((copy.accounts, deltas))
        });
        let copies = copies.into_iter().collect::<Result<Vec<_>, StateError>>()?;
        Ok(Trie::joined(copies.iter().map(|(accounts, _)| accounts)).map(|accounts| {
            self.accounts = accounts;
            Pieces(copies.into_iter().map(|(_, deltas)| deltas).collect())
        }))
    }

    fn change_each(&mut self, keys: &[Keyed<'_>]) -> Result<Vec<AccountDelta>, StateError> {
        self.accounts.prefetch(keys.iter().map(|(key, _)| key));
        let mut deltas = Vec::with_capacity(keys.len());
        for &(key, (address, AccountChange { account, wiped, slots })) in keys {
            if account.is_none() && slots.values().any(|value| !value.is_zero()) {
                return Err(StateError::BadChange {
                    address: *address,
                    reason: "a deleted account has no storage",
                });
            }
            let slots =
                slots.iter().map(|(slot, value)| (keccak256(slot.to_be_bytes::<32>()), *value));
            deltas.extend(self.replace(key, *account, *wiped, slots)?);
        }
        Ok(deltas)
    }

    /// Replaces an account and some of its slots, by hashed keys. Returns the delta, or `None` if
    /// nothing changed.
    pub(super) fn replace(
        &mut self,
        key: B256,
        account: Option<Account>,
        wiped: bool,
        new_slots: impl IntoIterator<Item = (B256, U256)>,
    ) -> Result<Option<AccountDelta>, StateError> {
        let held = self.accounts.get(&self.stored, &key)?;
        let before = held.map(|leaf| leaf.account);
        let storage_before = held.map(|leaf| leaf.storage.clone()).unwrap_or_default();
        let mut storage = storage_before.clone();
        let mut slots = BTreeMap::new();
        let stored = self.stored.slots(&key);
        if (wiped || account.is_none()) && !storage.is_empty() {
            storage.for_each(&stored, &mut |slot, value| {
                let delta = SlotDelta { key: *slot, before: value.0, after: U256::ZERO };
                slots.insert(*slot, delta);
            })?;
            storage = Trie::default();
        }
        for (slot, value) in new_slots {
            let now = storage.get(&stored, &slot)?.map_or(U256::ZERO, |slot| slot.0);
            if now == value {
                continue;
            }
            if value.is_zero() {
                storage.remove(&stored, &slot)?;
            } else {
                storage.insert(&stored, slot, Slot(value))?;
            }
            let new = SlotDelta { key: slot, before: now, after: value };
            slots.entry(slot).and_modify(|delta| delta.after = value).or_insert(new);
        }
        slots.retain(|_, delta| delta.before != delta.after);
        if before == account && slots.is_empty() {
            return Ok(None);
        }
        match account {
            Some(account) => {
                if slots.len() >= PARALLEL_THRESHOLD {
                    storage.hash_in_parallel();
                }
                let leaf = AccountLeaf { account, storage: storage.clone() };
                self.accounts.insert(&self.stored, key, leaf)?;
            }
            None => {
                self.accounts.remove(&self.stored, &key)?;
            }
        }
        let slots = slots.into_values().collect();
        Ok(Some(AccountDelta { key, before, after: account, slots, storage_before, storage }))
    }
}

/// Computes the root of a state that consists only of `changes`, such as a genesis state.
///
/// # Errors
/// The changes contradict themselves, as in [`StateStore::prepare`](super::StateStore::prepare).
pub fn state_root(changes: &BlockChanges) -> Result<B256, StateError> {
    let mut world = World::default();
    world.change(changes)?;
    Ok(world.root())
}
