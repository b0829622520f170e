//! The batches of a deployment, read from the settlement chain alone and proved.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use alloy::eips::BlockId;
use alloy_primitives::{Address, B256};
use ande_batch::{BatchError, BatchTip, compact::OutlinedBatch, verify};
use ande_consensus::DataLayer;
use ande_contracts::AndeConsensus;
use ande_l1::{BlobSource, L1Block, L1Client, L1Error, read_set, read_tip};
use ande_primitives::{BatchHeader, Block, Certificate, Commit, Domain, Epoch, EpochSet, Era};
use ande_store::{BatchRow, BatchState, Store};

use crate::{
    BatcherError,
    accepted::{Acceptance, Accepted, AcceptedBatch},
    follower::store_cursor,
    ledger::{before_first, blocks_of, claim_of, is_escape, last_tip},
};

/// How often the data of a batch is asked for: among thousands, one read of a beacon or light node times out.
const READS: usize = 3;
const READ_AGAIN: Duration = Duration::from_millis(500);

/// Where a history is read.
#[derive(Clone, Debug)]
pub struct HistorySource {
    /// The settlement chain; believed by majority.
    pub client: L1Client,
    /// Where blobs are read.
    pub blobs: BlobSource,
    /// Where data is read that is not on the settlement chain.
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

/// A batch that follows the one before it, with a quorum's certificates over header and last block;
/// or an escape batch, which the contract made itself.
#[derive(Clone, Debug)]
pub struct ProvenBatch {
    /// As the store has it.
    pub row: BatchRow,
    /// What its data has.
    pub blocks: PostedBlocks,
}

/// The blocks in the data of a batch.
#[derive(Clone, Debug)]
pub enum PostedBlocks {
    /// Whole ones, of which only the last has votes; none of an escape batch.
    Whole(Vec<Commit>),
    /// Their outlines. [`History::keep`] checks the blocks that are made of them.
    Outlined(Box<OutlinedBatch>),
}

/// Reads batch after batch into a store. Needs nothing but the settlement chain, the data layer if
/// batches are there, and the genesis.
#[derive(Debug)]
pub struct History {
    source: HistorySource,
    store: Store,
    accepted: Accepted,
    until: L1Block,
    /// At which sets of the last era are read. A long history outlasts the state of a block.
    recent: L1Block,
    last: ande_l1::BatchTip,
    known: BTreeMap<u64, Acceptance>,
    previous: BatchTip,
    /// Era at the end of the history.
    era: Era,
    set: Option<EpochSet>,
}

impl History {
    /// The history after the last batch in `store`, up to a final block; `from` is a block before the
    /// first batch, or 0 when none is known.
    ///
    /// # Errors
    /// When the store or the settlement chain cannot be asked.
    pub async fn open(
        source: HistorySource,
        store: Store,
        from: u64,
        until: L1Block,
    ) -> Result<Self, BatcherError> {
        let client = source.client.by_majority();
        let accepted = Accepted::of(&source, &store, &until).await?;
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

    /// Stores a batch whose blocks are stored.
    ///
    /// # Errors
    /// When the store fails, or has other blocks.
    pub async fn keep(&self, batch: ProvenBatch) -> Result<(), BatcherError> {
        if let PostedBlocks::Outlined(outlined) = batch.blocks {
            let blocks = blocks_of(&self.store, &batch.row.header).await?.unwrap_or_default();
            outlined
                .check(&claim_of(&batch.row), blocks)
                .map_err(|source| wrong(&batch.row, source))?;
        }
        let row = BatchRow { state: BatchState::Finalized, ..batch.row };
        Ok(self.store.put_batch(&row).await?)
    }

    /// Notes in the store that all batches are there and their blocks settled, so that a node reads on from here.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn finish(self) -> Result<(), BatcherError> {
        self.store.set_settled(self.previous.end_height, self.previous.end_height).await?;
        store_cursor(&self.store, self.until.number).await
    }

