//! The state during the execution of a block, and the changes that the block made.
//!
//! [`BlockState`] behaves like revm's `State`, which copies each account several times per
//! transaction. Those copies take longer than a transfer itself.

use std::collections::{BTreeMap, hash_map::Entry};

use alloy_primitives::{
    Address, B256, U256,
    map::{AddressIndexMap, B256Map, IndexEntry, U256Map},
};
use revm::{
    Database, DatabaseCommit, DatabaseRef,
    bytecode::Bytecode,
    database::AccountStatus,
    state::{AccountInfo, EvmState},
};

use crate::state::{Account, AccountChange, BlockChanges};

/// Room for accounts that every block has and no transaction names: the system contracts.
const UNNAMED: usize = 8;

/// What was read from the state before the block, with what the block did to it so far.
#[derive(Debug)]
pub(crate) struct BlockState<'a, D> {
    parent: &'a D,
    /// Side by side in the order in which the block needs them.
    accounts: AddressIndexMap<Held>,
    /// The code that the block has deployed. Code that it only reads is not kept, because 2,500 gas
    /// can load 27 KiB.
    codes: B256Map<Bytecode>,
    /// Whether the state before the block has not answered once.
    pub(crate) has_failed: bool,
}

#[derive(Debug)]
struct Held {
    account: Value<Option<Account>>,
    status: AccountStatus,
    slots: U256Map<Value<U256>>,
}

#[derive(Clone, Copy, Debug)]
struct Value<T> {
    before: T,
    now: T,
}

impl<T: Copy> Value<T> {
    const fn read(value: T) -> Self {
        Self { before: value, now: value }
    }
}

/// Whether an account that a transaction has touched no longer exists: destroyed, or empty (EIP-161).
pub(super) fn is_gone(touched: &revm::state::Account) -> bool {
    touched.is_selfdestructed() || (touched.is_empty() && !touched.is_created())
}

impl Held {
    fn read(account: Option<Account>) -> Self {
        let status = match account {
            None => AccountStatus::LoadedNotExisting,
            Some(account) if account.is_empty() => AccountStatus::LoadedEmptyEIP161,
            Some(_) => AccountStatus::Loaded,
        };
        Self { account: Value::read(account), status, slots: U256Map::default() }
    }

    /// Takes over an account that a transaction has touched.
    fn follow(&mut self, touched: &revm::state::Account) {
        let is_gone = is_gone(touched);
        self.status = if touched.is_selfdestructed() {
            self.status.on_selfdestructed()
        } else if touched.is_created() {
            self.status.on_created()
        } else if is_gone {
            self.status.on_touched_empty_post_eip161()
        } else {
            let had_no_nonce_or_code =
                self.account.now.is_some_and(|account| account.nonce == 0 && !account.has_code());
            self.status.on_changed(had_no_nonce_or_code)
        };
        if is_gone || touched.is_created() {
            self.slots.clear();
        }
        self.account.now = (!is_gone).then(|| Account::from(&touched.info));
        for (key, slot) in touched.changed_storage_slots().filter(|_| !is_gone) {
            self.slots.entry(*key).or_insert(Value::read(slot.original_value)).now =
                slot.present_value;
        }
    }

    /// Returns `None` if the block left the account unchanged.
    fn change(&self) -> Option<AccountChange> {
        let Value { before, now } = self.account;
        let wiped = self.status.was_destroyed() && before.is_some();
        let mut slots = BTreeMap::new();
        for (key, slot) in &self.slots {
            if slot.now != if wiped { U256::ZERO } else { slot.before } {
                slots.insert(*key, slot.now);
            }
        }
        (before != now || wiped || !slots.is_empty()).then_some(AccountChange {
            account: now,
            wiped,
            slots,
        })
    }
}

