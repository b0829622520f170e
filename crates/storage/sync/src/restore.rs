//! Restores or verifies a chain from L1 alone, by executing the blocks of its final batches.

use std::{path::Path, sync::Arc};

use alloy_primitives::B256;
use ande_batcher::{DerivationSource, L1Derivation, PostedBlocks};
use ande_bridge::{DepositCheck, audit_deposits};
use ande_config::{Genesis, NodeConfig, data_layer, genesis_hash};
use ande_l1::{BlobSource, L1Reader, read_beginning};
use ande_membership::{MembershipError, begin_contract_phase_offline, chain_identity, present};
use ande_primitives::Height;
use ande_sequencer::{Replay, SenderCache};
use ande_store::Store;
use serde::Serialize;

use crate::{
    draft_dir::{check_vacant, draft_of, move_aside, publish},
    error::SyncError,
    execution,
    validator_sets::store_sets,
};

/// Suffix of the incomplete data directory.
const DRAFT: &str = "restoring";

/// A summary of the chain that was derived from L1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Rebuilt {
    /// The final L1 block up to which batches were read.
    pub l1_block: u64,
    /// The number of batches.
    pub batches: u64,
    /// Bytes of the batches that this call read. A resumed call does not count earlier batches.
    pub bytes: u64,
    /// Height of the last block.
    pub height: u64,
    /// Transactions in the blocks that this call read.
    pub transactions: u64,
    /// Hash of the last block's consensus header.
    pub block_hash: B256,
    /// Hash of the last block's Ethereum header.
    pub execution_hash: B256,
    /// State root after the last block.
    pub state_root: B256,
}

/// A progress report of [`restore`] or [`rebuild`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// Batches are read and executed.
    Batches {
        /// The number of batches executed.
        done: u64,
        /// The number of final batches.
        all: u64,
        /// Height of the last block.
        height: u64,
    },
    /// The forced queue is read.
    Entries {
        /// The number of entries read.
        done: u64,
        /// The number of entries to read.
        all: u64,
    },
}

/// A summary of a restored data directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Restored {
    /// The chain that the directory contains.
    #[serde(flatten)]
    pub rebuilt: Rebuilt,
    /// The number of accepted batches that the directory lacks, because they were not final when
    /// the restore began.
    pub later_batches: u64,
}

/// Creates the data directory of a configuration from L1, like [`rebuild`], but leaves the deposit
/// audit to the node.
///
/// After an interruption the next call resumes. If the chain ran before it had contracts, the
/// directory must already have the blocks from that time.
///
/// # Errors
/// The directory is not empty, or [`rebuild`] would fail.
pub async fn restore(
    config: &NodeConfig,
    from: u64,
    on_progress: impl FnMut(Progress),
) -> Result<Restored, SyncError> {
    let data_dir = &config.data_dir;
    let draft = draft_of(data_dir, DRAFT);
    let drafted = NodeConfig { data_dir: draft.clone(), ..config.clone() };
    let config = match &config.later_contract {
        None => {
            check_vacant(data_dir)?;
            config.clone()
        }
        // An earlier call was interrupted after it had moved the imported blocks into the draft.
        Some(_) if draft.exists() => present(drafted).await?,
        Some(_) => {
            let begun = begin_contract_phase_offline(config.clone()).await?;
            // Opening the database fails if a node is using it.
            let genesis_hash = genesis_hash(&begun)?;
            Store::open(data_dir, chain_identity(&begun, genesis_hash)).await?.close().await;
            move_aside(data_dir, &draft)?;
            begun
        }
    };
    let (rebuilt, reader, store) =
        fill(&NodeConfig { data_dir: draft.clone(), ..config }, from, None, on_progress).await?;
    // The node needs the validator sets before its first vote. A halted chain has no set for the
    // next height.
    let stored = store_sets(reader, &store).await;
    store.close().await;
    let accepted = stored?.tip.map_or(0, |tip| tip.index);
    publish(&draft, data_dir)?;
    Ok(Restored { rebuilt, later_batches: accepted.saturating_sub(rebuilt.batches) })
}

/// Reads every final batch from L1, verifies it (certificates, hashes and order), executes its
/// blocks from the genesis on, and stores them in `dir`. If the chain has a bridge, then audits the
/// deposits against the forced queue.
///
/// Batches that an earlier call stored in `dir` are not read again. `from` is an L1 block before
/// the first batch. The function uses only the chain, the contracts, the endpoints, `[celestia]`
/// and the genesis of the configuration, and none of the node's own data.
///
/// # Errors
/// L1 cannot be read, or its batches do not form a valid chain.
pub async fn rebuild(
    config: &NodeConfig,
    dir: &Path,
    from: u64,
    mut on_progress: impl FnMut(Progress),
) -> Result<(Rebuilt, Option<DepositCheck>), SyncError> {
    let config = NodeConfig { data_dir: dir.to_path_buf(), ..config.clone() };
    let (rebuilt, reader, store) = fill(&config, from, None, &mut on_progress).await?;
    let on_progress = |done, all| on_progress(Progress::Entries { done, all });
    let deposits = check_deposits(&config, &reader, &store, on_progress).await;
    store.close().await;
    Ok((rebuilt, deposits?))
}

