//! Fills a data directory from the state after a certified block: verifies the accompanying blocks,
//! stores them, and copies the state.

use std::{path::Path, sync::Arc};

use alloy::{consensus::Header, eips::BlockId, primitives::B256};
use ande_batcher::{begin_after, read_final_batch};
use ande_bridge::Deposits;
use ande_config::{Genesis, NodeConfig};
use ande_execution::{
    EvmGenesis, ImportError, Payload, finish_import,
    state::{BLOCK_HASHES, StateImport, StateOptions},
};
use ande_l1::{L1Reader, read_beginning};
use ande_primitives::{Certificate, Commit, Domain, Height};
use ande_store::{BatchRow, ChainIdentity, ForcedStart, Store, StoreError};
use ande_util::file_error::FileError;
use serde::Serialize;

use crate::{
    data_dir::{STATE_DIR, remove_dir},
    error::{Refusal, SnapshotError, SyncError},
    execution::arrived_deposits,
    restore::derivation_source,
    state_sync::{
        blocks::Blocks,
        chunks::{ChunkSource, FinalBatch, StateSink, SyncTarget, copy_chunks},
    },
    validator_sets::{learn_sets, members},
};

/// A summary of an imported snapshot or a finished state sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Imported {
    /// Height of the last block.
    pub height: u64,
    /// Transactions in all blocks.
    pub transactions: u64,
    /// Hash of the last block's consensus header.
    pub block_hash: B256,
    /// Hash of the last block's Ethereum header.
    pub execution_hash: B256,
    /// State root after the last block.
    pub state_root: B256,
    /// The number of further blocks in the file that were skipped because a new era has reorged
    /// them out.
    pub void_blocks: u64,
}

/// Removes the draft of an interrupted import or sync, unless another process is still using it.
pub(crate) async fn discard(draft: &Path, identity: ChainIdentity) -> Result<(), SnapshotError> {
    if !draft.exists() {
        return Ok(());
    }
    match Store::open(draft, identity).await {
        Ok(store) => store.close().await,
        Err(error @ StoreError::InUse { .. }) => return Err(error.into()),
        // The interruption left the database incomplete.
        Err(_) => {}
    }
    Ok(remove_dir(draft).map_err(FileError::when("remove", draft))?)
}

/// Returns the EVM genesis, or an error if this configuration cannot use state sync.
pub(crate) fn syncable_genesis(
    config: &NodeConfig,
    genesis: Genesis,
) -> Result<(EvmGenesis, StateOptions), SnapshotError> {
    match genesis {
        Genesis::Evm(..) if config.execution_client.is_some() => Err(SnapshotError::Client),
        Genesis::Evm(genesis, options) => Ok((*genesis, options)),
        Genesis::None(_) => Err(SnapshotError::NoState),
    }
}

pub(crate) fn header_of(commit: &Commit) -> Result<Header, SnapshotError> {
    let header = Payload::of_block(&commit.block).decode_header();
    header.map_err(|error| refused(commit, Refusal::Execution(error.to_string())))
}

fn refused(commit: &Commit, source: Refusal) -> SnapshotError {
    SnapshotError::Refused { height: commit.block.height(), source }
}

/// Verifies and stores the blocks of `target`, and then copies the state after its last block from
/// `source`.
pub(crate) async fn install(
    config: &NodeConfig,
    (genesis, options): &(EvmGenesis, StateOptions),
    identity: ChainIdentity,
    target: SyncTarget,
    source: &mut impl ChunkSource,
    resumes: bool,
    on_progress: impl FnMut(u64),
) -> Result<Imported, SnapshotError> {
    let store = Store::open(&config.data_dir, identity).await?;
    let made = async {
        let (first, last) = (target.blocks.first()?, target.blocks.last()?);
        // A node that has all blocks may replay them in a new era, which needs the whole forced
        // queue.
        let is_late = first.height > Height(1);
        if is_late && !resumes {
            let position = last.block.header.forced();
            store.put_forced_start(&ForcedStart { position, ..ForcedStart::default() }).await?;
        }
        let settlement = learn_sets(config, &store, is_late.then_some(first)).await?;
        let batch = match &settlement {
            Some(it) => final_batch(config, &it.reader, &store, target.batch, is_late).await?,
            None => None,
        };
        let settled = batch.as_ref().map(|row| row.header.last_block_hash);
        prove(&target.blocks, settled, &store).await?;
        let state_root = header_of(last)?.state_root;
        let headers = store_blocks(&target.blocks, &store).await?;
        if let Some(members) = members(config, &store).await? {
            for commit in target.blocks.read() {
                members.read(&commit?.block).await?;
            }
        }
        if let Some(batch) = batch {
            begin_after(&store, batch).await.map_err(SyncError::from)?;
        }
        let import = StateImport::open(&config.data_dir.join(STATE_DIR), options)?;
        let import = Arc::new(import);
        let mut sink = StateSink { import, resumes };
        copy_chunks(state_root, target.accounts, source, &mut sink, on_progress).await?;
        let has_bridge = genesis.bridge().is_some();
        let (record, genesis) = (target.record.clone(), genesis.clone());
        let import = Arc::into_inner(sink.import).ok_or(SnapshotError::Interrupted)?;
        let transactions = last.block.transactions.clone();
        let finish = move || finish_import(&genesis, import, &headers, &transactions, record);
        let finished = tokio::task::spawn_blocking(finish).await;
        finished.map_err(|_| SnapshotError::Interrupted)?.map_err(|error| match error {
            ImportError::Wrong(reason) => SnapshotError::Copied(reason),
            ImportError::State(error) => error.into(),
        })?;
        if is_late && has_bridge {
            note_deposits(config, &store).await?;
        }
        Ok(Imported {
            height: last.block.height().0,
            transactions: target.blocks.transactions(),
            block_hash: last.block.hash(),
            execution_hash: last.block.header.execution_hash,
            state_root,
            void_blocks: 0,
        })
    };
    let made = made.await;
    store.close().await;
    made
}

