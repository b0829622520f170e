//! The state after one block, for reading.

use std::sync::Arc;

use alloy_primitives::{Address, B256, Bytes, U256, keccak256};
use ande_util::parallel::on_all_cores;

use super::{
    Account, BlockMeta, StateError,
    codec::{Table, get_account, get_old_account, get_slot, slot_key},
    disk::DiskView,
    shared::Shared,
    world::{World, keys_of},
};

/// Number of accounts that one thread reads at a time. Smaller tasks would not pay for the thread.
const READ_TOGETHER: usize = 64;

/// Reads one state.
pub trait StateRead: Send + Sync {
    /// The account, if it exists.
    ///
    /// # Errors
    /// The stored entry is damaged or cannot be read.
    fn account(&self, address: &Address) -> Result<Option<Account>, StateError>;

    /// The value of a storage slot, zero if never written.
    ///
    /// # Errors
    /// Fails like [`StateRead::account`].
    fn storage(&self, address: &Address, slot: &U256) -> Result<U256, StateError>;

    /// The code with this hash.
    ///
    /// # Errors
    /// The code is not stored, is damaged, or cannot be read.
    fn code(&self, code_hash: &B256) -> Result<Bytes, StateError>;

    /// The hash of a block up to the one of this state.
    ///
    /// # Errors
    /// The block is unknown, or its entry is damaged or cannot be read.
    fn block_hash(&self, number: u64) -> Result<B256, StateError>;
}

/// A read-only view of the state after one block. Later blocks and pruning do not affect it.
#[derive(Clone)]
pub struct StateView {
    meta: BlockMeta,
    source: Source,
    shared: Arc<Shared>,
}

#[derive(Clone)]
enum Source {
    Recent(World),
    /// A snapshot in which the block is neither above the head nor pruned.
    History(Arc<DiskView>),
}

impl std::fmt::Debug for StateView {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("StateView").field("block", &self.meta).finish_non_exhaustive()
    }
}

impl StateView {
    pub(super) const fn recent(meta: BlockMeta, world: World, shared: Arc<Shared>) -> Self {
        Self { meta, source: Source::Recent(world), shared }
    }

    pub(super) fn historic(meta: BlockMeta, view: DiskView, shared: Arc<Shared>) -> Self {
        Self { meta, source: Source::History(Arc::new(view)), shared }
    }

    /// The block.
    #[must_use]
    pub const fn block(&self) -> BlockMeta {
        self.meta
    }

    /// Many accounts in the given order, read on all cores. Those that cannot be read are left out.
    pub(crate) fn accounts(
        &self,
        addresses: Vec<Address>,
    ) -> impl Iterator<Item = (Address, Option<Account>)> {
        let read = on_all_cores(addresses.chunks(READ_TOGETHER), |addresses| {
            let keys = keys_of(addresses);
            if let Source::Recent(world) = &self.source {
                world.accounts().prefetch(keys.iter());
            }
            keys.iter().map(|key| self.account_at(key).ok()).collect::<Vec<_>>()
        });
        let read = addresses.into_iter().zip(read.into_iter().flatten());
        read.filter_map(|(address, account)| Some((address, account?)))
    }

    fn account_at(&self, key: &B256) -> Result<Option<Account>, StateError> {
        let view = match &self.source {
            Source::Recent(world) => return world.account(key),
            Source::History(view) => view,
        };
        let (key, number) = (key.as_slice(), self.meta.number);
        match view.replaced_after(Table::AccountHistory, key, number, get_old_account)? {
            Some(account) => Ok(account),
            None => Ok(view.read(Table::Accounts, key, get_account)?.map(|(account, _)| account)),
        }
    }
}

impl StateRead for StateView {
    fn account(&self, address: &Address) -> Result<Option<Account>, StateError> {
        self.account_at(&keccak256(address))
    }

    fn storage(&self, address: &Address, slot: &U256) -> Result<U256, StateError> {
        let (account, slot) = (keccak256(address), keccak256(slot.to_be_bytes::<32>()));
        let view = match &self.source {
            Source::Recent(world) => return world.storage(&account, &slot),
            Source::History(view) => view,
        };
        let (key, number) = (slot_key(&account, &slot), self.meta.number);
        match view.replaced_after(Table::StorageHistory, &key, number, get_slot)? {
            Some(value) => Ok(value),
            None => Ok(view.read(Table::Storage, &key, get_slot)?.unwrap_or_default()),
        }
    }

    fn code(&self, code_hash: &B256) -> Result<Bytes, StateError> {
        self.shared.code(code_hash)
    }

    fn block_hash(&self, number: u64) -> Result<B256, StateError> {
        if number > self.meta.number {
            return Err(StateError::Unknown { number, head: self.meta.number });
        }
        let block = self.shared.block(number)?;
        let unknown = StateError::Unknown { number, head: self.meta.number };
        block.map(|block| block.hash).ok_or(unknown)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::{AccountChange, BlockChanges, StateOptions, StateStore, state_root};

    #[test]
    fn many_accounts_come_in_the_given_order_from_memory_and_from_disk() {
        let address = |number: u64| Address::from_word(U256::from(number).into());
        let account =
            |nonce: u64| nonce.is_multiple_of(2).then(|| Account { nonce, ..Account::default() });
        let change = |number| AccountChange { account: account(number), ..<_>::default() };
        let accounts = (1..500).map(|number| (address(number), change(number))).collect();
        let state = BlockChanges { accounts, ..BlockChanges::default() };
        let state_root = state_root(&state).unwrap();
        let genesis = BlockMeta { number: 0, hash: B256::ZERO, state_root, timestamp: 0 };
        let dir = tempfile::tempdir().unwrap();
        for start in ["new", "opened again"] {
            let store = StateStore::open(dir.path(), StateOptions::default()).unwrap();
            store.initialise(genesis, state.clone()).unwrap();
            let in_memory = store.account_in_memory(0, address(2));
            assert_eq!(in_memory, account(2).filter(|_| start == "new"), "{start}");
            let asked = || (1..500).rev();
            let read: Vec<_> =
                store.at_head().unwrap().accounts(asked().map(address).collect()).collect();
            let expected: Vec<_> = asked().map(|it| (address(it), account(it))).collect();
            assert_eq!(read, expected, "{start}");
        }
    }
}
