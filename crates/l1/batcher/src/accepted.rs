//! Reads accepted batches back from L1.

use std::{collections::BTreeMap, ops::RangeInclusive, sync::Arc};

use alloy::{
    consensus::Transaction as _,
    eips::BlockId,
    primitives::{B256, Bytes, U256},
    rpc::types::{Filter, Log, Transaction},
    sol_types::SolEvent,
};
use ande_batch_codec::TRANSACTION_BLOBS;
use ande_consensus_api::DataLayer;
use ande_contracts::{AndeSequencerCoordinator as Coordinator, batch_header_from_sol};
use ande_l1::{
    BlobSource, Coordinators, L1Block, L1Client, LogSpan, find_staging, trace_submissions,
};
use ande_primitives::{DaKind, DaPointer};
use ande_store::{BatchRow, BatchState, Store};
use ande_util::clock::now_ms;

use crate::{
    BatcherError, DerivationSource,
    blobs::read_blobs,
    submission::{Submission, SubmittedData},
};

/// The L1 block and transaction in which a batch was accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Acceptance {
    /// Whether this is an escape batch, which anybody can create and which has no certificate and
    /// no blocks.
    pub(crate) is_escape: bool,
    pub(crate) content: B256,
    pub(crate) block: u64,
    pub(crate) transaction: B256,
    /// Index of the transaction in its block.
    position: u64,
}

/// Decodes an event into a batch number and its acceptance.
fn acceptance(log: &Log) -> Option<(u64, Acceptance)> {
    let (block, transaction) = (log.block_number?, log.transaction_hash?);
    let (index, content, is_escape) = accepted_in(log)?;
    let position = log.transaction_index.unwrap_or_default();
    Some((index, Acceptance { is_escape, content, block, transaction, position }))
}

/// Reads the coordinator's history.
#[derive(Clone, Debug)]
pub(crate) struct Accepted {
    pub(crate) client: L1Client,
    pub(crate) coordinators: Coordinators,
    pub(crate) blobs: BlobSource,
    pub(crate) layer: Option<Arc<dyn DataLayer>>,
}

/// A batch as it was accepted.
#[derive(Clone, Debug)]
pub(crate) struct AcceptedBatch {
    /// The batch, with its data if that is still available.
    pub(crate) row: BatchRow,
    /// Why the data is missing, if it is.
    pub(crate) missing: Option<String>,
}

impl Accepted {
    /// Creates a reader that uses quorum reads on the source's endpoints.
    pub(crate) async fn open(
        source: &DerivationSource,
        store: &Store,
        until: &L1Block,
    ) -> Result<Self, BatcherError> {
        let client = source.client.by_majority();
        let known = Coordinators::stored(store, source.coordinator).await?;
        let coordinators = known.at(&client, source.consensus, until).await?;
        Ok(Self { client, coordinators, blobs: source.blobs.clone(), layer: source.layer.clone() })
    }

    /// Finds the acceptances of batch `first` and later batches in a block range, as far as the
    /// endpoints keep their events. The search runs backwards, because L1 may be much older than
    /// the contracts and endpoints prune old logs.
    pub(crate) async fn since(
        &self,
        first: u64,
        blocks: RangeInclusive<u64>,
    ) -> Result<BTreeMap<u64, Acceptance>, BatcherError> {
        let (mut found, filter) = (BTreeMap::new(), self.filter());
        let (mut end, mut span) = (Some(*blocks.end()), LogSpan::down_to(*blocks.start()));
        while !found.contains_key(&first)
            && let Some(logs) = span.back_while_kept(&self.client, &filter, &mut end).await?
        {
            found.extend(logs.iter().filter_map(acceptance));
        }
        Ok(found)
    }

    fn filter(&self) -> Filter {
        Filter::new().address(self.coordinators.all()).event_signature(vec![
            Coordinator::BatchAccepted::SIGNATURE_HASH,
            Coordinator::EscapeBatch::SIGNATURE_HASH,
        ])
    }

