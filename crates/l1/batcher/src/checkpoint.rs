//! Signs checkpoints of batches that this node cut from its own chain.

use std::{sync::Arc, time::Duration};

use alloy_primitives::{Address, Bytes};
use ande_batch_codec::{
    Claim,
    compact::{OutlinedBatch, complete},
};
use ande_consensus_api::{ConsensusSigner, DataLayer, DataLayerError, SignError};
use ande_l1::{BlobBundle, L1View, takeover_delay};
use ande_net::peer::{CheckpointRequest, PeerRefusal};
use ande_primitives::{
    BatchHeader, CommitSignature, DaKind, DaPointer, EpochSet, Member, NodeId, Signature,
};
use ande_util::clock::now_ms;
use tokio::{
    sync::{Mutex, watch},
    time::Instant,
};
use tracing::{debug, warn};

use crate::{
    BatcherError, Ledger, attempt, background,
    blobs::check_blobs,
    ledger::blocks_of,
    turn::{TurnCheck, posting_rank, posting_term},
};

/// Maximum number of batches beyond the last accepted one that this node signs for peers. Slashing
/// protection remembers all attempts of this many batches. With more, a malicious poster could make
/// it close the batch that is due.
const MAX_AHEAD: u64 = ande_signing::slashing_protection::GUARDED_BATCHES as u64;
/// How long a request waits for this node's chain to complete the batch.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(3);
/// Timeout for the DA layer. The requesting poster waits for 15 s.
const LAYER_TIMEOUT: Duration = Duration::from_secs(10);
/// Interval between reads of data that the DA layer does not serve yet.
const LAYER_POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Signs checkpoints for peers and for this node's own poster.
///
/// A signature attests that this node cut exactly this batch from its own chain, that the data is
/// complete and decodes to the batch, and that the previous batch is known. For data on a DA layer
/// it also attests that this node read the data there, because the contract cannot. Slashing
/// protection ensures that no other content is ever signed for this number and parent.
#[derive(Clone)]
pub struct CheckpointService {
    ledger: Ledger,
    signer: Arc<dyn ConsensusSigner>,
    view: watch::Receiver<L1View>,
    layer: Option<Arc<dyn DataLayer>>,
    takeover: Duration,
    turns: Arc<Mutex<TurnCheck>>,
}

impl core::fmt::Debug for CheckpointService {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("CheckpointService")
            .field("signer", &self.signer.address())
            .finish_non_exhaustive()
    }
}

impl CheckpointService {
    /// Creates the service. `view` maps peers to validators. Without `layer` the service signs no
    /// pointer to a DA layer. `takeover` is `batcher.takeover_ms`.
    #[must_use]
    pub fn new(
        ledger: Ledger,
        signer: Arc<dyn ConsensusSigner>,
        view: watch::Receiver<L1View>,
        layer: Option<Arc<dyn DataLayer>>,
        takeover: Duration,
    ) -> Self {
        Self { ledger, signer, view, layer, takeover, turns: Arc::default() }
    }

    /// Tells a peer whether this node would sign a batch with this header.
    ///
    /// # Errors
    /// The same errors as [`checkpoint`](Self::checkpoint).
    pub async fn compare_batch(
        &self,
        from: NodeId,
        header: &BatchHeader,
    ) -> Result<(), PeerRefusal> {
        let answer = async {
            check_distance(&self.view, header)?;
            self.compare(header).await?;
            self.check_records(header).await
        };
        answer.await.inspect_err(|refusal| log_refusal(header.batch_index, from, refusal))
    }

