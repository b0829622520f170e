//! The pool's view of the state.

use alloy_primitives::{Address, B256, map::AddressMap};
use ande_execution::EvmReader;
use ande_primitives::forks::Fork;
use ande_txpool::{Account, AccountError, AccountSource, NextBlock};
use ande_util::clock::now_ms;
use parking_lot::Mutex;

/// Most accounts remembered of one head.
const MAX_READ: usize = 1 << 13;

/// Answers the pool from the head of the embedded EVM, which is in memory.
#[derive(Debug)]
pub struct EvmAccounts {
    evm: EvmReader,
    /// What was read at the head with this hash: a sender of many asks for each.
    read: Mutex<(B256, AddressMap<Account>)>,
    /// The last limits that were read, with the head's hash and the second that they are for.
    next: Mutex<Option<((B256, u64), NextBlock)>>,
}

impl EvmAccounts {
    /// The accounts of this EVM.
    #[must_use]
    pub fn new(evm: EvmReader) -> Self {
        Self { evm, read: Mutex::default(), next: Mutex::default() }
    }
}

impl AccountSource for EvmAccounts {
    fn account(&self, sender: Address) -> Result<Option<Account>, AccountError> {
        let head = self.evm.head();
        let (read_at, read) = &mut *self.read.lock();
        if std::mem::replace(read_at, head.hash) != head.hash || read.len() == MAX_READ {
            read.clear();
        }
        if let Some(account) = read.get(&sender) {
            return Ok(Some(*account));
        }
        let found = self.evm.account(head.number, sender);
        let found = found.map_err(|error| AccountError(error.to_string()))?;
        let account =
            Account { nonce: found.nonce, balance: found.balance, is_delegated: found.has_code() };
        read.insert(sender, account);
        Ok(Some(account))
    }

    fn next_base_fee(&self) -> u128 {
        u128::from(self.evm.next_base_fee())
    }

    fn next_fork(&self) -> Fork {
        self.evm.next_fork()
    }

    fn next_block(&self) -> Option<NextBlock> {
        let head = self.evm.head();
        let key @ (_, timestamp) = (head.hash, (now_ms() / 1_000).max(head.timestamp));
        let mut next = self.next.lock();
        // If the state cannot be read, the last limits stay. Block execution applies the right ones.
        if next.is_none_or(|(known, _)| known != key)
            && let Ok(terms) = self.evm.terms(timestamp)
        {
            *next = Some((key, NextBlock { gas: terms.gas, floor: terms.floor.unwrap_or(0) }));
        }
        next.map(|(_, limits)| limits)
    }
}
