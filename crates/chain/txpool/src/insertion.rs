//! Inserts a transaction: checks its fees and its sender's account, and evicts others if the
//! mempool is full.

use std::{cmp::Reverse, sync::Arc, time::Duration};

use alloy_primitives::{Address, B256};

use crate::{
    Account, Pool, PoolError, PooledTransaction, UnrecoveredTransaction,
    queue::{Entry, EvictionRank, Queue},
};

/// What an insertion did.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Inserted {
    /// Whether and how it went in.
    pub kind: InsertKind,
    /// Transactions that had to leave for it, in this order.
    pub evicted: Vec<Arc<PooledTransaction>>,
}

/// How a transaction went in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InsertKind {
    /// It was not there.
    New,
    /// It was there already; nothing changed.
    Duplicate,
    /// It took the place of this one, which has the same sender and nonce.
    Replaced(Arc<PooledTransaction>),
}

/// The position that a new transaction would take.
struct Slot {
    replaces: Option<B256>,
    eviction_rank: EvictionRank,
}

impl Pool {
    /// Takes a transaction at the time `now` of the caller's clock. Nothing is added, replaced or
    /// evicted on an error.
    ///
    /// # Errors
    /// The first rule that the transaction breaks against the pool and the chain's state.
    pub fn insert(&mut self, tx: PooledTransaction, now: Duration) -> Result<Inserted, PoolError> {
        if self.by_hash.contains_key(&tx.hash()) {
            return Ok(Inserted { kind: InsertKind::Duplicate, evicted: Vec::new() });
        }
        self.policy().check(&tx)?;
        let account = self.read_sender(&tx)?;
        let slot = self.find_slot(&tx, account)?;
        self.check_delegations(&tx, account.unwrap_or_default())?;
        self.put(tx, slot, now, Queue::from_account(Ok(account)))
    }

    /// Checks fee, nonce, balance and replacement price, as [`insert`](Self::insert) will. Callers use it to reject a
    /// transaction before they recover its authorizations.
    ///
    /// # Errors
    /// The first rule that the transaction breaks.
    pub fn check_sender(
        &mut self,
        tx: &UnrecoveredTransaction,
        sender: Address,
    ) -> Result<(), PoolError> {
        let tx = tx.without_authorities(sender);
        let first = Queue::from_account(Ok(self.read_sender(&tx)?));
        self.check_account(&tx, self.by_sender.get(&sender).unwrap_or(&first)).map(drop)
    }

    /// Restores a transaction that was acknowledged before a restart. Account state, fees and
    /// capacity are not checked, because the state may still be behind the chain. Once the state
    /// has caught up, the caller [refreshes](Self::refresh) all senders and then
    /// [trims](Self::trim).
    ///
    /// Of two transactions with the same nonce the later one stays, even without a sufficient fee
    /// bump, because the earlier one may have been evicted.
    ///
    /// # Errors
    /// The mempool already has a replacement of this transaction.
    pub fn restore(
        &mut self,
        tx: PooledTransaction,
        now: Duration,
    ) -> Result<InsertKind, PoolError> {
        if self.by_hash.contains_key(&tx.hash()) {
            return Ok(InsertKind::Duplicate);
        }
        let queue = self.by_sender.get(&tx.sender());
        let replaced = match queue.and_then(|queue| queue.get(tx.nonce())) {
            Some(old) if self.check_bump(&tx, &old.tx).is_err() => Some(old.tx.hash()),
            Some(old) => Some(self.check_bump(&old.tx, &tx)?),
            None => None,
        };
        let replaced = replaced.and_then(|hash| self.unlink(&hash));
        self.link_new(tx, now);
        Ok(replaced.map_or(InsertKind::New, |old| InsertKind::Replaced(old.tx)))
    }

    /// Evicts the least deserving transactions until the limits hold; returns them. A journal may give back some that
    /// were evicted before.
    pub fn trim(&mut self) -> Vec<B256> {
        let mut evicted = Vec::new();
        while (self.len() > self.limits().max_transactions
            || self.bytes() > self.limits().max_bytes)
            && let Some(hash) = self.tails().first().and_then(|(.., sender)| self.tail_of(sender))
        {
            self.unlink(&hash);
            evicted.push(hash);
        }
        evicted
    }

    fn link_new(&mut self, tx: PooledTransaction, now: Duration) {
        self.arrivals += 1;
        self.link(Entry { tx: Arc::new(tx), arrival: self.arrivals, since: now });
    }

    fn tail_of(&self, sender: &Address) -> Option<B256> {
        Some(self.by_sender.get(sender)?.tail()?.tx.hash())
    }

    /// Checks the base fee, then reads the sender's account and brings its queue up to date.
    fn read_sender(&mut self, tx: &PooledTransaction) -> Result<Option<Account>, PoolError> {
        let (max_fee, base_fee) = (tx.max_fee_per_gas(), self.base_fee);
        if max_fee < base_fee {
            return Err(PoolError::FeeBelowBaseFee { sender: tx.sender(), max_fee, base_fee });
        }
        let account = self.accounts.account(tx.sender())?;
        if self.by_sender.get(&tx.sender()).is_some_and(|queue| queue.account() != account) {
            self.edit(tx.sender(), |queue| queue.set_account(account));
        }
        Ok(account)
    }

