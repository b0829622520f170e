//! The whole state as one value: cheap to copy, changed by blocks. What is not in memory is in the
//! tables.

use std::collections::BTreeMap;

use alloy_primitives::{Address, B256, U256, keccak256};
use alloy_rlp::Encodable as _;
use alloy_trie::TrieAccount;
use ande_cores::{Pieces, on_all_cores};
use ande_keccak::hash_all;

use super::{
    Account, AccountChange, BlockChanges, StateError,
    codec::{Table, get_account, get_slot, slot_key},
    delta::{AccountDelta, SlotDelta},
    nibbles::nibble,
    node::Leaf,
    parts::Part,
    stored::Stored,
    trie::{OnDisk, Trie},
};

/// Value of a storage slot, never zero.
#[derive(Clone, Copy, Debug)]
pub(super) struct Slot(pub(super) U256);

impl Leaf for Slot {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
    }
}

/// An account with its storage.
#[derive(Clone, Debug)]
pub(super) struct AccountLeaf {
    pub(super) account: Account,
    pub(super) storage: Trie<Slot>,
}

impl Leaf for AccountLeaf {
    fn encode(&self, out: &mut Vec<u8>) {
        let Account { nonce, balance, code_hash } = self.account;
        TrieAccount::new(nonce, balance, self.storage.root(), code_hash).encode(out);
    }

    fn nodes(&self) -> usize {
        self.storage.nodes()
    }

    fn release(&mut self, durable: &Self) {
        self.storage.release(&durable.storage);
    }
}

/// Changes whose hashing takes much longer, microseconds each, than waking threads for it.
const MANY: usize = 200;
/// Addresses whose keys one core makes.
const HASHED_TOGETHER: usize = 512;
/// Accounts that are changed before their nodes are hashed: few, so that the core still has these in its cache.
const CHANGED_TOGETHER: usize = 48;

/// The key of an account, its address and its change.
type Keyed<'a> = (B256, (&'a Address, &'a AccountChange));

/// The keys under which trie and tables have these accounts.
pub(super) fn keys_of<'a>(addresses: impl IntoIterator<Item = &'a Address>) -> Vec<B256> {
    hash_all(addresses.into_iter().map(|address| address.as_slice()))
}

/// In the order of trie and tables, where neighbours share most of their way.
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
    /// The state that the tables have; none for an empty one.
    pub(super) fn stored(part: Option<Part>, stored: Stored) -> Self {
        Self { accounts: Trie::stored(part), stored }
    }

    /// Has the state read newer tables, in which what it has not in memory is the same.
    pub(super) fn refer_to(&mut self, stored: Stored) {
        self.stored = stored;
    }

    /// Forgets a portion of what `durable` has too, which is on disk.
    pub(super) fn release(&mut self, durable: &Self, portion: u8) {
        self.accounts.release_portion(&durable.accounts, portion);
    }

    pub(super) fn root(&self) -> B256 {
        self.accounts.root()
    }

    /// An account. What is read from disk does not stay in memory.
    pub(super) fn account(&self, key: &B256) -> Result<Option<Account>, StateError> {
        match self.accounts.find(key) {
            Ok(leaf) => Ok(leaf.map(|leaf| leaf.account)),
            Err(OnDisk) => {
                let found = self.stored.view()?.read(Table::Accounts, key.as_slice(), get_account);
                Ok(found?.map(|(account, _)| account))
            }
        }
    }

    /// The value of a slot, zero for none. What is read from disk does not stay in memory.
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

    /// The tables behind the state.
    pub(super) const fn tables(&self) -> &Stored {
        &self.stored
    }

    /// Makes the changes of a block; returns what is different after them, by hashed keys. Many changes are made and
    /// hashed on all cores.
    pub(super) fn change(
        &mut self,
        changes: &BlockChanges,
    ) -> Result<Pieces<AccountDelta>, StateError> {
        let accounts = &changes.accounts;
        let keys = Pieces(on_all_cores((0..accounts.len()).step_by(HASHED_TOGETHER), |start| {
            keys_of(accounts[start..].keys().take(HASHED_TOGETHER))
        }));
        let keyed = || keys.iter().copied().zip(accounts);
        if accounts.len() < MANY {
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

    /// Changes a copy for each first nibble, and joins them. None, and no change, when too few accounts remain for that.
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
                // Now, while this core has the nodes in its cache.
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

    /// Replaces an account and some of its slots, by hashed keys. Returns what is different then.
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
                if slots.len() >= MANY {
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
