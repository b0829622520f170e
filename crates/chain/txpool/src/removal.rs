//! What leaves the pool other than for a better paying transaction.

use std::time::Duration;

use alloy_primitives::{Address, B256, map::AddressMap};

use crate::{Pool, queue::Queue};

impl Pool {
    /// Takes transactions that are in the chain, or that a block can never take, out. Returns how
    /// many were here.
    pub fn remove_included(&mut self, hashes: &[B256]) -> usize {
        hashes.iter().filter(|hash| self.unlink(hash).is_some()).count()
    }

    /// Follows the chain by a block, or by a part of one: takes what it `included` out and reads
    /// the accounts of `senders` and of those whose included transactions were here again. Returns
    /// the pooled transactions that the block has made impossible; they are out too.
    pub fn commit(&mut self, included: &[B256], senders: &[Address]) -> Vec<B256> {
        let mut nonces: AddressMap<Vec<u64>> =
            senders.iter().map(|sender| (*sender, Vec::new())).collect();
        for hash in included {
            if let Some(entry) = self.forget(hash) {
                nonces.entry(entry.tx.sender()).or_default().push(entry.tx.nonce());
            }
        }
        self.arrivals += 1;
        let mut impossible = Vec::new();
        for (sender, nonces) in nonces {
            impossible.extend(self.read_again(sender, &nonces));
        }
        impossible
    }

    /// Reads the accounts of senders again and takes out what their nonces have passed; returns
    /// what that was.
    pub fn refresh(&mut self, senders: &[Address]) -> Vec<B256> {
        senders.iter().flat_map(|sender| self.read_again(*sender, &[])).collect()
    }

    /// Senders that a change of balance by somebody else may help or hinder: to be
    /// [refreshed](Self::refresh) after every block.
    #[must_use]
    pub fn held_back(&self) -> Vec<Address> {
        self.held_back.iter().copied().collect()
    }

    /// Ends a block: takes over the base fee of the next one. Transactions below it stay and wait.
    pub fn update_base_fee(&mut self) {
        self.latest_block = self.arrivals;
        self.base_fee = self.accounts.next_base_fee();
        self.drop_idle_tails();
    }

    /// Takes out what the rules of a new fork forbid; returns what that was.
    pub fn follow_fork(&mut self) -> Vec<B256> {
        let fork = self.accounts.next_fork();
        if self.checked_for.replace(fork) == Some(fork) {
            return Vec::new();
        }
        let forbidden = self.by_hash.iter().filter(|(_, entry)| entry.tx.check_fork(fork).is_err());
        let forbidden: Vec<B256> = forbidden.map(|(hash, _)| *hash).collect();
        self.remove_included(&forbidden);
        forbidden
    }

    /// Takes out what no block could take and has stayed longer than
    /// [`lifetime`](crate::PoolLimits::lifetime); returns what that was.
    pub fn expire(&mut self, now: Duration) -> Vec<B256> {
        let (lifetime, gas) = (self.limits().lifetime, self.next_block().gas);
        let pays_enough = self.pays_enough();
        let mut old = Vec::new();
        for queue in self.by_sender.values() {
            // Behind a transaction that waits for lower fees or a higher gas limit all wait.
            let mut open = true;
            for entry in queue.entries() {
                let executable = queue.is_executable(entry.tx.nonce());
                open &= !executable || pays_enough(&entry.tx) && entry.tx.gas_limit() <= gas;
                if !(open && executable) && now.saturating_sub(entry.since) > lifetime {
                    old.push(entry.tx.hash());
                }
            }
        }
        self.remove_included(&old);
        old
    }

    /// Takes nonces out of a sender's queue and reads its account.
    fn read_again(&mut self, sender: Address, included: &[u64]) -> Vec<B256> {
        let Some(queue) = self.by_sender.get(&sender) else { return Vec::new() };
        // Most senders have nothing else waiting, and their accounts are of no interest.
        if queue.len() == included.len() {
            self.edit(sender, |queue| *queue = Queue::default());
            return Vec::new();
        }
        // Who sends one after the other may know of the block first, and so have the next one here
        // already. That one has not waited: it came after the block before.
        let (account, served) = (self.accounts.account(sender), self.latest_block);
        let stale = self.edit(sender, |queue| {
            let next = |queue: &Queue| queue.account().map(|account| account.nonce);
            let before = next(queue);
            match account {
                Ok(account) => queue.set_account(account),
                Err(_) => queue.set_unread(),
            }
            for nonce in included {
                queue.remove(*nonce);
            }
            if !included.is_empty() || next(queue) != before {
                queue.set_served(served);
            }
            queue.take_stale()
        });
        let stale = stale.into_values().map(|entry| entry.tx.hash());
        stale.filter(|hash| self.forget(hash).is_some()).collect()
    }
}
