//! Signs checkpoints of batches that this node cut from its own chain.

use std::{sync::Arc, time::Duration};

use alloy_primitives::Bytes;
use ande_batch::{
    Claim,
    compact::{OutlinedBatch, complete},
};
use ande_consensus::{ConsensusSigner, DataLayer, DataLayerError, SignError};
use ande_l1::{BlobBundle, L1View};
use ande_peer::{CheckpointRequest, PeerRefusal};
use ande_primitives::{BatchHeader, DaKind, DaPointer, EpochSet, NodeId, Signature};
use tokio::{sync::watch, time::Instant};
use tracing::{debug, warn};

use crate::{BatcherError, Ledger, attempt, background, blobs::check_blobs, ledger::blocks_of};

/// Batches after the accepted one that are signed for others. A sign guard has room for all attempts of so many; with
/// more, a hostile poster could make it close the batch that is due.
const MAX_AHEAD: u64 = ande_store::GUARDED_BATCHES as u64;
/// How long a request waits for this node's chain to complete the batch.
const PATIENCE: Duration = Duration::from_secs(3);
/// Longest wait for the data layer; the one who asks waits for 15 s.
const LAYER_LIMIT: Duration = Duration::from_secs(10);
/// Time between two looks for data that is not seen there yet.
const LOOK_AGAIN: Duration = Duration::from_millis(250);

/// Answers peers, and this node's own poster, that ask for the signature of a checkpoint.
///
/// A signature says: this batch is exactly the one that the chain here gives, its data is complete
/// and decodes to it, and the batch before it is known. Of data on a data layer it says that this
/// node read it there, for the contract cannot. The guard behind the signer adds that no
/// other content was ever signed for this number and parent.
#[derive(Clone)]
pub struct CheckpointService {
    ledger: Ledger,
    signer: Arc<dyn ConsensusSigner>,
    view: watch::Receiver<L1View>,
    layer: Option<Arc<dyn DataLayer>>,
}

impl core::fmt::Debug for CheckpointService {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("CheckpointService")
            .field("signer", &self.signer.address())
            .finish_non_exhaustive()
    }
}

impl CheckpointService {
    /// A service over the node's batches. `view` tells which validator a peer is; without `layer`
    /// no pointer to one is signed.
    #[must_use]
    pub fn new(
        ledger: Ledger,
        signer: Arc<dyn ConsensusSigner>,
        view: watch::Receiver<L1View>,
        layer: Option<Arc<dyn DataLayer>>,
    ) -> Self {
        Self { ledger, signer, view, layer }
    }

    /// Tells a peer whether this node would sign a batch with this header.
    ///
    /// # Errors
    /// As [`checkpoint`](Self::checkpoint).
    pub async fn compare_batch(
        &self,
        from: NodeId,
        header: &BatchHeader,
    ) -> Result<(), PeerRefusal> {
        let answer = match check_distance(&self.view, header) {
            Ok(()) => self.compare(header).await,
            Err(refusal) => Err(refusal),
        };
        answer.inspect_err(|refusal| log_refusal(header.batch_index, from, refusal))
    }

    /// Answers a peer that asks for a signature.
    ///
    /// # Errors
    /// [`PeerRefusal::Invalid`] for a batch that is not this chain's, [`PeerRefusal::Conflict`]
    /// when the guard forbids it, [`PeerRefusal::Unavailable`] when this node is behind.
    pub async fn checkpoint(
        &self,
        from: NodeId,
        request: CheckpointRequest,
    ) -> Result<Signature, PeerRefusal> {
        let (batch, is_whole) = (request.header.batch_index, request.is_whole());
        let answer = match self.check_asker(from, &request).await {
            Ok(()) => self.sign(request).await,
            Err(refusal) => Err(refusal),
        };
        match &answer {
            Ok(_) => debug!(batch, %from, "checkpoint signed"),
            // The poster asks again with all data.
            Err(reason @ PeerRefusal::Invalid(_)) if !is_whole => {
                debug!(batch, %from, %reason, "checkpoint not signed yet")
            }
            Err(refusal) => log_refusal(batch, from, refusal),
        }
        answer
    }

    /// A peer gets signatures for its own [attempts](attempt) of the next batches.
    async fn check_asker(
        &self,
        from: NodeId,
        request: &CheckpointRequest,
    ) -> Result<(), PeerRefusal> {
        check_distance(&self.view, &request.header)?;
        // A new guard does not know with which data the key has signed this attempt, and the poster does.
        if self.is_settled(&request.header) {
            return Err(PeerRefusal::Unavailable("this batch is settled".to_owned()));
        }
        let set = self.set(&request.header).await?;
        let (view, attempt) = (self.view.borrow(), request.checkpoint.attempt);
        let poster = attempt::poster(&set.committee, attempt).and_then(|it| view.endpoint_of(it));
        if poster.is_none_or(|validator| validator.node_id != from) {
            return Err(PeerRefusal::Invalid(format!(
                "attempt {attempt} belongs to another poster"
            )));
        }
        if !attempt::is_allowed(&set.committee, attempt) {
            return Err(PeerRefusal::Invalid(format!("attempt {attempt} is too high")));
        }
        Ok(())
    }

