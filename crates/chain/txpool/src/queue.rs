//! The transactions of one sender.

use std::{cmp::Reverse, collections::BTreeMap, sync::Arc, time::Duration};

use alloy_primitives::{Address, U256, Uint};

use crate::{Account, AccountError, PooledTransaction};

/// Holds the costs of any number of transactions.
type Sum = Uint<320, 5>;

/// A pooled transaction with its place in the order of arrival.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub(crate) tx: Arc<PooledTransaction>,
    pub(crate) arrival: u64,
    /// When it arrived, on the caller's clock.
    pub(crate) since: Duration,
}

/// The eviction class of a transaction. A full mempool evicts lower ranks first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum EvictionRank {
    /// The transaction waits for an earlier nonce or for funds.
    Waiting,
    /// The transaction is executable.
    Executable,
    /// The transaction is executable and among its sender's first, guaranteed transactions.
    Guaranteed,
}

/// The eviction order: lowest rank first, then lowest tip, then the sender with the most
/// transactions, then the latest arrival.
pub(crate) type TailKey = (EvictionRank, u128, Reverse<usize>, Reverse<u64>, Address);

/// What the pool's indices know of a queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Keys {
    /// Maximum fee and tip of the first executable transaction.
    pub(crate) head: Option<(u128, u128)>,
    /// Executable transactions.
    pub(crate) run: usize,
    /// Whether funds, or an account that cannot be read, hold something back, or may after any block.
    pub(crate) held_back: bool,
}

/// Transactions of one sender by nonce. The *run* are those that can follow each other from the
/// account's nonce on and that its balance covers together; without an account it is all of them.
#[derive(Debug, Default)]
pub(crate) struct Queue {
    account: Option<Account>,
    entries: BTreeMap<u64, Entry>,
    /// Of all entries.
    cost: Sum,
    run: usize,
    run_cost: U256,
    short: bool,
    unread: bool,
    /// The pool's clock at the beginning of the block that served the sender last.
    served: u64,
}

impl Queue {
    /// An empty queue. An account that cannot be read holds everything back until it is read
    /// again.
    pub(crate) fn from_account(account: Result<Option<Account>, AccountError>) -> Self {
        let unread = account.is_err();
        let account = account.unwrap_or_else(|_| Some(Account::default()));
        Self { account, unread, ..Self::default() }
    }

    pub(crate) const fn account(&self) -> Option<Account> {
        self.account
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) const fn run_len(&self) -> usize {
        self.run
    }

    pub(crate) fn get(&self, nonce: u64) -> Option<&Entry> {
        self.entries.get(&nonce)
    }

    pub(crate) const fn served(&self) -> u64 {
        self.served
    }

    /// Notes that a block that began at this time included transactions of the sender.
    pub(crate) const fn set_served(&mut self, began: u64) {
        self.served = began;
    }

