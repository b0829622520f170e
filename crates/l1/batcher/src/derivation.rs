//! L1 derivation: reads the accepted batches from L1 and the DA layer, and verifies them without
//! trusting any ANDE node.

mod posted_data;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use alloy::eips::BlockId;
use alloy_primitives::{Address, B256};
use ande_batch_codec::{BatchError, BatchTip, compact::OutlinedBatch, verify};
use ande_consensus_api::DataLayer;
use ande_contracts::AndeConsensus;
use ande_l1::{BlobSource, L1Block, L1Client, L1Error, read_set, read_tip};
use ande_primitives::{BatchHeader, Block, Certificate, Commit, Domain, Epoch, EpochSet, Era};
use ande_store::{BatchRow, BatchState, Store};

pub use self::posted_data::PostedData;
use crate::{
    BatcherError,
    accepted::{Acceptance, Accepted, AcceptedBatch},
    batch_tracker::store_cursor,
    ledger::{before_first, blocks_of, claim_of, is_escape, last_tip},
};

/// Attempts to read the data of one batch. Among thousands of reads, some request to a beacon node
/// or light node times out.
const READ_ATTEMPTS: usize = 3;
const READ_RETRY_DELAY: Duration = Duration::from_millis(500);

/// The clients and deployment parameters that derivation reads with.
#[derive(Clone, Debug)]
pub struct DerivationSource {
    /// The L1 client. Derivation accepts only what a majority of its endpoints returns.
    pub client: L1Client,
    /// The source of blobs.
    pub blobs: BlobSource,
    /// The DA layer, needed for batches whose data is not on L1.
    pub layer: Option<Arc<dyn DataLayer>>,
    /// The `AndeConsensus` contract.
    pub consensus: Address,
    /// The `AndeSequencerCoordinator` contract.
    pub coordinator: Address,
    /// Domain of all signatures.
    pub domain: Domain,
    /// Hash of the L2 genesis block.
    pub genesis_hash: B256,
}

/// A verified batch: it extends the previous batch, and a quorum has certified its header and its
/// last block. An escape batch, which the contract creates itself, has no certificates.
#[derive(Clone, Debug)]
pub struct ProvenBatch {
    /// The batch's row for the store.
    pub row: BatchRow,
    /// The blocks in the batch data.
    pub blocks: PostedBlocks,
}

/// The blocks in the data of a batch.
#[derive(Clone, Debug)]
pub enum PostedBlocks {
    /// Complete blocks, of which only the last has a signed certificate. Empty for an escape batch.
    Whole(Vec<Commit>),
    /// Block inputs only. The caller executes them, and [`L1Derivation::store_batch`] checks the
    /// resulting blocks.
    Outlined(Box<OutlinedBatch>),
}

/// Reads batches from L1 into a store, in order. Needs only L1, the genesis hash, and the DA layer
/// if batches were posted there.
///
/// Call [`next`](Self::next), store the batch's blocks, then call
/// [`store_batch`](Self::store_batch). After the last batch call [`finish`](Self::finish).
#[derive(Debug)]
pub struct L1Derivation {
    source: DerivationSource,
    store: Store,
    accepted: Accepted,
    until: L1Block,
    /// The L1 block at which validator sets of the last era are read. It moves forward when a long
    /// derivation outlasts the endpoint's state for that block.
    recent: L1Block,
    last: ande_l1::BatchTip,
    known: BTreeMap<u64, Acceptance>,
    previous: BatchTip,
    /// The era at the L1 block `until`.
    era: Era,
    set: Option<EpochSet>,
}

impl L1Derivation {
    /// Prepares to derive the batches after the last batch in `store`, up to the final L1 block
    /// `until`. `from` is an L1 block before the first batch, or 0 if none is known. From now on
    /// the clients of `source` wait out rate limits.
    ///
    /// # Errors
    /// The store or L1 cannot be read.
    pub async fn open(
        source: DerivationSource,
        store: Store,
        from: u64,
        until: L1Block,
    ) -> Result<Self, BatcherError> {
        source.client.wait_out_rate_limits();
        let client = source.client.by_majority();
        let accepted = Accepted::open(&source, &store, &until).await?;
        let last = read_tip(&client, accepted.coordinators.present(), until.hash).await?;
        let at = BlockId::hash(until.hash);
        let era = Era(client.call(source.consensus, &AndeConsensus::eraCall {}, at).await?);
        let read_before = store.last_batch().await?.and_then(|row| row.l1_block);
        let genesis = before_first(&store, source.domain.l2_chain_id(), source.genesis_hash);
        let previous = last_tip(&store, &genesis).await?;
        let known = match read_before.unwrap_or(from) {
            _ if previous.index >= last.index => BTreeMap::new(),
            from => accepted.since(previous.index + 1, from..=until.number).await?,
        };
        Ok(Self {
            source,
            store,
            accepted,
            until,
            recent: until,
            last,
            known,
            previous,
            era,
            set: None,
        })
    }

