//! Who signed what: recovered once per node, remembered by hash.

use std::num::NonZeroUsize;

use alloy_primitives::{Address, B256, map::B256Map};
use ande_execution::SenderSource;
use ande_pool::TransactionSummary;
use parking_lot::Mutex;

/// Transactions remembered at least: more than a pool holds, so that what left the pool for a block is known for
/// some blocks more. So many fill a table of 2¹⁶ places and 6 MiB.
const CAPACITY: NonZeroUsize = NonZeroUsize::new(7 << 13).unwrap();

/// Signers and prices of transactions that were checked at admission, came by gossip or were in a
/// block lately. The pool fills it, the executor asks it.
#[derive(Debug)]
pub struct SenderCache(Mutex<Generations>);

/// When the young table is full, the old one is forgotten. A list by last use would take several reads from memory
/// for each transaction, where this takes one.
#[derive(Debug)]
struct Generations {
    young: B256Map<TransactionSummary>,
    old: B256Map<TransactionSummary>,
    capacity: NonZeroUsize,
}

impl Generations {
    fn get(&mut self, hash: &B256) -> Option<TransactionSummary> {
        self.young.get(hash).copied().or_else(|| {
            let summary = *self.old.get(hash)?;
            self.put(*hash, summary);
            Some(summary)
        })
    }

    fn put(&mut self, hash: B256, summary: TransactionSummary) {
        if self.young.len() >= self.capacity.get() {
            std::mem::swap(&mut self.young, &mut self.old);
            self.young.clear();
        }
        self.young.insert(hash, summary);
    }
}

impl SenderCache {
    /// An empty cache.
    #[must_use]
    pub fn new() -> Self {
        Self::with_capacity(CAPACITY)
    }

    /// An empty cache for so many transactions, and at most twice as many.
    #[must_use]
    pub fn with_capacity(capacity: NonZeroUsize) -> Self {
        Self(Mutex::new(Generations { young: <_>::default(), old: <_>::default(), capacity }))
    }

    /// What is known of each transaction, in order.
    pub(crate) fn get_all<'a>(
        &self,
        hashes: impl Iterator<Item = &'a B256>,
    ) -> Vec<Option<TransactionSummary>> {
        let mut known = self.0.lock();
        hashes.map(|hash| known.get(hash)).collect()
    }

    /// Remembers transactions whose signatures were recovered.
    pub(crate) fn put_all(&self, recovered: impl Iterator<Item = (B256, TransactionSummary)>) {
        let mut known = self.0.lock();
        for (hash, summary) in recovered {
            known.put(hash, summary);
        }
    }
}

impl Default for SenderCache {
    fn default() -> Self {
        Self::new()
    }
}

impl SenderSource for SenderCache {
    fn senders(&self, hashes: &[B256]) -> Vec<Option<Address>> {
        let known = self.get_all(hashes.iter());
        known.into_iter().map(|known| known.map(|summary| summary.sender)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_used_lately_stays_and_the_rest_goes() {
        let cache = SenderCache::with_capacity(NonZeroUsize::new(4).unwrap());
        let (hash, sender) = (B256::repeat_byte, Address::repeat_byte);
        for number in 0..40 {
            let summary = TransactionSummary {
                sender: sender(number),
                nonce: 0,
                max_fee_per_gas: 0,
                max_priority_fee_per_gas: 0,
            };
            cache.put_all([(hash(number), summary)].into_iter());
            assert_eq!(cache.senders(&[hash(0)]), [Some(sender(0))], "after {number}");
        }
        let known = cache.senders(&[31, 39, 38].map(hash));
        assert_eq!(known, [None, Some(sender(39)), Some(sender(38))]);
    }
}
