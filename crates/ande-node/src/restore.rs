//! Makes the chain again from the settlement chain alone.

use std::{path::Path, sync::Arc};

use alloy_primitives::B256;
use ande_batcher::{History, HistorySource, PostedBlocks};
use ande_l1::{BlobSource, L1Reader, read_beginning};
use ande_primitives::Height;
use ande_sequencer::{Replay, SenderCache};
use ande_store::Store;
use serde::Serialize;

use crate::{
    config::NodeConfig,
    contract_start::begin_unguarded,
    data_dir::identity,
    data_layer,
    deposits::{DepositCheck, check_deposits},
    draft_dir::{check_vacant, draft_of, publish},
    error::NodeError,
    execution::{self, Genesis},
    phases::present,
    settled_sets::store_sets,
};

/// Suffix of a data directory that is not complete.
const DRAFT: &str = "restoring";

/// What the settlement chain alone gives.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Rebuilt {
    /// Final settlement block up to which it was read.
    pub l1_block: u64,
    /// Batches.
    pub batches: u64,
    /// Bytes of the batches that this call read: after an interruption it goes on.
    pub bytes: u64,
    /// Height of the last block.
    pub height: u64,
    /// Transactions in the blocks that this call read.
    pub transactions: u64,
    /// Hash of the last block's consensus header.
    pub block_hash: B256,
    /// Hash of the last block's Ethereum header.
    pub execution_hash: B256,
    /// State root after it.
    pub state_root: B256,
}

/// How far the work is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// Batches are read and executed.
    Batches {
        /// So many are.
        done: u64,
        /// Of so many.
        all: u64,
        /// Height of the last block.
        height: u64,
    },
    /// The forced queue is read.
    Entries {
        /// So many are.
        done: u64,
        /// Of so many.
        all: u64,
    },
}

/// What a data directory was made of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Restored {
    /// What it has.
    #[serde(flatten)]
    pub rebuilt: Rebuilt,
    /// Accepted batches that it lacks, because they were not final when the reading began.
    pub later_batches: u64,
}

/// Makes the data directory of a configuration as [`rebuild`] does, and leaves the deposits to the node. After an interruption the next
/// call goes on where this one was. Of a chain that ran before it had contracts, the blocks before them must be
/// there.
///
/// # Errors
/// The directory is not empty; as [`rebuild`].
pub async fn restore(
    config: &NodeConfig,
    from: u64,
    told: impl FnMut(Progress),
) -> Result<Restored, NodeError> {
    let data_dir = &config.data_dir;
    let draft = draft_of(data_dir, DRAFT);
    let drafted = NodeConfig { data_dir: draft.clone(), ..config.clone() };
    let config = match &config.later_contract {
        None => {
            check_vacant(data_dir)?;
            config.clone()
        }
        // Interrupted after the blocks were taken.
        Some(_) if draft.exists() => present(drafted).await?,
        Some(_) => {
            let begun = begin_unguarded(config.clone()).await?;
            // Nobody may use it.
            let genesis_hash = Genesis::read(&begun)?.payload().hash();
            Store::open(data_dir, identity(&begun, genesis_hash)).await?.close().await;
            publish(data_dir, &draft)?;
            begun
        }
    };
    let (rebuilt, reader, store) =
        fill(&NodeConfig { data_dir: draft.clone(), ..config }, from, told).await?;
    // The node needs them before its first vote. A halted chain has none for the next height.
    let stored = store_sets(reader, &store).await;
    store.close().await;
    let accepted = stored?.tip.map_or(0, |tip| tip.index);
    publish(&draft, data_dir)?;
    Ok(Restored { rebuilt, later_batches: accepted.saturating_sub(rebuilt.batches) })
}