    /// Handles a peer's request for a signature.
    ///
    /// # Errors
    /// [`PeerRefusal::Invalid`] for a batch that does not match this chain,
    /// [`PeerRefusal::Conflict`] if slashing protection forbids the signature, and
    /// [`PeerRefusal::Unavailable`] if this node is behind.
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
        // A new slashing protection file does not know which data the key signed for this attempt,
        // but the poster does and could provoke an equivocation.
        if self.is_settled(&request.header) {
            return Err(PeerRefusal::Unavailable("this batch is settled".to_owned()));
        }
        let set = self.set(&request.header).await?;
        let attempt = request.checkpoint.attempt;
        let is_asker = |member: &&Member| {
            self.view.borrow().endpoint_of(member).is_some_and(|it| it.node_id == from)
        };
        let Some(poster) = attempt::poster(&set.committee, attempt).filter(is_asker) else {
            return Err(PeerRefusal::Invalid(format!(
                "attempt {attempt} belongs to another poster"
            )));
        };
        if !attempt::is_allowed(&set.committee, attempt) {
            return Err(PeerRefusal::Invalid(format!("attempt {attempt} is too high")));
        }
        self.check_records(&request.header).await?;
        self.check_refundable(request, &set, poster.signer).await
    }

    /// With fees on, the fund refunds what a poster spends. So a poster gets a signature only when
    /// its turn has come, and only for data that it has not inflated (rule F8).
    async fn check_refundable(
        &self,
        CheckpointRequest { header, da, .. }: &CheckpointRequest,
        set: &EpochSet,
        poster: Address,
    ) -> Result<(), PeerRefusal> {
        let (index, now) = (header.batch_index, now_ms());
        if self.ledger.fees().at_ms(now).is_none() {
            return Ok(());
        }
        self.compare_with_own(header).await?;
        let own = self.ledger.store().batch_summary(index).await;
        let own = own.map_err(|error| PeerRefusal::Unavailable(error.to_string()))?;
        let own =
            own.ok_or_else(|| PeerRefusal::Unavailable("the batch was dropped".to_owned()))?;
        // The data of two nodes differs only in the certificate of the last block.
        let most = own.da.size as usize + set.committee.size() * CommitSignature::BYTES;
        if da.size as usize > most {
            let reason =
                format!("batch {index} has {} bytes of data, but needs at most {most}", da.size);
            return Err(PeerRefusal::Invalid(reason));
        }
        let age = Duration::from_millis(now.saturating_sub(own.created_at_ms));
        let (step, idle) = {
            let view = self.view.borrow();
            let before = view.tip.filter(|tip| tip.index + 1 >= index);
            let idle =
                before.map(|tip| view.now().saturating_sub(Duration::from_secs(tip.accepted_at)));
            (takeover_delay(self.takeover, &view), idle.unwrap_or_default())
        };
        let term = posting_term(self.ledger.store(), set, header).await;
        let term = term.map_err(|error| PeerRefusal::Unavailable(error.to_string()))?;
        // A member in jail has no turn.
        let rank = posting_rank(set, term, poster).unwrap_or(u32::MAX);
        if self.turns.lock().await.has_come((index, term), rank, step, (age, idle)) {
            return Ok(());
        }
        Err(PeerRefusal::Unavailable(format!(
            "the turn of {poster} to post batch {index} has not come; batcher.takeover_ms should be \
             equal on all validators"
        )))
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
        if self.may_have_signed(&request.header).await?
            && request.checkpoint.attempt < self.lowest_attempt(&request.header, &set).await?
        {
            return Err(records_lost(&request.header));
        }
        if !request.is_whole() {
            request.data = self.whole_data(&request).await?;
        }
        let checkpoint = request.checkpoint;
        self.check_data(request, &set).await?;
        self.signer.sign_checkpoint(&checkpoint).await.map_err(|error| match error {
            SignError::Refused { .. } => PeerRefusal::Conflict(error.to_string()),
            SignError::Guard(_) | SignError::Key(_) | SignError::Unavailable(_) => {
                PeerRefusal::Unavailable(error.to_string())
            }
        })
    }

    /// Completes a request that carries only the beginning of the data from this node's own batch.
    /// The result is not yet checked against the pointer.
    async fn whole_data(&self, request: &CheckpointRequest) -> Result<Bytes, PeerRefusal> {
        let own = self.ledger.store().batch(request.header.batch_index).await;
        let own = own.map_err(|error| PeerRefusal::Unavailable(error.to_string()))?;
        own.and_then(|own| complete(&request.data, request.da.size as usize, &own.data)).ok_or_else(
            || {
                PeerRefusal::Invalid(
                    "this node does not have the rest of the batch data".to_owned(),
                )
            },
        )
    }

    /// Checks that this node cut the same batch and can sign it.
    pub(crate) async fn compare(&self, header: &BatchHeader) -> Result<(), PeerRefusal> {
        self.set_to_sign_in(header).await?;
        let signed = self.signer.signed_checkpoints(header).await;
        let signed = signed.map_err(|error| PeerRefusal::Unavailable(error.to_string()))?;
        match signed.first().filter(|it| it.content_hash != header.content_hash()) {
            Some(other) => Err(PeerRefusal::Conflict(format!(
                "different content, {}, was already signed for this batch and parent",
                other.content_hash
            ))),
            None => Ok(()),
        }
    }

    /// Returns the validator set of a batch, if this node cut the same batch and is in that set.
    async fn set_to_sign_in(&self, header: &BatchHeader) -> Result<Arc<EpochSet>, PeerRefusal> {
        self.compare_with_own(header).await?;
        let (set, me) = (self.set(header).await?, self.signer.address());
        if set.committee.index_of(me).is_none() {
            let reason = format!("{me} is not in the validator set of epoch {}", set.epoch);
            return Err(PeerRefusal::Invalid(reason));
        }
        Ok(set)
    }

    /// Returns the lowest attempt of its own that this node may sign for a batch.
    pub(crate) async fn lowest_attempt(
        &self,
        header: &BatchHeader,
        set: &EpochSet,
    ) -> Result<u32, PeerRefusal> {
        let (committee, own) = (&set.committee, self.signer.address());
        if !self.may_have_signed(header).await? {
            return Ok(attempt::first(committee, own));
        }
        attempt::first_after_loss(committee, own).ok_or_else(|| records_lost(header))
    }

    /// A peer may hold a signature that this node's records lack, and could provoke an equivocation.
    /// The node can still post such a batch itself, because its signature then leaves it only in a
    /// certificate, under a [late attempt](attempt::first_after_loss).
    async fn check_records(&self, header: &BatchHeader) -> Result<(), PeerRefusal> {
        if self.may_have_signed(header).await? { Err(records_lost(header)) } else { Ok(()) }
    }

    async fn may_have_signed(&self, header: &BatchHeader) -> Result<bool, PeerRefusal> {
        let answer = self.signer.may_have_signed(header).await;
        answer.map_err(|error| PeerRefusal::Unavailable(error.to_string()))
    }

    /// Compares a header with this node's batch, cutting that batch first if the chain completes
    /// it.
    async fn compare_with_own(&self, theirs: &BatchHeader) -> Result<(), PeerRefusal> {
        let index = theirs.batch_index;
        let unavailable = |error: BatcherError| PeerRefusal::Unavailable(error.to_string());
        let store = self.ledger.store();
        let mut heads = store.heads();
        let deadline = Instant::now() + CATCH_UP_TIMEOUT;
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
                "batch {index} extends {} in the request and {} on this node",
                theirs.parent_batch_hash, ours.parent_batch_hash
            )
        } else if theirs.end_height != ours.end_height {
            format!(
                "batch {index} ends at height {} in the request and {} on this node: batcher.interval_ms, \
                     batcher.idle_interval_ms and batcher.max_data_bytes must be equal on all validators",
                theirs.end_height, ours.end_height
            )
        } else {
            format!("the header of batch {index} does not match this node's chain")
        }))
    }

    async fn set(&self, header: &BatchHeader) -> Result<Arc<EpochSet>, PeerRefusal> {
        match self.ledger.store().set_in(header.era, header.epoch).await {
            Ok(Some(set)) => Ok(set),
            Ok(None) => Err(PeerRefusal::Unavailable(format!(
                "the validator set of epoch {} is not stored on this node",
                header.epoch
            ))),
            Err(error) => Err(PeerRefusal::Unavailable(error.to_string())),
        }
    }

    /// Checks that the data decodes to the header. Otherwise L1 could accept a batch that nobody
    /// can read.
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
            .ok_or_else(|| {
                PeerRefusal::Unavailable("this node does not have the previous batch".to_owned())
            })?;
        let blocks = blocks_of(self.ledger.store(), &request.header)
            .await
            .map_err(|error| PeerRefusal::Unavailable(error.to_string()))?
            .ok_or_else(|| {
                PeerRefusal::Unavailable(
                    "this node does not have the blocks of the batch yet".to_owned(),
                )
            })?;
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
                    None => ande_batch_codec::verify(&claim, &previous, &set, &domain).map(drop),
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

    /// Checks that the DA layer has the data at exactly this pointer. A validator signs only data
    /// that it has read.
    async fn check_layer(&self, da: &DaPointer, data: &Bytes) -> Result<(), PeerRefusal> {
        let layer = self.layer.as_ref().ok_or_else(|| {
            PeerRefusal::Unavailable(
                "this node has no DA layer: add [celestia] to its configuration".to_owned(),
            )
        })?;
        let started = Instant::now();
        let read = async {
            loop {
                match layer.get(da).await {
                    // The poster's DA node may be a moment ahead of this node's.
                    Err(DataLayerError::Absent(_)) if started.elapsed() < CATCH_UP_TIMEOUT => {
                        tokio::time::sleep(LAYER_POLL_INTERVAL).await;
                    }
                    answer => return answer,
                }
            }
        };
        match tokio::time::timeout(LAYER_TIMEOUT, read).await {
            Ok(Ok(there)) if there == *data => Ok(()),
            Ok(Ok(_)) => Err(PeerRefusal::Invalid("the data on the DA layer differs".to_owned())),
            Ok(Err(error @ DataLayerError::Wrong(_))) => {
                Err(PeerRefusal::Invalid(error.to_string()))
            }
            Ok(Err(error)) => Err(PeerRefusal::Unavailable(error.to_string())),
            Err(_) => Err(PeerRefusal::Unavailable(format!(
                "the DA layer did not respond within {LAYER_TIMEOUT:?}"
            ))),
        }
    }
}

fn check_distance(view: &watch::Receiver<L1View>, header: &BatchHeader) -> Result<(), PeerRefusal> {
    let (index, accepted) = (header.batch_index, view.borrow().tip.map_or(0, |tip| tip.index));
    if index > accepted.saturating_add(MAX_AHEAD) {
        return Err(PeerRefusal::Unavailable(format!(
            "batch {index} is more than {MAX_AHEAD} after {accepted}, the last batch that this node saw accepted"
        )));
    }
    Ok(())
}

fn records_lost(header: &BatchHeader) -> PeerRefusal {
    PeerRefusal::Unavailable(format!(
        "it may have signed batch {} before its slashing protection was lost or restored, so it \
         signs this batch only as the poster; see docs/validators/slashing-protection.md",
        header.batch_index
    ))
}

fn log_refusal(batch: u64, from: NodeId, refusal: &PeerRefusal) {
    match refusal {
        PeerRefusal::Unavailable(reason) => {
            debug!(batch, %from, reason, "checkpoint not signed yet")
        }
        _ => warn!(batch, %from, reason = %refusal, "checkpoint rejected"),
    }
}
