//! Who signed what: recovered once per node, remembered by hash.

use std::{num::NonZeroUsize, sync::Arc};

use alloy_primitives::{Address, B256, map::B256Map};
use ande_execution::SenderSource;
use ande_primitives::Transactions;
use ande_txpool::TransactionSummary;
use parking_lot::Mutex;

/// Transactions remembered at least: more than a pool holds, so that what left the pool for a block is known for
/// some blocks more. So many fill a table of 2¹⁶ places and 6 MiB.
const CAPACITY: NonZeroUsize = NonZeroUsize::new(7 << 13).unwrap();

/// Signers and prices of transactions that were checked at admission, came by gossip or were in a
/// block lately. The pool fills it, the executor asks it.
#[derive(Debug)]
pub struct SenderCache {
    by_hash: Mutex<Generations>,
    /// Of the block that was offered or checked last, in its order. Each of its steps asks again, and what has waited behind a flood
    /// is no longer known by its hash.
    block: Mutex<(Transactions, Arc<Vec<TransactionSummary>>)>,
}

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
        let by_hash = Generations { young: <_>::default(), old: <_>::default(), capacity };
        Self { by_hash: Mutex::new(by_hash), block: Mutex::default() }
    }

    /// Remembers a block with a summary for each transaction, until the next one.
    pub(super) fn put_block(
        &self,
        transactions: &Transactions,
        summaries: Vec<TransactionSummary>,
    ) {
        *self.block.lock() = (transactions.clone(), Arc::new(summaries));
    }

    /// The summaries of a block, if it is the remembered one.
    pub(super) fn of_block(
        &self,
        transactions: &Transactions,
    ) -> Option<Arc<Vec<TransactionSummary>>> {
        let (block, summaries) = self.block.lock().clone();
        (block == *transactions).then_some(summaries)
    }

    /// What is known of each transaction, in order.
    pub(crate) fn get_all<'a>(
        &self,
        hashes: impl Iterator<Item = &'a B256>,
    ) -> Vec<Option<TransactionSummary>> {
        let mut known = self.by_hash.lock();
        hashes.map(|hash| known.get(hash)).collect()
    }

    /// Remembers transactions whose signatures were recovered.
    pub(crate) fn put_all(&self, recovered: impl Iterator<Item = (B256, TransactionSummary)>) {
        let mut known = self.by_hash.lock();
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
        let (block, summaries) = self.block.lock().clone();
        if block.hashes() == hashes {
            return summaries.iter().map(|summary| Some(summary.sender)).collect();
        }
        let known = self.get_all(hashes.iter());
        known.into_iter().map(|known| known.map(|summary| summary.sender)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn summary(sender: Address) -> TransactionSummary {
        TransactionSummary { sender, nonce: 0, max_fee_per_gas: 0, max_priority_fee_per_gas: 0 }
    }

    #[test]
    fn a_remembered_block_says_nothing_of_another_list() {
        let list = |raws: &[u8]| raws.iter().map(|raw| [*raw].into()).collect::<Transactions>();
        let (cache, senders) = (SenderCache::new(), [1, 2].map(Address::repeat_byte));
        cache.put_block(&list(&[1, 2]), senders.map(summary).into());
        assert_eq!(*cache.of_block(&list(&[1, 2])).unwrap(), senders.map(summary));
        assert_eq!(cache.senders(list(&[1, 2]).hashes()), senders.map(Some));
        for other in [&[2, 1][..], &[1, 3], &[1], &[1, 2, 3]].map(list) {
            assert_eq!(cache.of_block(&other), None, "{other:?}");
            assert_eq!(cache.senders(other.hashes()), vec![None; other.len()]);
        }
    }

    #[test]
    fn what_was_used_lately_stays_and_the_rest_goes() {
        let cache = SenderCache::with_capacity(NonZeroUsize::new(4).unwrap());
        let (hash, sender) = (B256::repeat_byte, Address::repeat_byte);
        for number in 0..40 {
            cache.put_all([(hash(number), summary(sender(number)))].into_iter());
            assert_eq!(cache.senders(&[hash(0)]), [Some(sender(0))], "after {number}");
        }
        let known = cache.senders(&[31, 39, 38].map(hash));
        assert_eq!(known, [None, Some(sender(39)), Some(sender(38))]);
    }
}