    /// Number of accepted batches.
    #[must_use]
    pub const fn batches(&self) -> u64 {
        self.last.index
    }

    /// Stores a batch as finalized. The caller must have stored its blocks.
    ///
    /// # Errors
    /// The store fails, or its blocks do not match the batch.
    pub async fn store_batch(&self, batch: ProvenBatch) -> Result<(), BatcherError> {
        if let PostedBlocks::Outlined(outlined) = batch.blocks {
            let blocks = blocks_of(&self.store, &batch.row.header).await?.unwrap_or_default();
            outlined
                .check(&claim_of(&batch.row), blocks)
                .map_err(|source| wrong(&batch.row, source))?;
        }
        let row = BatchRow { state: BatchState::Finalized, ..batch.row };
        Ok(self.store.put_batch(&row).await?)
    }

    /// Marks all derived blocks as settled and saves the cursor from which a node resumes tracking.
    ///
    /// # Errors
    /// The store fails.
    pub async fn finish(self) -> Result<(), BatcherError> {
        self.store.set_settled(self.previous.end_height, self.previous.end_height).await?;
        store_cursor(&self.store, self.until.number).await
    }

    /// Reads and verifies the next batch. Returns `None` after the last batch.
    ///
    /// # Errors
    /// L1 cannot be read, the batch or its data is missing, or verification fails.
    pub async fn next(&mut self) -> Result<Option<ProvenBatch>, BatcherError> {
        let index = self.previous.index + 1;
        if index > self.last.index {
            return Ok(None);
        }
        let unreadable = |reason: &str| BatcherError::Unreadable { index, reason: reason.into() };
        let acceptance = self
            .known
            .remove(&index)
            .ok_or_else(|| unreadable("its acceptance event was not found; a majority of l1.rpc_urls must keep the logs of the contracts"))?;
        let mut read = self.accepted.read(index, &acceptance).await?;
        for _ in 1..READ_ATTEMPTS {
            if read.missing.is_some() {
                tokio::time::sleep(READ_RETRY_DELAY).await;
                read = self.accepted.read(index, &acceptance).await?;
            }
        }
        let AcceptedBatch { row, missing } = read;
        if let Some(reason) = missing {
            return Err(unreadable(&format!("its data cannot be read: {reason}")));
        }
        let blocks = if is_escape(&row.header) {
            let header = &row.header;
            let follows = (header.parent_batch_hash, header.end_height)
                == (self.previous.hash, self.previous.end_height);
            if !follows {
                return Err(unreadable("it does not extend the previous batch"));
            }
            // An escape batch has no blocks, so the next batch extends the last block before it.
            let last_block_hash = self.previous.last_block_hash;
            self.previous = BatchTip { last_block_hash, ..BatchTip::from(header) };
            PostedBlocks::Whole(Vec::new())
        } else {
            let blocks = self.prove(&row, acceptance.block).await?;
            self.previous = BatchTip::from(&row.header);
            blocks
        };
        if index == self.last.index && self.previous.hash != self.last.hash {
            return Err(unreadable("its hash differs from the hash in the contract"));
        }
        Ok(Some(ProvenBatch { row, blocks }))
    }

    /// Verifies a batch that was accepted in L1 block `accepted`, and returns its blocks.
    async fn prove(&mut self, row: &BatchRow, accepted: u64) -> Result<PostedBlocks, BatcherError> {
        let index = row.header.batch_index;
        let unreadable = |reason: &str| BatcherError::Unreadable { index, reason: reason.into() };
        let set = self.set_of(&row.header, accepted).await?;
        let (claim, domain) = (claim_of(row), &self.source.domain);
        let certificate =
            row.qc.as_ref().ok_or_else(|| unreadable("it has no quorum certificate"))?;
        certificate
            .verify(domain.checkpoint_digest(&row.checkpoint()), &set.committee, set.quorum)
            .map_err(|source| BatcherError::Certificate { index, source })?;
        let outlined = OutlinedBatch::read(&claim, &self.previous, &set, domain);
        if let Some(outlined) = outlined.map_err(|source| wrong(row, source))? {
            return Ok(PostedBlocks::Outlined(Box::new(outlined)));
        }
        let content =
            verify(&claim, &self.previous, &set, domain).map_err(|source| wrong(row, source))?;
        let mut commits: Vec<Commit> = content.blocks.into_iter().map(without_votes).collect();
        if let Some(last) = commits.last_mut() {
            last.certificate = content.certificate;
        }
        Ok(PostedBlocks::Whole(commits))
    }