/// Reads from L1 the batch that later batches will follow. Returns `None` if there is no batch yet.
async fn final_batch(
    config: &NodeConfig,
    reader: &L1Reader,
    store: &Store,
    named: Option<FinalBatch>,
    is_late: bool,
) -> Result<Option<BatchRow>, SnapshotError> {
    let Some(FinalBatch { index, l1_block }) = named else {
        // The next batch then begins with block 1, unless the chain got its contracts later.
        let client = reader.client().by_majority();
        let begins = read_beginning(&client, config.l1.coordinator, BlockId::latest());
        if is_late || begins.await.map_err(SyncError::from)?.is_some() {
            return Err(SnapshotError::TooFewBlocks);
        }
        return Ok(None);
    };
    let source = derivation_source(config, reader, store.identity().genesis_hash)?;
    let until = reader.final_block().await.map_err(SyncError::from)?;
    let row = read_final_batch(&source, store, (index, l1_block), until.number).await;
    Ok(Some(row.map_err(SyncError::from)?))
}

/// Records the deposits that the synced state contains. The node audits only later deposits.
async fn note_deposits(config: &NodeConfig, store: &Store) -> Result<(), SyncError> {
    let Deposits { count, hash } = arrived_deposits(config, store).await?;
    let start = ForcedStart { deposits: count, arrived_hash: hash, ..store.forced_start().await? };
    Ok(store.put_forced_start(&start).await?)
}

fn domain(store: &Store) -> Domain {
    let identity = store.identity();
    Domain::new(identity.l1_chain_id, identity.consensus, identity.l2_chain_id)
}

/// Verifies that a quorum signed the last block, or that it is the `settled` block. The hash chain
/// then proves the other blocks.
async fn prove(blocks: &Blocks, settled: Option<B256>, store: &Store) -> Result<(), SnapshotError> {
    let (first, last) = (blocks.first()?.height, blocks.last()?);
    let height = last.block.height();
    // After a halt the nodes stay at the settled block, whose validator set the contract no longer
    // has.
    if settled != Some(last.block.hash()) {
        let set = store.set_at(height).await?.ok_or(SnapshotError::NoSet(height))?;
        last.verify(&domain(store), &set).map_err(|error| refused(last, error.into()))?;
    }
    if first > Height(1) && height.0.saturating_sub(first.0) < BLOCK_HASHES {
        return Err(SnapshotError::TooFewBlocks);
    }
    Ok(())
}

/// Stores proven blocks and returns their Ethereum headers. Drops the certificates that cannot be
/// verified, for example because their validator set is no longer known.
async fn store_blocks(blocks: &Blocks, store: &Store) -> Result<Vec<Header>, SnapshotError> {
    let (domain, mut headers) = (domain(store), Vec::new());
    for commit in blocks.read() {
        let mut commit = commit?;
        headers.push(header_of(&commit)?);
        let set = store.set_at(commit.block.height()).await?;
        if set.is_none_or(|set| commit.verify(&domain, &set).is_err()) {
            commit.certificate = Certificate::without_votes(&commit.block.header);
        }
        // Skip the blocks that an interrupted call has stored.
        match store.latest() {
            Height(0) => store.commit_first(&commit).await?,
            latest if commit.block.height() > latest => store.commit(&commit).await?,
            _ => {}
        }
    }
    Ok(headers)
}