    fn check_bump(
        &self,
        old: &PooledTransaction,
        tx: &PooledTransaction,
    ) -> Result<B256, PoolError> {
        let raises =
            |price: fn(&PooledTransaction) -> u128| self.limits().is_bump(price(old), price(tx));
        if raises(PooledTransaction::max_fee_per_gas)
            && raises(PooledTransaction::max_priority_fee_per_gas)
        {
            Ok(old.hash())
        } else {
            Err(PoolError::ReplacementUnderpriced)
        }
    }

    /// Checks nonce, balance and replacement price. Returns the hash of the transaction that this one replaces.
    fn check_account(
        &self,
        tx: &PooledTransaction,
        queue: &Queue,
    ) -> Result<Option<B256>, PoolError> {
        let nonce = tx.nonce();
        if let Some(account) = queue.account() {
            if nonce < account.nonce {
                return Err(PoolError::NonceTooLow { next: account.nonce, nonce });
            }
            let (balance, cost) = (account.balance, tx.cost());
            // If the balance covers all of the sender's transactions, skip summing the earlier
            // ones.
            if queue.cost().saturating_add(cost) > balance
                && let queued = queue.cost_before(nonce)
                && queued.saturating_add(cost) > balance
            {
                return Err(PoolError::InsufficientFunds { balance, queued, cost });
            }
        }
        queue.get(nonce).map(|old| self.check_bump(&old.tx, tx)).transpose()
    }

    /// Checks the transaction against its sender's account, which its queue has if there is one,
    /// and against the sender's other transactions.
    fn find_slot(
        &self,
        tx: &PooledTransaction,
        account: Option<Account>,
    ) -> Result<Slot, PoolError> {
        let (nonce, first) = (tx.nonce(), Queue::from_account(Ok(account)));
        let queue = self.by_sender.get(&tx.sender()).unwrap_or(&first);
        let replaces = self.check_account(tx, queue)?;
        let (eviction_rank, held, limit) = if queue.reaches(nonce) {
            let eviction_rank = queue.eviction_rank(nonce, self.limits().guaranteed_per_sender);
            (eviction_rank, queue.run_len(), self.limits().max_per_sender)
        } else {
            let waiting = queue.len() - queue.run_len();
            (EvictionRank::Waiting, waiting, self.limits().max_queued_per_sender)
        };
        if replaces.is_some() {
            return Ok(Slot { replaces, eviction_rank });
        }
        if held >= limit {
            return Err(PoolError::AccountLimit { limit });
        }
        if eviction_rank == EvictionRank::Waiting
            && self.limits().refuses_gapped(self.len(), self.bytes())
        {
            return Err(PoolError::Full);
        }
        Ok(Slot { replaces: None, eviction_rank })
    }

    fn put(
        &mut self,
        tx: PooledTransaction,
        slot: Slot,
        now: Duration,
        first: Queue,
    ) -> Result<Inserted, PoolError> {
        // Remove the replaced transaction first: its capacity counts as free, and it must not be
        // evicted.
        let replaced = slot.replaces.and_then(|hash| self.unlink(&hash));
        let victims = match self.make_room(&tx, slot.eviction_rank) {
            Ok(victims) => victims,
            Err(error) => {
                replaced.into_iter().for_each(|entry| self.link(entry));
                return Err(error);
            }
        };
        let kind = replaced.map_or(InsertKind::New, |old| InsertKind::Replaced(old.tx));
        self.by_sender.entry(tx.sender()).or_insert(first);
        self.link_new(tx, now);
        let evicted = victims.into_iter().map(|victim| victim.tx).collect();
        Ok(Inserted { kind, evicted })
    }

    /// Evicts lower-ranked transactions of other senders until the new one fits. Evicts nothing on
    /// an error.
    fn make_room(
        &mut self,
        tx: &PooledTransaction,
        eviction_rank: EvictionRank,
    ) -> Result<Vec<Entry>, PoolError> {
        let count = self.by_sender.get(&tx.sender()).map_or(0, Queue::len) + 1;
        let mut victims = Vec::new();
        while self.len() >= self.limits().max_transactions
            || self.bytes().saturating_add(tx.size()) > self.limits().max_bytes
        {
            match self.least_deserving_other(tx, eviction_rank, count) {
                Ok(hash) => victims.extend(self.unlink(&hash)),
                Err(error) => {
                    victims.into_iter().rev().for_each(|victim| self.link(victim));
                    return Err(error);
                }
            }
        }
        Ok(victims)
    }

    fn least_deserving_other(
        &self,
        tx: &PooledTransaction,
        eviction_rank: EvictionRank,
        count: usize,
    ) -> Result<B256, PoolError> {
        let (tip, sender) = (tx.max_priority_fee_per_gas(), tx.sender());
        let (lowest_rank, lowest, most, _, victim) =
            self.tails().iter().find(|(.., victim)| *victim != sender).ok_or(PoolError::Full)?;
        if (*lowest_rank, *lowest, *most) >= (eviction_rank, tip, Reverse(count)) {
            return Err(if *lowest_rank == eviction_rank && *lowest > tip {
                PoolError::Underpriced { tip, needed: lowest.saturating_add(1) }
            } else {
                PoolError::Full
            });
        }
        self.tail_of(victim).ok_or(PoolError::Full)
    }
}
