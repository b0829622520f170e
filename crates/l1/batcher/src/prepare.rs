//! Prepares a batch for posting: chooses its data availability and collects its certificate.

use std::{sync::Arc, time::Duration};

use ande_consensus_api::{ConsensusSigner, DataLayer};
use ande_l1::{BlobBundle, L1View, TxManager};
use ande_net::peer::PeerClient;
use ande_primitives::{BatchHeader, DaKind, DaPointer, EpochSet};
use ande_store::BatchRow;
use ande_util::{clock::Scheduled, failpoint::failpoint};
use tokio::sync::{Mutex, watch};
use tracing::{debug, info, warn};

use crate::{
    BatcherConfig, BatcherError, CheckpointService, Ledger, attempt,
    blobs::{BlobBundles, pointer, proofs},
    certify::{Certified, Collector},
    da_cost::DaCost,
    data_layer::Puts,
    seen_checkpoints::SeenCheckpoints,
    turn::{posting_rank, posting_term},
};

/// Interval between checks for a batch that is not cut yet.
const CUT_POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Prepares batches, one at a time.
pub(crate) struct Preparer {
    pub(crate) config: Scheduled<BatcherConfig>,
    pub(crate) ledger: Ledger,
    pub(crate) service: CheckpointService,
    pub(crate) signer: Arc<dyn ConsensusSigner>,
    pub(crate) peers: PeerClient,
    pub(crate) transactions: TxManager,
    pub(crate) view: watch::Receiver<L1View>,
    pub(crate) seen_checkpoints: SeenCheckpoints,
    pub(crate) bundles: Mutex<BlobBundles>,
    pub(crate) layer: Option<Arc<dyn DataLayer>>,
    pub(crate) puts: Mutex<Puts>,
}

impl Preparer {
    /// The validators that sign a batch.
    pub(crate) async fn set(&self, header: &BatchHeader) -> Result<Arc<EpochSet>, BatcherError> {
        let set = self.ledger.store().set_in(header.era, header.epoch).await?;
        set.ok_or(BatcherError::MissingSet(header.epoch))
    }

    /// Chooses calldata, blobs or the DA layer for a batch, and computes the blobs or submits the
    /// data. Returns `None` if this node adopted the batch without its data.
    pub(crate) async fn placed(
        &self,
        row: BatchRow,
        set: &EpochSet,
    ) -> Result<Option<(BatchRow, Option<Arc<BlobBundle>>)>, BatcherError> {
        let index = row.header.batch_index;
        if row.data.is_empty() {
            debug!(batch = index, "cannot post a batch whose data this node does not have");
            return Ok(None);
        }
        let (validators, config) = (set.committee.size(), self.config.now());
        let Some(row) = self.with_own_attempt(row, set).await? else { return Ok(None) };
        // Signing different data under the attempt of an existing certificate is slashable.
        let attempt = match row.qc {
            Some(_) => attempt::next(&set.committee, row.attempt),
            None => Some(row.attempt),
        };
        let moves = attempt.is_some() && config.must_leave(row.da.kind, row.data.len());
        let kind = match (&row.qc, config.fixed_place_among(row.data.len(), validators)) {
            (Some(_), Some(fixed)) if moves => fixed,
            // A certified batch keeps its data availability.
            (Some(_), _) => row.da.kind,
            (None, Some(fixed)) => fixed,
            // Prices may change more often than a poster has attempts.
            (None, None) if row.da.kind != DaKind::Celestia && self.has_signed(&row).await? => {
                row.da.kind
            }
            (None, None) => {
                let quorum = validators * 2 / 3 + 1;
                let prices = self.transactions.prices().await?;
                DaCost::new(&row.data, quorum).cheaper(&prices)
            }
        };
        let (da, bundle) = match kind {
            DaKind::Blobs => {
                let form = self.transactions.blob_form().unwrap_or(config.blob_form);
                let bundle = self.bundles.lock().await.get_or_build(index, &row.data, form).await?;
                (pointer(&bundle, row.data.len()), Some(bundle))
            }
            DaKind::Calldata => (DaPointer::calldata(&row.data), None),
            DaKind::Celestia => (self.put(&row).await?, None),
        };
        if da == row.da {
            return Ok(Some((row, bundle)));
        }
        let change = |row: &mut BatchRow| {
            if row.qc.take().is_some() {
                row.attempt = attempt.unwrap_or(row.attempt);
            }
            row.da = da;
        };
        let row = self.ledger.update(index, row.header.content_hash(), change).await?;
        Ok(row.map(|row| (row, bundle)))
    }

