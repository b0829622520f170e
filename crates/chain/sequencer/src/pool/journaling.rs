//! Transactions of clients between their place in the pool and their entry in the journal.

use std::sync::Arc;

use alloy_primitives::B256;
use ande_txpool::PooledTransaction;
use tokio::sync::watch;

use super::{Held, TransactionPool};

/// Transactions whose journal entries are being written. Unless that ends well they leave the pool again, also when the
/// caller stops waiting, and those come back that had left for them.
pub(super) struct Journaling<'a> {
    service: &'a TransactionPool,
    hashes: Vec<B256>,
    /// In the order in which they left.
    displaced: Vec<Arc<PooledTransaction>>,
    is_durable: bool,
    /// Closes when the write has ended.
    open: watch::Sender<()>,
}

impl<'a> Journaling<'a> {
    pub(super) fn new(service: &'a TransactionPool) -> Self {
        let open = watch::Sender::new(());
        Self { service, hashes: Vec::new(), displaced: Vec::new(), is_durable: false, open }
    }

    /// Marks a transaction that has just got its place as not yet in the journal.
    pub(super) fn add(
        &mut self,
        held: &mut Held,
        hash: B256,
        displaced: &[Arc<PooledTransaction>],
    ) {
        held.journaling.insert(hash, self.open.subscribe());
        self.hashes.push(hash);
        self.displaced.extend_from_slice(displaced);
    }

    /// All are in the journal.
    pub(super) fn succeed(mut self) {
        self.is_durable = true;
    }

    fn undo(&mut self, held: &mut Held) {
        held.pool.remove_included(&self.hashes);
        let now = self.service.started.elapsed();
        // Of one sender the highest nonce left first.
        for transaction in self.displaced.drain(..).rev() {
            let hash = transaction.hash();
            // It may be in a block by now.
            if !self.hashes.contains(&hash)
                && held.pool.insert(Arc::unwrap_or_clone(transaction), now).is_ok()
            {
                held.gossip_horizon.postpone(hash);
            }
        }
    }
}

impl Drop for Journaling<'_> {
    fn drop(&mut self) {
        let service = self.service;
        let mut held = service.held.lock();
        for hash in &self.hashes {
            held.journaling.remove(hash);
        }
        if self.is_durable {
            service.forget_gone(&held, self.hashes.iter());
        } else {
            self.undo(&mut held);
        }
    }
}