    /// The store lags while a node catches up, and the view may lack what is final.
    fn is_settled(&self, header: &BatchHeader) -> bool {
        let view = self.view.borrow();
        view.final_tip.or(view.tip).is_some_and(|tip| header.batch_index <= tip.index)
            || header.end_height <= self.ledger.store().heads().borrow().finalized
    }

    /// Checks and signs.
    ///
    /// # Errors
    /// See [`checkpoint`](Self::checkpoint).
    pub async fn sign(&self, mut request: CheckpointRequest) -> Result<Signature, PeerRefusal> {
        request.check_hashes().map_err(|reason| PeerRefusal::Invalid(reason.to_owned()))?;
        let set = self.set_to_sign_in(&request.header).await?;
        if !request.is_whole() {
            request.data = self.whole_data(&request).await?;
        }
        let checkpoint = request.checkpoint;
        self.check_data(request, &set).await?;
        self.signer.sign_checkpoint(&checkpoint).await.map_err(|error| match error {
            SignError::Refused { .. } => PeerRefusal::Conflict(error.to_string()),
            SignError::Guard(_) | SignError::Key(_) => PeerRefusal::Unavailable(error.to_string()),
        })
    }

    /// The data of a request that has only its beginning. Whether the pointer names it is still open.
    async fn whole_data(&self, request: &CheckpointRequest) -> Result<Bytes, PeerRefusal> {
        let own = self.ledger.store().batch(request.header.batch_index).await;
        let own = own.map_err(|error| PeerRefusal::Unavailable(error.to_string()))?;
        own.and_then(|own| complete(&request.data, request.da.size as usize, &own.data))
            .ok_or_else(|| PeerRefusal::Invalid("the rest of the data is not here".to_owned()))
    }

    /// Whether this is the own batch of its number, and this node can sign it.
    pub(crate) async fn compare(&self, header: &BatchHeader) -> Result<(), PeerRefusal> {
        self.set_to_sign_in(header).await?;
        let signed = self.signer.signed_checkpoints(header).await;
        let signed = signed.map_err(|error| PeerRefusal::Unavailable(error.to_string()))?;
        match signed.first().filter(|it| it.content_hash != header.content_hash()) {
            Some(other) => Err(PeerRefusal::Conflict(format!(
                "another content, {}, was signed for this batch and parent",
                other.content_hash
            ))),
            None => Ok(()),
        }
    }

    /// The set of a batch, if this node has cut the same and is a member.
    async fn set_to_sign_in(&self, header: &BatchHeader) -> Result<Arc<EpochSet>, PeerRefusal> {
        self.compare_with_own(header).await?;
        let (set, me) = (self.set(header).await?, self.signer.address());
        if set.committee.index_of(me).is_none() {
            let reason = format!("{me} is not in the committee of epoch {}", set.epoch);
            return Err(PeerRefusal::Invalid(reason));
        }
        Ok(set)
    }

    /// The own batch is cut now if the chain completes it.
    async fn compare_with_own(&self, theirs: &BatchHeader) -> Result<(), PeerRefusal> {
        let index = theirs.batch_index;
        let unavailable = |error: BatcherError| PeerRefusal::Unavailable(error.to_string());
        let store = self.ledger.store();
        let mut heads = store.heads();
        let deadline = Instant::now() + PATIENCE;
        let own = loop {
            heads.mark_unchanged();
            if let Some(own) =
                store.batch_summary(index).await.map_err(|error| unavailable(error.into()))?
            {
                break Some(own);
            }
            self.ledger.extend().await.map_err(unavailable)?;
            if let Some(own) =
                store.batch_summary(index).await.map_err(|error| unavailable(error.into()))?
            {
                break Some(own);
            }
            // The poster learns of a block a moment before the others do.
            match tokio::time::timeout_at(deadline, heads.changed()).await {
                Ok(Ok(())) => {}
                Ok(Err(_)) | Err(_) => break None,
            }
        };
        let Some(own) = own else {
            return Err(PeerRefusal::Unavailable(format!(
                "batch {index} is not complete on this node's chain, which is at height {}",
                store.heads().borrow().latest
            )));
        };
        let ours = &own.header;
        if ours == theirs {
            return Ok(());
        }
        Err(PeerRefusal::Invalid(if theirs.parent_batch_hash != ours.parent_batch_hash {
            format!(
                "batch {index} extends {} there and {} here",
                theirs.parent_batch_hash, ours.parent_batch_hash
            )
        } else if theirs.end_height != ours.end_height {
            format!(
                "batch {index} ends at height {} there and {} here: batcher.interval_ms, batcher.idle_interval_ms and batcher.max_data_bytes must be equal on all validators",
                theirs.end_height, ours.end_height
            )
        } else {
            format!("the header of batch {index} is not what this node's chain gives")
        }))
    }

