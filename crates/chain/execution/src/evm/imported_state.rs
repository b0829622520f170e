//! A genesis that continues the state of another chain: its key `config.importedState`, and how its
//! `alloc` is laid over that state.

use std::{
    collections::{BTreeMap, VecDeque},
    iter::Fuse,
};

use alloy_primitives::{Address, B256, U256, keccak256};
use serde::{Deserialize, Serialize};

use crate::state::{Account, BlockChanges, StateEntry};

/// The value of `config.importedState`. The accounts are in a separate state file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ImportedState {
    /// The state root of the old chain.
    pub root: B256,
    /// The state root of block 0, which also has the accounts of `alloc`.
    pub genesis_root: B256,
}

impl ImportedState {
    /// The key in `config`. Other clients do not know it.
    pub const KEY: &str = "importedState";
    /// The name of the state file, which lies in the directory of the genesis file.
    pub const FILE: &str = "genesis.state";
}

/// An address that is both in `alloc` and in the imported state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Collision {
    /// The address.
    pub address: Address,
    /// The account that block 0 has at the address.
    pub resolution: Resolution,
}

/// The account that block 0 keeps after a [`Collision`]. The balance is always the imported one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Resolution {
    /// Both accounts have the same code. The imported account stays, with its storage.
    SameCode,
    /// The imported account has only a balance. It gets the code, nonce and storage of `alloc`.
    CodeAdded,
    /// The imported account has other code or has been used. It stays, and `alloc` has no effect.
    Kept,
}

/// An account of `alloc` with hashed slot keys.
#[derive(Debug)]
struct Allocated {
    address: Address,
    account: Account,
    slots: BTreeMap<B256, U256>,
}

/// Merges the accounts of `alloc` into the sorted entries of an imported state.
#[derive(Debug)]
pub struct GenesisEntries<I> {
    imported: Fuse<I>,
    /// The accounts that are still to come, by their hashed addresses.
    alloc: BTreeMap<B256, Allocated>,
    ready: VecDeque<StateEntry>,
    /// Whether the next imported account has storage.
    has_slots: bool,
    collisions: Vec<Collision>,
}

impl<I: Iterator> GenesisEntries<I> {
    pub(super) fn new(alloc: BlockChanges, imported: I) -> Self {
        let ready = alloc.codes.into_values().map(StateEntry::Code).collect();
        let alloc = alloc.accounts.into_iter().map(|(address, change)| {
            let slots = change.slots.into_iter();
            let slots = slots.map(|(slot, value)| (keccak256(B256::from(slot)), value)).collect();
            let account = change.account.unwrap_or_default();
            (keccak256(address), Allocated { address, account, slots })
        });
        let imported = imported.fuse();
        Self { imported, alloc: alloc.collect(), ready, has_slots: false, collisions: Vec::new() }
    }

    /// Returns the collisions among the entries that have been read.
    #[must_use]
    pub fn collisions(&self) -> &[Collision] {
        &self.collisions
    }

    fn merge(&mut self, entry: StateEntry) {
        if let StateEntry::Slot { owner: next, .. } | StateEntry::Account { key: next, .. } = entry
        {
            while let Some(first) = self.alloc.first_entry().filter(|first| *first.key() < next) {
                let (key, allocated) = first.remove_entry();
                self.add(key, allocated);
            }
        }
        let is_slot = matches!(entry, StateEntry::Slot { .. });
        let has_slots = std::mem::replace(&mut self.has_slots, is_slot);
        if let StateEntry::Account { key, account } = entry
            && let Some(mut allocated) = self.alloc.remove(&key)
        {
            let resolution = resolve(&account, has_slots, &allocated.account);
            self.collisions.push(Collision { address: allocated.address, resolution });
            if resolution == Resolution::CodeAdded {
                allocated.account.balance = account.balance;
                return self.add(key, allocated);
            }
        }
        self.ready.push_back(entry);
    }

    fn add(&mut self, owner: B256, Allocated { account, slots, .. }: Allocated) {
        let slots = slots.into_iter().map(|(key, value)| StateEntry::Slot { owner, key, value });
        self.ready.extend(slots);
        self.ready.push_back(StateEntry::Account { key: owner, account });
    }
}

/// Code may be added exactly where a contract creation would succeed (EIP-684 and EIP-7610).
fn resolve(imported: &Account, has_slots: bool, allocated: &Account) -> Resolution {
    if !allocated.has_code() {
        Resolution::Kept
    } else if imported.code_hash == allocated.code_hash {
        Resolution::SameCode
    } else if imported.has_code() || imported.nonce > 0 || has_slots {
        Resolution::Kept
    } else {
        Resolution::CodeAdded
    }
}

impl<E, I: Iterator<Item = Result<StateEntry, E>>> Iterator for GenesisEntries<I> {
    type Item = Result<StateEntry, E>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.ready.is_empty() {
            match self.imported.next() {
                Some(Ok(entry)) => self.merge(entry),
                Some(Err(error)) => return Some(Err(error)),
                None => {
                    let (key, allocated) = self.alloc.pop_first()?;
                    self.add(key, allocated);
                }
            }
        }
        self.ready.pop_front().map(Ok)
    }
}