/// Audits the deposits of the stored blocks. Returns `None` for a chain without a bridge.
async fn check_deposits(
    config: &NodeConfig,
    reader: &L1Reader,
    store: &Store,
    on_progress: impl FnMut(u64, u64),
) -> Result<Option<DepositCheck>, SyncError> {
    let Some(bridge) = Genesis::read(config)?.bridge() else { return Ok(None) };
    let arrived = execution::arrived_deposits(config, store).await?;
    Ok(Some(audit_deposits(&config.l1, reader, store, bridge, arrived, on_progress).await?))
}

/// Like [`rebuild`], but stops after the batch that contains block `last` and audits no deposits.
/// Later batches are not read, so they may be invalid or unavailable. A node cannot run on the
/// resulting directory.
///
/// # Errors
/// As [`rebuild`].
pub async fn rebuild_up_to(
    config: &NodeConfig,
    from: u64,
    last: Height,
    on_progress: impl FnMut(Progress),
) -> Result<(), SyncError> {
    let (_, _, store) = fill(config, from, Some(last), on_progress).await?;
    store.close().await;
    Ok(())
}

/// Returns the sources from which the batches of a configuration are read.
///
/// # Errors
/// The blob or Celestia endpoints cannot be used.
pub(crate) fn derivation_source(
    config: &NodeConfig,
    reader: &L1Reader,
    genesis_hash: B256,
) -> Result<DerivationSource, SyncError> {
    let client = reader.client().clone();
    Ok(DerivationSource {
        blobs: BlobSource::new(client.clone(), config.beacon_urls.clone(), config.l1.timeout)?,
        layer: data_layer::open(config, data_layer::token(config)?)?,
        client,
        consensus: config.l1.consensus,
        coordinator: config.l1.coordinator,
        domain: config.domain(),
        genesis_hash,
    })
}

/// Executes the final batches into the data directory, or only those up to block `last`. Also
/// returns the L1 reader and the open store.
async fn fill(
    config: &NodeConfig,
    from: u64,
    last: Option<Height>,
    mut on_progress: impl FnMut(Progress),
) -> Result<(Rebuilt, L1Reader, Store), SyncError> {
    if !config.settles() {
        return Err(SyncError::NotSettled(config.mode.name()));
    }
    let genesis = Genesis::read(config)?;
    let genesis_hash = genesis.payload().hash();
    let reader = L1Reader::connect(config.l1.clone())?;
    reader.client().wait_out_rate_limits();
    reader.check_deployment(config.chain.l2_chain_id, genesis_hash).await?;
    let until = reader.final_block().await?;
    let source = derivation_source(config, &reader, genesis_hash)?;
    let store = Store::open(&config.data_dir, chain_identity(config, genesis_hash)).await?;
    let client = reader.client().by_majority();
    let begins = read_beginning(&client, config.l1.coordinator, until.hash.into()).await?;
    if let Some((first, _)) = begins.filter(|(first, _)| store.latest().next() < *first) {
        return Err(MembershipError::NeedsBlocks { first }.into());
    }
    let mut derivation = L1Derivation::open(source, store.clone(), from, until).await?;
    let execution =
        execution::open(genesis, None, config, &store, Arc::new(SenderCache::new())).await?;
    let mut retention = execution.retention(config, &store);
    let mut replay = Replay::of_stored(&store, &*execution.executor).await?;
    let mut rebuilt = Rebuilt { l1_block: until.number, ..Rebuilt::default() };
    while last.is_none_or(|last| replay.height() < last)
        && let Some(batch) = derivation.next().await?
    {
        if let Some(retention) = &mut retention {
            // Every block that is read here is final, so no old state must be kept for a reorg.
            retention.advance(Height(u64::MAX)).await?;
        }
        // An interrupted call may have stored only a part of this batch.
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
        derivation.store_batch(batch).await?;
        let Rebuilt { batches: done, height, .. } = rebuilt;
        on_progress(Progress::Batches { done, all: derivation.batches(), height });
    }
    rebuilt.batches = derivation.batches();
    if last.is_none() {
        derivation.finish().await?;
    }
    if let Some(last) = store.tip().await? {
        (rebuilt.height, rebuilt.block_hash) = (last.block.height().0, last.block.hash());
    }
    let head = execution.executor.head().await;
    rebuilt.execution_hash = head.hash;
    rebuilt.state_root = head.state_root;
    execution.close().await;
    Ok((rebuilt, reader, store))
}