    async fn set(&self, header: &BatchHeader) -> Result<Arc<EpochSet>, PeerRefusal> {
        match self.ledger.store().set_in(header.era, header.epoch).await {
            Ok(Some(set)) => Ok(set),
            Ok(None) => Err(PeerRefusal::Unavailable(format!(
                "the validator set of epoch {} is not stored here",
                header.epoch
            ))),
            Err(error) => Err(PeerRefusal::Unavailable(error.to_string())),
        }
    }

    /// The data must decode to the header: otherwise the batch on the settlement chain would be
    /// one whose data nobody can read.
    async fn check_data(
        &self,
        request: CheckpointRequest,
        set: &Arc<EpochSet>,
    ) -> Result<(), PeerRefusal> {
        let previous = self
            .ledger
            .tip_at(request.header.batch_index.saturating_sub(1))
            .await
            .map_err(|error| PeerRefusal::Unavailable(error.to_string()))?
            .ok_or_else(|| PeerRefusal::Unavailable("the batch before is not here".to_owned()))?;
        let blocks = blocks_of(self.ledger.store(), &request.header)
            .await
            .map_err(|error| PeerRefusal::Unavailable(error.to_string()))?
            .ok_or_else(|| PeerRefusal::Unavailable("its blocks are not here yet".to_owned()))?;
        let (set, domain) = (Arc::clone(set), self.signer.domain().clone());
        let (da, data) = (request.da, request.data.clone());
        let set_up = move || {
            if da.kind == DaKind::Blobs {
                BlobBundle::make_tables_to_verify();
            }
        };
        let verified = background::finish(set_up, move || {
            match request.da.kind {
                DaKind::Calldata | DaKind::Celestia => {}
                DaKind::Blobs => check_blobs(&request.da, &request.data, &request.proofs)
                    .map_err(|error| error.to_string())?,
            }
            let claim = Claim {
                header: &request.header,
                da: &request.da,
                skips: &request.skips,
                data: &request.data,
            };
            let verified =
                OutlinedBatch::read(&claim, &previous, &set, &domain).and_then(|read| match read {
                    Some(outlined) => outlined.check(&claim, blocks),
                    None => ande_batch::verify(&claim, &previous, &set, &domain).map(drop),
                });
            verified.map_err(|error| error.to_string())
        });
        match verified.await {
            Ok(Ok(())) if da.kind == DaKind::Celestia => self.check_layer(&da, &data).await,
            Ok(Ok(())) => Ok(()),
            Ok(Err(reason)) => Err(PeerRefusal::Invalid(reason)),
            Err(_) => Err(PeerRefusal::Unavailable("the check was interrupted".to_owned())),
        }
    }

    /// The data must be on the data layer at exactly this place. What cannot be read is not signed.
    async fn check_layer(&self, da: &DaPointer, data: &Bytes) -> Result<(), PeerRefusal> {
        let layer = self.layer.as_ref().ok_or_else(|| {
            PeerRefusal::Unavailable(
                "this node reads no data layer: add [celestia] to its configuration".to_owned(),
            )
        })?;
        let started = Instant::now();
        let read = async {
            loop {
                match layer.get(da).await {
                    // The poster's view of the layer may be a moment ahead of this one.
                    Err(DataLayerError::Absent(_)) if started.elapsed() < PATIENCE => {
                        tokio::time::sleep(LOOK_AGAIN).await;
                    }
                    answer => return answer,
                }
            }
        };
        match tokio::time::timeout(LAYER_LIMIT, read).await {
            Ok(Ok(there)) if there == *data => Ok(()),
            Ok(Ok(_)) => Err(PeerRefusal::Invalid("the data layer has other data".to_owned())),
            Ok(Err(error @ DataLayerError::Wrong(_))) => {
                Err(PeerRefusal::Invalid(error.to_string()))
            }
            Ok(Err(error)) => Err(PeerRefusal::Unavailable(error.to_string())),
            Err(_) => Err(PeerRefusal::Unavailable(format!(
                "the data layer did not answer in {LAYER_LIMIT:?}"
            ))),
        }
    }
}

fn check_distance(view: &watch::Receiver<L1View>, header: &BatchHeader) -> Result<(), PeerRefusal> {
    let (index, accepted) = (header.batch_index, view.borrow().tip.map_or(0, |tip| tip.index));
    if index > accepted.saturating_add(MAX_AHEAD) {
        return Err(PeerRefusal::Unavailable(format!(
            "batch {index} is more than {MAX_AHEAD} after {accepted}, the last that this node saw accepted"
        )));
    }
    Ok(())
}

fn log_refusal(batch: u64, from: NodeId, refusal: &PeerRefusal) {
    match refusal {
        PeerRefusal::Unavailable(reason) => {
            debug!(batch, %from, reason, "checkpoint not signed yet")
        }
        _ => warn!(batch, %from, reason = %refusal, "checkpoint refused"),
    }
}