    /// Reads and proves the next batch; none after the last.
    ///
    /// # Errors
    /// The settlement chain cannot be asked, a batch or its data is not there, or it is not what
    /// was accepted.
    pub async fn next(&mut self) -> Result<Option<ProvenBatch>, BatcherError> {
        let index = self.previous.index + 1;
        if index > self.last.index {
            return Ok(None);
        }
        let unreadable = |reason: &str| BatcherError::Unreadable { index, reason: reason.into() };
        let acceptance = self
            .known
            .remove(&index)
            .ok_or_else(|| unreadable("there is no event of its acceptance; most of l1.rpc_urls must keep the logs of the contracts"))?;
        let mut read = self.accepted.read(index, &acceptance).await?;
        for _ in 1..READS {
            if read.missing.is_some() {
                tokio::time::sleep(READ_AGAIN).await;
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
                return Err(unreadable("it does not follow the one before"));
            }
            // The next batch extends the last block before it.
            let last_block_hash = self.previous.last_block_hash;
            self.previous = BatchTip { last_block_hash, ..BatchTip::from(header) };
            PostedBlocks::Whole(Vec::new())
        } else {
            let blocks = self.prove(&row, acceptance.block).await?;
            self.previous = BatchTip::from(&row.header);
            blocks
        };
        if index == self.last.index && self.previous.hash != self.last.hash {
            return Err(unreadable("it is not the one that the contract has"));
        }
        Ok(Some(ProvenBatch { row, blocks }))
    }

    /// The blocks of a batch that was accepted in this settlement block.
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

    /// The set of a batch's epoch in its era. The contract has those of the present era; of an
    /// ended one it had them when it accepted the batch, which only an archive endpoint can tell.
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
                    reason: format!("there is no settlement block {accepted}"),
                })?;
                read_set(client, self.source.consensus, header.epoch, &block).await?
            }
        };
        self.set = Some(set.clone());
        Ok(set)
    }

    /// The set of an epoch as the contract has it of late; none when the chain was halted meanwhile.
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

/// A final batch of which somebody names number and settlement block; the settlement chain says whether it is there.
///
/// # Errors
/// It is not, or is not final.
pub async fn read_final_batch(
    source: &HistorySource,
    store: &Store,
    (index, l1_block): (u64, u64),
    final_block: u64,
) -> Result<BatchRow, BatcherError> {
    let unreadable = |reason: &str| BatcherError::Unreadable { index, reason: reason.into() };
    let latest = source.client.by_majority().latest_block().await?;
    let accepted = Accepted::of(source, store, &latest).await?;
    let acceptance = accepted.since(index, l1_block..=l1_block).await?.remove(&index);
    let acceptance = acceptance
        .filter(|_| l1_block <= final_block)
        .ok_or_else(|| unreadable("it was not accepted there, or that is not final yet"))?;
    if accepted.hash_of(index).await? != acceptance.content {
        return Err(unreadable("it is not the one that the contract has"));
    }
    let AcceptedBatch { row, .. } = accepted.read(index, &acceptance).await?;
    Ok(BatchRow { state: BatchState::Finalized, ..row })
}

/// Stores [such a batch](read_final_batch) for a node that has no earlier one, so that the next ones follow it.
///
/// # Errors
/// It ends with another block than the store has.
pub async fn begin_after(store: &Store, row: BatchRow) -> Result<(), BatcherError> {
    let last = store.commit_at(row.header.end_height).await?;
    if last.map(|commit| commit.certificate.block_hash) != Some(row.header.last_block_hash) {
        let reason = "it does not end with a block that is here".into();
        return Err(BatcherError::Unreadable { index: row.header.batch_index, reason });
    }
    store.put_batch(&row).await?;
    // That block may have the next batches too.
    store_cursor(store, row.l1_block.unwrap_or(0).saturating_sub(1)).await
}

fn wrong(row: &BatchRow, source: BatchError) -> BatcherError {
    BatcherError::Wrong { index: row.header.batch_index, source: Box::new(source) }
}

fn without_votes(block: Block) -> Commit {
    Commit { certificate: Certificate::without_votes(&block.header), block }
}
