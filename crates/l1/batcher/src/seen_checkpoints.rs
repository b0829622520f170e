//! Stores the checkpoint signatures that this node sees while it certifies and tracks batches.
//!
//! The store keeps two conflicting signatures of one validator as evidence, which `ande-keeper` reports.

use alloy_primitives::Address;
use ande_consensus_api::SignedCheckpoint;
use ande_primitives::{Checkpoint, Domain, Signature};
use ande_store::{BatchRow, Store};
use ande_util::telemetry::Metrics;
use tracing::warn;

use crate::BatcherError;

/// Stores checkpoint signatures, and logs those that conflict.
#[derive(Clone, Debug)]
pub(crate) struct SeenCheckpoints {
    pub(crate) store: Store,
    pub(crate) domain: Domain,
    pub(crate) metrics: Metrics,
}

impl SeenCheckpoints {
    /// Records verified signatures of one checkpoint.
    pub(crate) async fn saw(
        &self,
        checkpoint: Checkpoint,
        signatures: impl Iterator<Item = (Address, Signature)> + Send,
    ) -> Result<(), BatcherError> {
        let seen: Vec<_> = signatures
            .map(|(signer, signature)| (signer, SignedCheckpoint { checkpoint, signature }))
            .collect();
        for evidence in self.store.put_checkpoints(&seen).await? {
            self.metrics.consensus_equivocations.inc();
            warn!(
                signer = %evidence.signer,
                batch = checkpoint.batch_index,
                first = %evidence.first.checkpoint.content_hash,
                second = %evidence.second.checkpoint.content_hash,
                "equivocation: a validator signed two conflicting checkpoints"
            );
        }
        Ok(())
    }

    /// Records the signatures in the certificate of an accepted batch.
    pub(crate) async fn saw_accepted(&self, row: &BatchRow) -> Result<(), BatcherError> {
        let Some(certificate) = &row.qc else { return Ok(()) };
        let Some(set) = self.store.set_in(row.header.era, row.header.epoch).await? else {
            return Ok(());
        };
        let checkpoint = row.checkpoint();
        let digest = self.domain.checkpoint_digest(&checkpoint);
        let signed = certificate
            .entries(&set.committee)
            .filter(|(signer, signature)| signature.recover(digest) == Ok(*signer));
        self.saw(checkpoint, signed.collect::<Vec<_>>().into_iter()).await
    }
}