/// Reads every batch that is final on the settlement chain, proves it (certificates, hashes, that
/// each follows the one before), executes its blocks from the genesis on, and stores them in `dir`.
/// What an earlier call stored there is not read again. Of the configuration it uses chain,
/// contracts, endpoints, `[celestia]` and genesis; nothing of the node itself. `from` is a settlement
/// block before the first batch. Then it holds the deposits, if the chain has a bridge, against the forced queue.
///
/// # Errors
/// The settlement chain cannot be read, or what is there does not give a chain.
pub async fn rebuild(
    config: &NodeConfig,
    dir: &Path,
    from: u64,
    mut told: impl FnMut(Progress),
) -> Result<(Rebuilt, Option<DepositCheck>), NodeError> {
    let config = NodeConfig { data_dir: dir.to_path_buf(), ..config.clone() };
    let (rebuilt, reader, store) = fill(&config, from, &mut told).await?;
    let told = |done, all| told(Progress::Entries { done, all });
    let deposits = check_deposits(&config, &reader, &store, told).await;
    store.close().await;
    Ok((rebuilt, deposits?))
}

/// Where the batches of a configuration are read.
///
/// # Errors
/// The endpoints of blobs or of Celestia cannot be used.
pub(crate) fn history_source(
    config: &NodeConfig,
    reader: &L1Reader,
    genesis_hash: B256,
) -> Result<HistorySource, NodeError> {
    let client = reader.client().clone();
    Ok(HistorySource {
        blobs: BlobSource::new(client.clone(), config.beacon_urls.clone(), config.l1.timeout)?,
        layer: data_layer::open(config, data_layer::token(config)?)?,
        client,
        consensus: config.l1.consensus,
        coordinator: config.l1.coordinator,
        domain: config.domain(),
        genesis_hash,
    })
}

/// Fills the data directory; returns what it read from and the store, which is open.
async fn fill(
    config: &NodeConfig,
    from: u64,
    mut told: impl FnMut(Progress),
) -> Result<(Rebuilt, L1Reader, Store), NodeError> {
    if !config.settles() {
        return Err(NodeError::NotSettled(config.mode.name()));
    }
    let genesis = Genesis::read(config)?;
    let genesis_hash = genesis.payload().hash();
    let reader = L1Reader::connect(config.l1.clone())?;
    reader.check_deployment(config.chain.l2_chain_id, genesis_hash).await?;
    let until = reader.final_block().await?;
    let source = history_source(config, &reader, genesis_hash)?;
    let store = Store::open(&config.data_dir, identity(config, genesis_hash)).await?;
    let client = reader.client().by_majority();
    let begins = read_beginning(&client, config.l1.coordinator, until.hash.into()).await?;
    if let Some((first, _)) = begins.filter(|(first, _)| store.latest().next() < *first) {
        return Err(NodeError::NeedsBlocks { first });
    }
    let mut history = History::open(source, store.clone(), from, until).await?;
    let execution =
        execution::open(genesis, None, config, &store, Arc::new(SenderCache::new())).await?;
    // All that is read here is final.
    execution.keep_from(Height(u64::MAX));
    let mut replay = Replay::of_stored(&store, &*execution.executor).await?;
    let mut rebuilt = Rebuilt { l1_block: until.number, ..Rebuilt::default() };
    while let Some(batch) = history.next().await? {
        // An interruption leaves a part of a batch.
        let stored = replay.height();
        match &batch.blocks {
            PostedBlocks::Whole(commits) => {
                for commit in commits {
                    if commit.block.height() > stored {
                        replay.append(&store, commit).await?;
                    }
                    rebuilt.transactions += commit.block.transactions.len() as u64;
                }
            }
            PostedBlocks::Outlined(outlined) => {
                for outline in &outlined.outlines {
                    if outline.header.height > stored {
                        replay.append_outline(&store, outline, &outlined.certificate).await?;
                    }
                    rebuilt.transactions += outline.transactions.len() as u64;
                }
            }
        }
        rebuilt.batches = batch.row.header.batch_index;
        rebuilt.bytes += batch.row.data.len() as u64;
        rebuilt.height = replay.height().0;
        history.keep(batch).await?;
        let Rebuilt { batches: done, height, .. } = rebuilt;
        told(Progress::Batches { done, all: history.batches(), height });
    }
    rebuilt.batches = history.batches();
    history.finish().await?;
    if let Some(last) = store.tip().await? {
        (rebuilt.height, rebuilt.block_hash) = (last.block.height().0, last.block.hash());
    }
    let head = execution.executor.head().await;
    rebuilt.execution_hash = head.hash;
    rebuilt.state_root = head.state_root;
    execution.close().await;
    Ok((rebuilt, reader, store))
}
