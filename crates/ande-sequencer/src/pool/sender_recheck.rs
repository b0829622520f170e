//! A second opinion on the senders of a block that appears invalid.
//!
//! Senders normally come from caches, sender hints and SIMD code. A fault in any of them must not make this node reject
//! a block that other nodes accept, so libsecp256k1 has the last word.

use std::sync::{Arc, atomic::Ordering};

use alloy_primitives::{B256, Bytes};
use ande_ecdsa::{AT_ONCE, Signed, recover_all, report_mismatch};
use ande_parallel::on_all_cores;
use ande_primitives::Transactions;
use ande_txpool::{PoolError, SigningChain, TransactionSummary, UnrecoveredTransaction};
use tracing::error;

use super::TransactionPool;

impl TransactionPool {
    /// How often [`recheck_senders`](Self::recheck_senders) has found a wrong sender.
    pub(crate) fn corrections(&self) -> u64 {
        self.corrections.load(Ordering::SeqCst)
    }

    /// Compares the senders that this node uses for these transactions with those from libsecp256k1. On a difference it
    /// corrects the caches, switches the SIMD code off and increments [`corrections`](Self::corrections).
    pub(crate) async fn recheck_senders(
        self: &Arc<Self>,
        transactions: &Transactions,
    ) -> Result<(), String> {
        let used = self.look_up(transactions).await?;
        let (service, transactions) = (self.clone(), transactions.clone());
        let rechecking = tokio::task::spawn_blocking(move || {
            let chain = service.recovery.signers.chain;
            on_all_cores(used.iter().zip(transactions.iter()), |((hash, used), raw)| {
                let right = decode(raw, hash, chain)
                    .and_then(UnrecoveredTransaction::recover_with_libsecp256k1)
                    .map(|transaction| transaction.summary());
                if right != *used {
                    error!(%hash, ?used, ?right, "libsecp256k1 recovers another sender");
                    service.correct(*hash, right.ok());
                }
            });
        });
        rechecking.await.map_err(|error| error.to_string())
    }

    fn correct(&self, hash: B256, right: Option<TransactionSummary>) {
        report_mismatch();
        // The mempool has filed it under the wrong sender. The journal keeps it until it is in a block.
        self.held.lock().pool.remove_included(&[hash]);
        let cache = &self.recovery.signers.cache;
        cache.forget(&hash);
        cache.put_all(right.map(|summary| (hash, summary)).into_iter());
        self.corrections.fetch_add(1, Ordering::SeqCst);
    }
}

/// The recheck for a replay, which has no cached senders: switches the SIMD code off if it disagrees with libsecp256k1
/// on one of these transactions. The caller then executes the block again.
pub(crate) async fn recheck_simd(transactions: &Transactions, chain_id: u64) {
    let chain = SigningChain { or_any: true, ..chain_id.into() };
    let transactions = transactions.clone();
    let rechecking = tokio::task::spawn_blocking(move || {
        let all = transactions.iter().zip(transactions.hashes());
        let decoded = all.flat_map(|(raw, hash)| decode(raw, hash, chain));
        let signed: Vec<Signed> = decoded.map(|transaction| transaction.signed()).collect();
        on_all_cores(signed.chunks(AT_ONCE), |signed| {
            if !recover_all(signed).into_iter().eq(signed.iter().map(Signed::recover)) {
                report_mismatch();
            }
        });
    });
    if let Err(error) = rechecking.await {
        error!(%error, "cannot recheck the senders of a block");
    }
}

fn decode(
    raw: &Bytes,
    hash: &B256,
    chain: SigningChain,
) -> Result<UnrecoveredTransaction, PoolError> {
    UnrecoveredTransaction::decode(raw.clone(), *hash, chain)
}