    /// Reads the validator set of a batch's era and epoch. The contract keeps only the sets of the
    /// current era. A set of an ended era is read at the L1 block that accepted the batch, which
    /// needs an archive node.
    async fn set_of(
        &mut self,
        header: &BatchHeader,
        accepted: u64,
    ) -> Result<EpochSet, BatcherError> {
        let is_wanted = |set: &EpochSet| (set.era, set.epoch) == (header.era, header.epoch);
        if let Some(set) = self.set.as_ref().filter(|set| is_wanted(set)) {
            return Ok(set.clone());
        }
        let recent =
            if header.era == self.era { self.recent_set(header.epoch).await? } else { None };
        let set = match recent.filter(is_wanted) {
            Some(set) => set,
            None => {
                let client = &self.accepted.client;
                let block = client.block(accepted.into()).await?;
                let block = block.ok_or_else(|| BatcherError::Unreadable {
                    index: header.batch_index,
                    reason: format!("L1 block {accepted} was not found"),
                })?;
                read_set(client, self.source.consensus, header.epoch, &block).await?
            }
        };
        self.set = Some(set.clone());
        Ok(set)
    }

    /// Reads an epoch's validator set at a recent L1 block. Returns `None` if the chain was halted
    /// meanwhile.
    async fn recent_set(&mut self, epoch: Epoch) -> Result<Option<EpochSet>, L1Error> {
        let (client, consensus) = (&self.accepted.client, self.source.consensus);
        let mut read = read_set(client, consensus, epoch, &self.recent).await;
        if let Err(L1Error::Rpc { .. }) = read {
            self.recent = client.latest_block().await?;
            read = read_set(client, consensus, epoch, &self.recent).await;
        }
        match read {
            Err(L1Error::Reverted(_)) => Ok(None),
            read => read.map(Some),
        }
    }
}

/// Reads one final batch, given its index and L1 block from an untrusted source, and checks it
/// against the contract.
///
/// # Errors
/// The batch was not accepted in that L1 block, or that block is not final.
pub async fn read_final_batch(
    source: &DerivationSource,
    store: &Store,
    (index, l1_block): (u64, u64),
    final_block: u64,
) -> Result<BatchRow, BatcherError> {
    let unreadable = |reason: &str| BatcherError::Unreadable { index, reason: reason.into() };
    let latest = source.client.by_majority().latest_block().await?;
    let accepted = Accepted::open(source, store, &latest).await?;
    let acceptance = accepted.since(index, l1_block..=l1_block).await?.remove(&index);
    let acceptance = acceptance.filter(|_| l1_block <= final_block).ok_or_else(|| {
        unreadable("it was not accepted in the given L1 block, or that block is not final yet")
    })?;
    if accepted.hash_of(index).await? != acceptance.content {
        return Err(unreadable("its hash differs from the hash in the contract"));
    }
    let AcceptedBatch { row, .. } = accepted.read(index, &acceptance).await?;
    Ok(BatchRow { state: BatchState::Finalized, ..row })
}

/// Stores the result of [`read_final_batch`] as the first batch of a node, so that tracking
/// continues from there.
///
/// # Errors
/// The batch does not end with a block in the store.
pub async fn begin_after(store: &Store, row: BatchRow) -> Result<(), BatcherError> {
    let last = store.commit_at(row.header.end_height).await?;
    if last.map(|commit| commit.certificate.block_hash) != Some(row.header.last_block_hash) {
        let reason = "its last block is not in this node's chain".into();
        return Err(BatcherError::Unreadable { index: row.header.batch_index, reason });
    }
    store.put_batch(&row).await?;
    // The same L1 block may contain later batches, so the cursor stays before it.
    store_cursor(store, row.l1_block.unwrap_or(0).saturating_sub(1)).await
}

fn wrong(row: &BatchRow, source: BatchError) -> BatcherError {
    BatcherError::Wrong { index: row.header.batch_index, source: Box::new(source) }
}

fn without_votes(block: Block) -> Commit {
    Commit { certificate: Certificate::without_votes(&block.header), block }
}
