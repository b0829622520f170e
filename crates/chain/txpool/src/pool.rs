//! What the pool holds, and the indices that keep it in order.

use std::{
    cell::OnceCell,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use alloy_primitives::{
    Address, B256,
    map::{AddressMap, B256Map},
};
use ande_primitives::forks::Fork;

use crate::{
    AccountSource, NextBlock, PoolLimits, PooledTransaction,
    queue::{Entry, Queue, TailKey},
};

/// Transactions that wait for a block. Callers share it behind a mutex and keep the lock short.
///
/// The chain's state reaches it in two ways: an insertion reads the sender's account, and after
/// every block the caller tells by [`commit`](Self::commit) what it included and who sent
/// something. The nonce of an account that signs, and what it owns, only fall by its own transactions;
/// delegated accounts and those whose balance may have grown are read again after every block. After a
/// block with authorizations the caller [refreshes](Self::refresh) all.
#[derive(Debug)]
pub struct Pool {
    pub(crate) limits: PoolLimits,
    pub(crate) accounts: Arc<dyn AccountSource>,
    knows_accounts: bool,
    pub(crate) base_fee: u128,
    bytes: usize,
    /// Transactions taken and blocks followed so far: the pool's clock.
    pub(crate) arrivals: u64,
    /// The clock at the end of the latest block.
    pub(crate) latest_block: u64,
    /// Transactions in a run.
    executable: usize,
    pub(crate) by_hash: B256Map<Entry>,
    pub(crate) by_sender: AddressMap<Queue>,
    /// Highest nonce of every sender. Only these are evicted, so that an eviction never leaves a
    /// gap. Kept only from when the pool is full until a block leaves half of it free.
    tails: OnceCell<BTreeSet<TailKey>>,
    /// For each maximum fee and tip, the number of senders whose first executable transaction has them.
    heads: BTreeMap<(u128, u128), usize>,
    /// Senders whose account is read again after every block.
    pub(crate) held_back: BTreeSet<Address>,
    /// How many pooled transactions have an authorization of an account.
    pub(crate) authorities: AddressMap<usize>,
    /// The rules that all pooled transactions were last held against.
    pub(crate) checked_for: Option<Fork>,
}

impl Pool {
    /// An empty pool.
    #[must_use]
    pub fn new(limits: PoolLimits, accounts: Arc<dyn AccountSource>) -> Self {
        Self {
            knows_accounts: !matches!(accounts.account(Address::ZERO), Ok(None)),
            base_fee: accounts.next_base_fee(),
            limits,
            accounts,
            bytes: 0,
            arrivals: 0,
            latest_block: 0,
            executable: 0,
            by_hash: B256Map::default(),
            by_sender: AddressMap::default(),
            tails: OnceCell::new(),
            heads: BTreeMap::new(),
            held_back: BTreeSet::new(),
            authorities: AddressMap::default(),
            checked_for: None,
        }
    }

    /// The limits.
    #[must_use]
    pub const fn limits(&self) -> &PoolLimits {
        &self.limits
    }

    /// Whether the chain executes, so that it knows accounts.
    #[must_use]
    pub const fn knows_accounts(&self) -> bool {
        self.knows_accounts
    }

    /// Base fee of the next block in wei per gas.
    #[must_use]
    pub const fn base_fee(&self) -> u128 {
        self.base_fee
    }

    /// Returns the limits of a block that is built now.
    #[must_use]
    pub fn next_block(&self) -> NextBlock {
        self.accounts
            .next_block()
            .unwrap_or(NextBlock { gas: self.limits.block_gas_limit, floor: 0 })
    }

    /// Returns a check of whether a transaction pays the base fee and the floor of the next block.
    pub fn pays_enough(&self) -> impl Fn(&PooledTransaction) -> bool + Copy + use<> {
        let (base_fee, floor) = (self.base_fee, self.next_block().floor);
        move |tx| tx.effective_tip(base_fee).is_some_and(|tip| tip >= floor)
    }

    /// A pooled transaction.
    #[must_use]
    pub fn get(&self, hash: &B256) -> Option<Arc<PooledTransaction>> {
        self.by_hash.get(hash).map(|entry| Arc::clone(&entry.tx))
    }

    /// Whether a transaction is pooled.
    #[must_use]
    pub fn contains(&self, hash: &B256) -> bool {
        self.by_hash.contains_key(hash)
    }

    /// Whether a pooled transaction can be executed once those before it are, whatever the base
    /// fee.
    #[must_use]
    pub fn is_executable(&self, hash: &B256) -> bool {
        self.by_hash.get(hash).is_some_and(|entry| {
            let queue = self.by_sender.get(&entry.tx.sender());
            queue.is_some_and(|queue| queue.is_executable(entry.tx.nonce()))
        })
    }

    /// Whether a pooled transaction is the one of its sender that goes into a block next.
    #[must_use]
    pub fn is_next(&self, hash: &B256) -> bool {
        self.by_hash.get(hash).is_some_and(|entry| {
            let queue = self.by_sender.get(&entry.tx.sender());
            let next = queue.and_then(|queue| queue.run().next());
            next.is_some_and(|next| next.tx.hash() == *hash)
        })
    }

    /// Number of transactions.
    #[must_use]
    pub fn len(&self) -> usize {
        self.by_hash.len()
    }

    /// Whether there is none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.by_hash.is_empty()
    }

    /// Size of all transactions in bytes.
    #[must_use]
    pub const fn bytes(&self) -> usize {
        self.bytes
    }

    /// Transactions that can follow each other from the chain's next nonces on and are paid for,
    /// whatever the base fee. The others wait for an earlier nonce or for funds.
    #[must_use]
    pub const fn executable(&self) -> usize {
        self.executable
    }

    /// Whether a transaction could be in the next block.
    #[must_use]
    pub fn has_ready(&self) -> bool {
        let floor = self.next_block().floor;
        let mut affordable = self.heads.range((self.base_fee.saturating_add(floor), 0)..);
        affordable.any(|((_, tip), _)| *tip >= floor)
    }

    /// First nonce from `nonce` on for which there is no transaction of the sender.
    #[must_use]
    pub fn next_nonce(&self, sender: Address, nonce: u64) -> u64 {
        let mut next = nonce;
        if let Some(queue) = self.by_sender.get(&sender) {
            while queue.get(next).is_some() {
                next += 1;
            }
        }
        next
    }

    /// Transactions of a sender by rising nonce, each with whether it could be in the next block.
    pub fn of_sender(
        &self,
        sender: Address,
    ) -> impl Iterator<Item = (&Arc<PooledTransaction>, bool)> {
        let pays_enough = self.pays_enough();
        self.by_sender.get(&sender).into_iter().flat_map(move |queue| {
            let mut open = true;
            queue.entries().map(move |entry| {
                let nonce = entry.tx.nonce();
                open &= pays_enough(&entry.tx) || !queue.is_executable(nonce);
                (&entry.tx, open && queue.is_executable(nonce))
            })
        })
    }

    /// The senders, in no order.
    pub fn senders(&self) -> impl Iterator<Item = Address> {
        self.by_sender.keys().copied()
    }

    /// The last transactions of all senders, least deserving first.
    pub(crate) fn tails(&self) -> &BTreeSet<TailKey> {
        self.tails.get_or_init(|| {
            let guaranteed = self.limits.guaranteed_per_sender;
            let queues = self.by_sender.iter();
            queues.filter_map(|(sender, queue)| queue.tail_key(*sender, guaranteed)).collect()
        })
    }

    /// Spares a pool with much room the work of keeping [`tails`](Self::tails) in order.
    pub(crate) fn drop_idle_tails(&mut self) {
        if self.len() < self.limits.max_transactions / 2 && self.bytes < self.limits.max_bytes / 2 {
            self.tails.take();
        }
    }

    /// Adds an entry to every index.
    pub(crate) fn link(&mut self, entry: Entry) {
        let sender = entry.tx.sender();
        self.bytes += entry.tx.size();
        self.reserve_authorities(&entry.tx);
        self.by_hash.insert(entry.tx.hash(), entry.clone());
        if !self.by_sender.contains_key(&sender) {
            self.by_sender.insert(sender, Queue::from_account(self.accounts.account(sender)));
        }
        self.edit(sender, |queue| queue.insert(entry));
    }

    /// Takes an entry out of every index.
    pub(crate) fn unlink(&mut self, hash: &B256) -> Option<Entry> {
        let entry = self.forget(hash)?;
        self.edit(entry.tx.sender(), |queue| drop(queue.remove(entry.tx.nonce())));
        Some(entry)
    }

    /// Takes an entry out of everything but its sender's queue.
    pub(crate) fn forget(&mut self, hash: &B256) -> Option<Entry> {
        let entry = self.by_hash.remove(hash)?;
        self.bytes = self.bytes.saturating_sub(entry.tx.size());
        self.release_authorities(&entry.tx);
        Some(entry)
    }

    /// Changes a sender's queue and brings the indices along; nothing without a queue.
    pub(crate) fn edit<R: Default>(
        &mut self,
        sender: Address,
        change: impl FnOnce(&mut Queue) -> R,
    ) -> R {
        let Some(queue) = self.by_sender.get_mut(&sender) else { return R::default() };
        let guaranteed = self.limits.guaranteed_per_sender;
        let old_tail = self.tails.get().and_then(|_| queue.tail_key(sender, guaranteed));
        let old = queue.keys();
        let result = change(queue);
        let new = queue.keys();
        if let Some(tails) = self.tails.get_mut()
            && let new_tail = queue.tail_key(sender, guaranteed)
            && old_tail != new_tail
        {
            old_tail.map(|key| tails.remove(&key));
            tails.extend(new_tail);
        }
        if old.head != new.head {
            if let Some(fee) = old.head
                && let Some(senders @ 2..) = self.heads.remove(&fee)
            {
                self.heads.insert(fee, senders - 1);
            }
            if let Some(fee) = new.head {
                *self.heads.entry(fee).or_default() += 1;
            }
        }
        self.executable = self.executable - old.run + new.run;
        if queue.is_empty() {
            self.by_sender.remove(&sender);
            self.held_back.remove(&sender);
        } else if new.held_back {
            self.held_back.insert(sender);
        } else {
            self.held_back.remove(&sender);
        }
        result
    }
}
