//! A whole state as a sorted stream of entries, and its state root in constant memory.

use alloy_primitives::{B256, Bytes, U256};
use alloy_trie::{EMPTY_ROOT_HASH, HashBuilder, Nibbles, TrieAccount};
use serde::Serialize;

use super::Account;

/// One entry of a state. A stream has all code first, and then the accounts in the order of their
/// keys. The slots of an account come directly before the account, in the order of their keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StateEntry {
    /// The code of one or more accounts.
    Code(Bytes),
    /// A storage slot.
    Slot {
        /// Hash of the address of its account.
        owner: B256,
        /// Hash of the slot number.
        key: B256,
        /// Never zero.
        value: U256,
    },
    /// An account.
    Account {
        /// Hash of the address.
        key: B256,
        /// Nonce, balance and code hash.
        account: Account,
    },
}

/// A stream of entries is not a valid state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadEntry {
    /// The stream breaks the order of [`StateEntry`], or repeats a key.
    #[error("an entry is out of order")]
    Order,
    /// A slot is stored with the value zero.
    #[error("a storage slot has the value zero")]
    ZeroSlot,
    /// Slots are not followed by their account.
    #[error("the account with key {0} has storage, but is missing")]
    NoAccount(B256),
    /// An account names code that the stream does not have.
    #[error("the code with hash {0} is missing")]
    NoCode(B256),
    /// A transfer could overflow a balance.
    #[error("all balances together exceed 2^256 wei")]
    Supply,
}

/// The root and the size of a state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct StateSummary {
    /// The state root.
    pub state_root: B256,
    /// The number of accounts, including contracts.
    pub accounts: u64,
    /// The number of accounts with code.
    pub contracts: u64,
    /// The number of storage slots.
    pub slots: u64,
    /// The sum of all balances in wei.
    pub balance: U256,
}

/// Checks the order of a stream of entries, and computes its state root.
#[derive(Debug, Default)]
pub struct StateHasher {
    accounts: HashBuilder,
    storage: HashBuilder,
    last_account: Option<B256>,
    /// Owner and key of the last slot, until its account arrives.
    last_slot: Option<(B256, B256)>,
    storage_root: Option<B256>,
    summary: StateSummary,
}

impl StateHasher {
    /// Adds the next entry.
    ///
    /// # Errors
    /// The entry cannot follow the previous entries.
    pub fn push(&mut self, entry: &StateEntry) -> Result<(), BadEntry> {
        match *entry {
            StateEntry::Code(_) if self.last_account.is_none() && self.last_slot.is_none() => {}
            StateEntry::Code(_) => return Err(BadEntry::Order),
            StateEntry::Slot { owner, key, value } => {
                self.check_owner(owner)?;
                if self.last_slot >= Some((owner, key)) {
                    return Err(BadEntry::Order);
                }
                if value.is_zero() {
                    return Err(BadEntry::ZeroSlot);
                }
                self.storage.add_leaf(Nibbles::unpack(key), &alloy_rlp::encode_fixed_size(&value));
                self.last_slot = Some((owner, key));
                self.summary.slots += 1;
            }
            StateEntry::Account { key, account } => {
                self.check_owner(key)?;
                let Account { nonce, balance, code_hash } = account;
                self.storage_root =
                    self.last_slot.take().map(|_| std::mem::take(&mut self.storage).root());
                let leaf = TrieAccount::new(nonce, balance, self.storage_root(), code_hash);
                self.accounts.add_leaf(Nibbles::unpack(key), &alloy_rlp::encode(leaf));
                self.last_account = Some(key);
                let summary = &mut self.summary;
                summary.accounts += 1;
                summary.contracts += u64::from(account.has_code());
                summary.balance = summary.balance.checked_add(balance).ok_or(BadEntry::Supply)?;
            }
        }
        Ok(())
    }

    /// Returns the storage root of the last account.
    #[must_use]
    pub fn storage_root(&self) -> B256 {
        self.storage_root.unwrap_or(EMPTY_ROOT_HASH)
    }

    /// Ends the stream.
    ///
    /// # Errors
    /// The stream ends with slots.
    pub fn finish(mut self) -> Result<StateSummary, BadEntry> {
        match self.last_slot {
            Some((owner, _)) => Err(BadEntry::NoAccount(owner)),
            None => Ok(StateSummary { state_root: self.accounts.root(), ..self.summary }),
        }
    }

    fn check_owner(&self, key: B256) -> Result<(), BadEntry> {
        match self.last_slot {
            Some((owner, _)) if owner != key => Err(BadEntry::NoAccount(owner)),
            _ if self.last_account >= Some(key) => Err(BadEntry::Order),
            _ => Ok(()),
        }
    }
}
