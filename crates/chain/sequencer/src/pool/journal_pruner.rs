//! Forgetting journaled transactions without getting in the way of new ones.

use std::sync::Weak;

use alloy_primitives::B256;
use ande_store::Store;
use parking_lot::Mutex;
use tracing::warn;

use super::Held;

/// Transactions gathered before the journal hears of them between blocks.
const GATHER: usize = 4096;

/// Gathers what the journal may forget. Writes of new transactions share one durable write only
/// while nothing else comes between them, so this comes seldom.
pub(super) struct JournalPruner {
    store: Store,
    held: Weak<Mutex<Held>>,
    gone: Mutex<Vec<B256>>,
}

impl JournalPruner {
    pub(super) const fn new(store: Store, held: Weak<Mutex<Held>>) -> Self {
        Self { store, held, gone: Mutex::new(Vec::new()) }
    }

    /// Forgets transactions some time. Losing that costs a duplicate at the next start, which is
    /// recognised as included, or put back into the pool.
    pub(super) fn forget(&self, hashes: impl IntoIterator<Item = B256>) {
        let full = {
            let mut gone = self.gone.lock();
            gone.extend(hashes);
            gone.len() >= GATHER
        };
        if full {
            self.flush();
        }
    }

    /// Tells the journal behind the caller's back.
    pub(super) fn flush(&self) {
        let mut gone = std::mem::take(&mut *self.gone.lock());
        if gone.is_empty() {
            return;
        }
        let (store, held) = (self.store.clone(), self.held.clone());
        // A client may have brought one again, and was told that the journal has it.
        let still_gone = move || {
            let Some(held) = held.upgrade() else { return Vec::new() };
            let held = held.lock();
            gone.retain(|hash| !held.pool.contains(hash));
            gone
        };
        tokio::spawn(async move {
            if let Err(error) = store.journal_prune(still_gone).await {
                warn!(%error, "the mempool journal cannot be pruned");
            }
        });
    }
}