impl<'a, D: DatabaseRef> BlockState<'a, D> {
    /// Over the state after the parent, of which these accounts were read already.
    pub(crate) fn new(
        parent: &'a D,
        read: impl Iterator<Item = (Address, Option<Account>)>,
    ) -> Self {
        let room = read.size_hint().1.unwrap_or_default() + UNNAMED;
        let mut accounts = AddressIndexMap::with_capacity_and_hasher(room, <_>::default());
        accounts.extend(read.map(|(address, account)| (address, Held::read(account))));
        Self { parent, accounts, codes: B256Map::default(), has_failed: false }
    }

    /// Every account and slot whose value after the block is another than before it.
    pub(crate) fn changes(&self) -> BlockChanges {
        let mut changes = BlockChanges::default();
        changes.accounts.reserve(self.accounts.len());
        for (address, held) in &self.accounts {
            if let Value { before, now: Some(now) } = held.account
                && before.unwrap_or_default().code_hash != now.code_hash
                && let Some(code) = self.codes.get(&now.code_hash).filter(|_| now.has_code())
            {
                changes.codes.insert(now.code_hash, code.original_bytes());
            }
            changes.accounts.extend(held.change().map(|change| (*address, change)));
        }
        changes
    }

    fn held(&mut self, address: Address) -> Result<&mut Held, D::Error> {
        Ok(match self.accounts.entry(address) {
            IndexEntry::Occupied(entry) => entry.into_mut(),
            IndexEntry::Vacant(entry) => {
                let info =
                    self.parent.basic_ref(address).inspect_err(|_| self.has_failed = true)?;
                entry.insert(Held::read(info.as_ref().map(Account::from)))
            }
        })
    }

    fn slot(&mut self, address: Address, key: U256) -> Result<U256, D::Error> {
        let parent = self.parent;
        let held = self.held(address)?;
        Ok(match held.slots.entry(key) {
            Entry::Occupied(entry) => entry.get().now,
            Entry::Vacant(_) if held.status.is_storage_known() => U256::ZERO,
            Entry::Vacant(entry) => {
                entry.insert(Value::read(parent.storage_ref(address, key)?)).now
            }
        })
    }
}

impl<D: DatabaseRef> Database for BlockState<'_, D> {
    type Error = D::Error;

    fn basic(&mut self, address: Address) -> Result<Option<AccountInfo>, D::Error> {
        Ok(self.held(address)?.account.now.map(AccountInfo::from))
    }

    fn code_by_hash(&mut self, hash: B256) -> Result<Bytecode, D::Error> {
        match self.codes.get(&hash) {
            Some(code) => Ok(code.clone()),
            None => self.parent.code_by_hash_ref(hash).inspect_err(|_| self.has_failed = true),
        }
    }

    fn storage(&mut self, address: Address, key: U256) -> Result<U256, D::Error> {
        self.slot(address, key).inspect_err(|_| self.has_failed = true)
    }

    fn block_hash(&mut self, number: u64) -> Result<B256, D::Error> {
        self.parent.block_hash_ref(number).inspect_err(|_| self.has_failed = true)
    }
}