    /// Content hash of an accepted batch, or zero if there is none.
    pub(crate) async fn hash_of(&self, index: u64) -> Result<B256, BatcherError> {
        let call = Coordinator::batchHashCall { batchIndex: index };
        for coordinator in self.coordinators.all() {
            let hash = self.client.call(coordinator, &call, BlockId::latest()).await?;
            if !hash.is_zero() {
                return Ok(hash);
            }
        }
        Ok(B256::ZERO)
    }

    /// Reads a batch from the transaction that posted it, and verifies it against the accepted
    /// content hash. The data is missing if its blobs have expired or the DA layer does not serve
    /// it. The header and certificate are still in the transaction, and the blocks can come from
    /// other nodes.
    pub(crate) async fn read(
        &self,
        index: u64,
        acceptance: &Acceptance,
    ) -> Result<AcceptedBatch, BatcherError> {
        if acceptance.is_escape {
            let row = self.read_escape(index, acceptance).await?;
            return Ok(AcceptedBatch { row, missing: None });
        }
        let unreadable = |reason: String| BatcherError::Unreadable { index, reason };
        let transaction = self
            .client
            .mined_transaction(acceptance.transaction, acceptance.block, acceptance.position)
            .await?
            .ok_or_else(|| unreadable("its L1 transaction was not found".to_owned()))?;
        let Submission { header, da, qc, skips, data } =
            self.submission(index, acceptance, &transaction).await?;
        let read = match data {
            SubmittedData::Calldata(data) => Ok(data),
            SubmittedData::Blobs(hashes) => {
                let carried = transaction.blob_versioned_hashes().unwrap_or_default();
                let staged = hashes.strip_suffix(carried);
                let staged = staged
                    .filter(|_| da == DaPointer::blobs(&hashes, da.size))
                    .ok_or_else(|| {
                        unreadable(
                            "the blobs of its L1 transaction do not match its data pointer"
                                .to_owned(),
                        )
                    })?;
                self.read_blobs(index, acceptance, (staged, carried), &da).await?
            }
            SubmittedData::Layer if da.kind == DaKind::Celestia => self.read_layer(&da).await,
            SubmittedData::Layer => {
                return Err(unreadable(
                    "its L1 transaction has no data and no pointer to a DA layer".to_owned(),
                ));
            }
        };
        let (data, missing) = match read {
            Ok(data) => (data, None),
            Err(reason) => (Bytes::new(), Some(reason)),
        };
        let now = now_ms();
        let row = BatchRow {
            header,
            da,
            attempt: qc.attempt,
            state: BatchState::Included,
            skips,
            data,
            qc: Some(qc),
            l1_tx: Some(acceptance.transaction),
            l1_block: Some(acceptance.block),
            created_at_ms: now,
            updated_at_ms: now,
            error: None,
        };
        Ok(AcceptedBatch { row, missing })
    }

    /// Recovers the arguments of the submitting call. Anybody may submit a batch through another
    /// contract. The coordinator then emits the input in an event. Without that event, the input
    /// comes from a trace.
    async fn submission(
        &self,
        index: u64,
        acceptance: &Acceptance,
        transaction: &Transaction,
    ) -> Result<Submission, BatcherError> {
        let unreadable = |reason: String| BatcherError::Unreadable { index, reason };
        let of_batch = |input: &Bytes| {
            Submission::decode(input).filter(|it| {
                it.header.content_hash() == acceptance.content && it.header.batch_index == index
            })
        };
        let coordinators = self.coordinators.all();
        if transaction.to().is_some_and(|to| coordinators.contains(&to))
            && Submission::is_called_by(transaction.input())
        {
            let submission = of_batch(transaction.input());
            return submission
                .ok_or_else(|| unreadable("its L1 transaction carries another batch".to_owned()));
        }
        let events = self.events::<Coordinator::BatchRelayed>(index, acceptance).await?;
        if let Some(submission) = events.iter().find_map(|event| of_batch(&event.input)) {
            return Ok(submission);
        }
        let traced = trace_submissions(&self.client, acceptance.transaction, &coordinators).await;
        let inputs = traced.map_err(|error| {
            unreadable(format!(
                "it was submitted through a contract; add an endpoint to l1.rpc_urls that supports debug_traceTransaction for L1 block {}: {error}",
                acceptance.block
            ))
        })?;
        let found = inputs.iter().find_map(of_batch);
        found.ok_or_else(|| unreadable("its L1 transaction does not submit it".to_owned()))
    }