    pub(crate) fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.entries.values()
    }

    pub(crate) fn tail(&self) -> Option<&Entry> {
        self.entries.last_key_value().map(|(_, entry)| entry)
    }

    /// The run, first to last.
    pub(crate) fn run(&self) -> impl Iterator<Item = &Entry> + use<'_> {
        let first = self.account.map_or(0, |account| account.nonce);
        self.entries.range(first..).take(self.run).map(|(_, entry)| entry)
    }

    /// Whether a nonce is in the run, or would be the next one of it.
    pub(crate) fn reaches(&self, nonce: u64) -> bool {
        self.account.is_none_or(|account| {
            nonce >= account.nonce && nonce - account.nonce <= self.run as u64
        })
    }

    pub(crate) fn is_executable(&self, nonce: u64) -> bool {
        self.account
            .is_none_or(|account| nonce >= account.nonce && nonce - account.nonce < self.run as u64)
    }

    /// Nonces that have to be used before this one; without an account those from the first one on
    /// that is here.
    pub(crate) fn nonces_before(&self, nonce: u64) -> u64 {
        let here = || self.entries.first_key_value().map(|(first, _)| *first);
        let first = self.account.map(|account| account.nonce).or_else(here);
        nonce.saturating_sub(first.unwrap_or(nonce))
    }

    /// Returns the eviction rank of an executable transaction with this nonce.
    pub(crate) fn eviction_rank(&self, nonce: u64, guaranteed: usize) -> EvictionRank {
        match self.account {
            Some(account) if nonce.saturating_sub(account.nonce) < guaranteed as u64 => {
                EvictionRank::Guaranteed
            }
            _ => EvictionRank::Executable,
        }
    }

    /// What all its transactions cost together.
    pub(crate) fn cost(&self) -> U256 {
        self.cost.saturating_to()
    }

    /// What the transactions before a nonce cost together.
    pub(crate) fn cost_before(&self, nonce: u64) -> U256 {
        let Some(account) = self.account else { return U256::ZERO };
        if account.nonce.checked_add(self.run as u64) == Some(nonce) {
            return self.run_cost;
        }
        self.cost_between(account.nonce, nonce)
    }

    fn cost_between(&self, first: u64, end: u64) -> U256 {
        let entries = self.entries.range(first.min(end)..end);
        entries.fold(U256::ZERO, |sum, (_, entry)| sum.saturating_add(entry.tx.cost()))
    }

    pub(crate) fn insert(&mut self, entry: Entry) {
        let nonce = entry.tx.nonce();
        if self.is_executable(nonce) && self.account.is_some() {
            self.truncate(nonce);
        }
        self.cost += Sum::from(entry.tx.cost());
        if let Some(replaced) = self.entries.insert(nonce, entry) {
            self.cost -= Sum::from(replaced.tx.cost());
        }
        self.advance();
    }

    pub(crate) fn remove(&mut self, nonce: u64) -> Option<Entry> {
        if self.is_executable(nonce) && self.account.is_some() {
            self.truncate(nonce);
        }
        let entry = self.entries.remove(&nonce)?;
        self.cost -= Sum::from(entry.tx.cost());
        self.advance();
        Some(entry)
    }

    /// Takes over the account as the chain has it now.
    pub(crate) fn set_account(&mut self, account: Option<Account>) {
        self.unread = false;
        if self.account != account {
            (self.run, self.run_cost) = self.run_left_for(account).unwrap_or_default();
            self.account = account;
            self.advance();
        }
    }

    /// Length and cost of the rest of the run, if the account has moved on inside it and pays for that rest. A block
    /// then takes time for what it includes of a sender, and none for the backlog.
    fn run_left_for(&self, account: Option<Account>) -> Option<(usize, U256)> {
        let (before, now) = (self.account?, account?);
        let passed = usize::try_from(now.nonce.checked_sub(before.nonce)?).ok()?;
        let run = self.run.checked_sub(passed).filter(|_| self.run_cost < U256::MAX)?;
        let cost = self.run_cost - self.cost_between(before.nonce, now.nonce);
        (cost <= now.balance).then_some((run, cost))
    }

    /// Notes that the account could not be read.
    pub(crate) const fn set_unread(&mut self) {
        self.unread = true;
    }

    /// Takes out what the account's nonce has passed.
    pub(crate) fn take_stale(&mut self) -> BTreeMap<u64, Entry> {
        let Some(account) = self.account else { return BTreeMap::new() };
        if self.entries.first_key_value().is_none_or(|(first, _)| *first >= account.nonce) {
            return BTreeMap::new();
        }
        let kept = self.entries.split_off(&account.nonce);
        let stale = std::mem::replace(&mut self.entries, kept);
        self.cost -= stale.values().map(|entry| Sum::from(entry.tx.cost())).sum::<Sum>();
        stale
    }

    /// Of the transaction with the highest nonce.
    pub(crate) fn tail_key(&self, sender: Address, guaranteed: usize) -> Option<TailKey> {
        self.tail().map(|entry| {
            let nonce = entry.tx.nonce();
            let eviction_rank = if self.is_executable(nonce) {
                self.eviction_rank(nonce, guaranteed)
            } else {
                EvictionRank::Waiting
            };
            let (count, arrival) = (Reverse(self.len()), Reverse(entry.arrival));
            (eviction_rank, entry.tx.max_priority_fee_per_gas(), count, arrival, sender)
        })
    }

    pub(crate) fn keys(&self) -> Keys {
        let head = self.run().next().map(|entry| &entry.tx);
        let head = head.map(|tx| (tx.max_fee_per_gas(), tx.max_priority_fee_per_gas()));
        let is_delegated = self.account.is_some_and(|account| account.is_delegated);
        Keys { head, run: self.run, held_back: self.short || self.unread || is_delegated }
    }

    /// Ends the run before a nonce in it.
    fn truncate(&mut self, nonce: u64) {
        let Some(account) = self.account else { return };
        self.run = usize::try_from(nonce.saturating_sub(account.nonce)).unwrap_or(usize::MAX);
        self.run_cost = self.cost_between(account.nonce, nonce);
    }

    /// Extends the run as far as nonces and funds go.
    fn advance(&mut self) {
        self.short = false;
        let Some(account) = self.account else {
            self.run = self.entries.len();
            return;
        };
        let mut next = account.nonce.saturating_add(self.run as u64);
        for (nonce, entry) in self.entries.range(next..) {
            if *nonce != next {
                return;
            }
            let cost = self.run_cost.saturating_add(entry.tx.cost());
            if cost > account.balance {
                self.short = true;
                return;
            }
            self.run_cost = cost;
            self.run += 1;
            next = next.saturating_add(1);
        }
    }
}