impl<D> DatabaseCommit for BlockState<'_, D> {
    fn commit(&mut self, changes: EvmState) {
        for (address, touched) in changes.iter().filter(|(_, account)| account.is_touched()) {
            let held = self.accounts.entry(*address).or_insert_with(|| {
                let existed = !touched.is_loaded_as_not_existing();
                Held::read(existed.then(|| Account::from(&touched.original_info())))
            });
            let AccountInfo { code_hash, code, .. } = &touched.info;
            if held.account.now.unwrap_or_default().code_hash != *code_hash
                && let Some(code) = code
            {
                self.codes.insert(*code_hash, code.clone());
            }
            held.follow(touched);
        }
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::Bytes;
    use ande_util::failpoint::test_support::Random;
    use revm::{
        database::{CacheDB, EmptyDB, State},
        state::{EvmStorageSlot, TransactionId},
    };

    use super::*;

    const ADDRESSES: u8 = 6;
    const SLOTS: u64 = 3;

    type Contents = Vec<(Option<Account>, Vec<U256>)>;

    fn code(number: u64) -> Bytecode {
        Bytecode::new_legacy(Bytes::from(vec![0x5b; 1 + number as usize]))
    }

    /// Absent, empty, with a balance, and two contracts with storage.
    fn parent() -> CacheDB<EmptyDB> {
        let mut parent = CacheDB::default();
        parent.insert_account_info(Address::with_last_byte(2), AccountInfo::default());
        parent
            .insert_account_info(Address::with_last_byte(3), AccountInfo::from_balance(U256::ONE));
        for last in [4, 5] {
            let address = Address::with_last_byte(last);
            parent.insert_account_info(address, AccountInfo::from_bytecode(code(0)));
            parent.insert_account_storage(address, U256::ONE, U256::from(2)).unwrap();
        }
        parent
    }

    fn contents(state: &mut impl Database) -> Contents {
        let one = |last| {
            let address = Address::with_last_byte(last);
            let account = state.basic(address).unwrap().as_ref().map(Account::from);
            let slots = (0..SLOTS).map(|key| state.storage(address, U256::from(key)).unwrap());
            (account, slots.collect())
        };
        (0..ADDRESSES).map(one).collect()
    }

    /// What a transaction may do to an account.
    fn touch(
        random: &mut Random,
        (account, slots): &(Option<Account>, Vec<U256>),
    ) -> revm::state::Account {
        let held = account.unwrap_or_default();
        let mut touched = revm::state::Account::from(AccountInfo::from(held));
        match random.next(5) {
            0 => return touched,
            1 => touched.info.balance += U256::from(random.next(2)),
            2 => touched.mark_selfdestruct(),
            choice if choice == 3 || !held.has_code() => {
                touched.info =
                    touched.info.with_code(code(random.next(3))).with_nonce(held.nonce + 1);
                if held.nonce == 0 && !held.has_code() {
                    touched.mark_created();
                }
            }
            _ => {}
        }
        if Account::from(&touched.info).has_code() {
            let (key, value) = (random.next(SLOTS), U256::from(random.next(3)));
            let slot = EvmStorageSlot::new_changed(slots[key as usize], value, TransactionId::ZERO);
            touched.storage.insert(U256::from(key), slot);
        }
        touched.mark_touch();
        touched
    }

    #[test]
    fn a_block_does_not_keep_the_code_that_it_only_reads() {
        let parent = parent();
        let mut state = BlockState::new(&parent, std::iter::empty());
        assert_eq!(state.code_by_hash(code(0).hash_slow()).unwrap(), code(0));
        assert!(state.codes.is_empty());
    }

    #[test]
    fn it_answers_as_the_state_of_revm_and_its_changes_lead_there() {
        let parent = parent();
        for seed in 0..500 {
            let mut random = Random(seed);
            let mut reference = State::builder().with_database_ref(&parent).build();
            let mut expected = contents(&mut reference);
            let mut applied = expected.clone();
            let read_ahead = (0..3)
                .map(|last| (Address::with_last_byte(2 * last), expected[2 * usize::from(last)].0));
            let mut state = BlockState::new(&parent, read_ahead);
            for _ in 0..random.next(20) {
                assert_eq!(contents(&mut state), expected, "seed {seed}");
                let last = random.next(ADDRESSES.into());
                let touched = touch(&mut random, &expected[last as usize]);
                let changes = EvmState::from_iter([(Address::with_last_byte(last as u8), touched)]);
                reference.commit(changes.clone());
                state.commit(changes);
                expected = contents(&mut reference);
            }
            let BlockChanges { accounts, codes } = state.changes();
            for (address, AccountChange { account, wiped, slots }) in accounts {
                let (held, values) = &mut applied[usize::from(address[19])];
                let hash = account.unwrap_or_default().code_hash;
                let is_new = account.is_some_and(|it| it.has_code())
                    && held.unwrap_or_default().code_hash != hash;
                assert!(!is_new || codes.contains_key(&hash), "seed {seed}");
                *held = account;
                if wiped {
                    values.fill(U256::ZERO);
                }
                slots.into_iter().for_each(|(key, value)| values[key.to::<usize>()] = value);
            }
            assert_eq!(applied, expected, "seed {seed}");
        }
    }
}