    /// Events about a batch in the block that accepted it.
    async fn events<E: SolEvent>(
        &self,
        index: u64,
        acceptance: &Acceptance,
    ) -> Result<Vec<E>, BatcherError> {
        let filter = Filter::new()
            .address(self.coordinators.all())
            .event_signature(E::SIGNATURE_HASH)
            .topic1(U256::from(index))
            .from_block(acceptance.block)
            .to_block(acceptance.block);
        let logs = self.client.logs(&filter).await?;
        Ok(logs.iter().filter_map(|log| Some(E::decode_log(&log.inner).ok()?.data)).collect())
    }

    /// Reads an escape batch, which has only a header.
    async fn read_escape(
        &self,
        index: u64,
        acceptance: &Acceptance,
    ) -> Result<BatchRow, BatcherError> {
        let unreadable = |reason: &str| BatcherError::Unreadable { index, reason: reason.into() };
        let events = self.events::<Coordinator::EscapeBatch>(index, acceptance).await?;
        let event = events.first().ok_or_else(|| unreadable("its L1 event was not found"))?;
        let header =
            batch_header_from_sol(&event.header).map_err(|error| unreadable(&error.to_string()))?;
        if header.content_hash() != acceptance.content || header.batch_index != index {
            return Err(unreadable("its L1 event belongs to another batch"));
        }
        let now = now_ms();
        Ok(BatchRow {
            header,
            da: DaPointer::calldata(&[]),
            attempt: 0,
            state: BatchState::Included,
            skips: Bytes::new(),
            data: Bytes::new(),
            qc: None,
            l1_tx: Some(acceptance.transaction),
            l1_block: Some(acceptance.block),
            created_at_ms: now,
            updated_at_ms: now,
            error: None,
        })
    }

    /// Reads the data in the staged blobs and the blobs of the accepting transaction, or returns
    /// why it is unavailable.
    async fn read_blobs(
        &self,
        index: u64,
        acceptance: &Acceptance,
        (staged, carried): (&[B256], &[B256]),
        da: &DaPointer,
    ) -> Result<Result<Bytes, String>, BatcherError> {
        let unreadable = |reason: String| BatcherError::Unreadable { index, reason };
        let mut places = Vec::new();
        for group in staged.chunks(TRANSACTION_BLOBS) {
            let found = find_staging(&self.client, &self.coordinators, group, acceptance.block);
            let Some(place) = found.await? else {
                return Ok(Err("the L1 event for its staged blobs was not found".to_owned()));
            };
            places.push((place, group));
        }
        places.push(((acceptance.transaction, acceptance.block), carried));
        let mut blobs = Vec::new();
        for ((transaction, block), hashes) in places {
            match self.blobs.read(transaction, block, hashes).await {
                Ok(read) => blobs.extend_from_slice(&read),
                Err(error) => return Ok(Err(error.to_string())),
            }
        }
        let data = read_blobs(&blobs, da).map_err(|error| unreadable(error.to_string()))?;
        Ok(Ok(data.into()))
    }

    /// Reads the data from the DA layer, or returns why it is unavailable.
    async fn read_layer(&self, da: &DaPointer) -> Result<Bytes, String> {
        let Some(layer) = &self.layer else {
            return Err("it is on Celestia; add [celestia] to the configuration".to_owned());
        };
        layer.get(da).await.map_err(|error| error.to_string())
    }
}

/// Number and content of the batch that an event is about, and whether it is an escape batch.
fn accepted_in(log: &Log) -> Option<(u64, B256, bool)> {
    if let Ok(event) = Coordinator::BatchAccepted::decode_log(&log.inner) {
        return Some((event.batchIndex, event.contentHash, false));
    }
    let event = Coordinator::EscapeBatch::decode_log(&log.inner).ok()?;
    Some((event.batchIndex, event.contentHash, true))
}