    /// Gives the row an attempt number that this node may use. A batch that was cut under a previous
    /// key has an attempt that peers would not sign for this node.
    async fn with_own_attempt(
        &self,
        row: BatchRow,
        set: &EpochSet,
    ) -> Result<Option<BatchRow>, BatcherError> {
        if row.qc.is_some() {
            return Ok(Some(row));
        }
        let lowest = self.service.lowest_attempt(&row.header, set).await.map_err(|refusal| {
            BatcherError::OwnSignature {
                index: row.header.batch_index,
                reason: refusal.to_string(),
            }
        })?;
        let poster = attempt::poster(&set.committee, row.attempt).map(|member| member.signer);
        if poster == Some(self.signer.address()) && row.attempt >= lowest {
            return Ok(Some(row));
        }
        let change = |row: &mut BatchRow| {
            if row.qc.is_none() {
                row.attempt = lowest;
            }
        };
        self.ledger.update(row.header.batch_index, row.header.content_hash(), change).await
    }

    /// Whether this node has signed the row's attempt with the row's data pointer.
    async fn has_signed(&self, row: &BatchRow) -> Result<bool, BatcherError> {
        Ok(self.signer.signed_checkpoints(&row.header).await?.contains(&row.checkpoint()))
    }

    /// Submits the data to the DA layer if needed, and returns its pointer.
    async fn put(&self, row: &BatchRow) -> Result<DaPointer, BatcherError> {
        // A stored pointer means that the data has already been read back.
        if row.da.kind == DaKind::Celestia {
            return Ok(row.da);
        }
        let index = row.header.batch_index;
        let layer = self.layer.as_ref().ok_or(BatcherError::NoLayer(index))?;
        self.puts.lock().await.get_or_start(index, &row.data, layer, self.ledger.store()).await
    }

    /// The row with a certificate, collected now if it has none. None when the attempt is used up
    /// and the next one must be tried.
    pub(crate) async fn certified(
        &self,
        row: BatchRow,
        set: &EpochSet,
        view: &L1View,
        bundle: Option<&BlobBundle>,
    ) -> Result<Option<BatchRow>, BatcherError> {
        if row.qc.is_some() {
            return Ok(Some(row));
        }
        let index = row.header.batch_index;
        let collector = Collector {
            service: &self.service,
            signer: &self.signer,
            peers: &self.peers,
            view,
            set,
            seen_checkpoints: &self.seen_checkpoints,
        };
        let content = row.header.content_hash();
        match collector.collect(&row, bundle.map(proofs).unwrap_or_default()).await? {
            Certified::Quorum(certificate) => {
                failpoint("batcher-after-sign").await;
                info!(batch = index, attempt = row.attempt, "batch certified");
                let keep = |row: &mut BatchRow| row.qc = Some(certificate);
                let row = self.ledger.update(index, content, keep).await?;
                failpoint("batcher-after-certify").await;
                Ok(row)
            }
            Certified::OtherAttempt(reason) => {
                let Some(attempt) = attempt::next(&set.committee, row.attempt) else {
                    return Err(BatcherError::NoAttempt { index, reason });
                };
                warn!(
                    batch = index,
                    attempt,
                    reason,
                    "this attempt was already signed with different data, using the next attempt"
                );
                self.ledger.update(index, content, |row| row.attempt = attempt).await?;
                Ok(None)
            }
        }
    }

    /// Waits until a batch is cut, and prepares its data and certificate. Returns `None` if another
    /// node is first in the posting order.
    pub(crate) async fn ahead(
        &self,
        index: u64,
    ) -> Result<Option<(BatchRow, Option<Arc<BlobBundle>>)>, BatcherError> {
        let mut heads = self.ledger.store().heads();
        let row = loop {
            heads.mark_unchanged();
            if let Some(row) = self.ledger.store().batch(index).await? {
                break row;
            }
            // A batch is cut a moment after the block that completes it.
            if matches!(tokio::time::timeout(CUT_POLL_INTERVAL, heads.changed()).await, Ok(Err(_)))
            {
                return Ok(None);
            }
        };
        let set = self.set(&row.header).await?;
        let term = posting_term(self.ledger.store(), &set, &row.header).await?;
        if posting_rank(&set, term, self.signer.address()) != Some(0) {
            return Ok(None);
        }
        let Some((row, bundle)) = self.placed(row, &set).await? else { return Ok(None) };
        let view = self.view.borrow().clone();
        Ok(self.certified(row, &set, &view, bundle.as_deref()).await?.map(|row| (row, bundle)))
    }
}
