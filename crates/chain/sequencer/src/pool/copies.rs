//! Copies of transactions that other validators have acknowledged.
//!
//! The validator that acknowledged a transaction has it on disk, and most transactions are in a block
//! a moment later. Journaling every gossiped list at once would occupy the database connection that
//! blocks need too, so this node journals only the copies that stay in the mempool.

use std::{sync::Arc, time::Duration};

use alloy_primitives::{B256, Bytes};
use ande_store::StoreError;
use tracing::debug;

use super::{InsertOutcome, Taken, TransactionPool, admission::Origin, screening::Charge};

/// A copy that is still in the pool after so long gets into the journal.
const JOURNAL_AFTER: Duration = Duration::from_secs(5);

impl TransactionPool {
    /// Checks and takes transactions of a peer; one outcome for each, in order.
    pub(super) async fn take_copies(
        self: &Arc<Self>,
        list: Vec<Bytes>,
        charge: Charge<'_>,
    ) -> Vec<Taken> {
        let taken = self.take_from(Origin::Peer, list, charge).await;
        let new = taken
            .iter()
            .flatten()
            .filter(|(_, insert_outcome)| *insert_outcome != InsertOutcome::Known);
        let new: Vec<B256> = new.map(|(hash, _)| *hash).collect();
        if !new.is_empty() {
            let pool = Arc::downgrade(self);
            tokio::spawn(async move {
                tokio::time::sleep(JOURNAL_AFTER).await;
                if let Some(pool) = pool.upgrade()
                    && let Err(error) = pool.journal_pooled(&new).await
                {
                    debug!(%error, "cannot journal gossiped transactions; they stay in memory only");
                }
            });
        }
        taken
    }

    /// Makes those of the transactions durable that are in the pool. What the journal has already costs no write.
    pub(super) async fn journal_pooled(&self, hashes: &[B256]) -> Result<(), StoreError> {
        let pooled: Vec<(B256, Bytes)> = {
            let held = self.held.lock();
            let entry = |hash: &B256| Some((*hash, held.pool.get(hash)?.raw().clone()));
            hashes.iter().filter_map(entry).collect()
        };
        if !pooled.is_empty() {
            self.store.journal_append(&pooled).await?;
            self.forget_gone(&self.held.lock(), pooled.iter().map(|(hash, _)| hash));
        }
        Ok(())
    }
}
