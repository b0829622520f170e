//! Exports the blocks of a data directory to a chain snapshot.

use std::path::Path;

use alloy_primitives::B256;
use ande_config::{NodeConfig, genesis_hash};
use ande_membership::{chain_identity, present};
use ande_primitives::{Commit, Height};
use ande_store::ChainReader;
use ande_util::file_error::FileError;
use serde::Serialize;

use crate::{
    error::SnapshotError,
    links::Links,
    snapshot::{
        format::{SnapshotHeader, SnapshotWriter},
        new_file::NewFile,
    },
};

/// Number of bytes of blocks that are read at a time.
const PAGE_BYTES: usize = 4 << 20;

/// A summary of an exported snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Exported {
    /// Height of the last block.
    pub height: u64,
    /// Transactions in all blocks.
    pub transactions: u64,
    /// Hash of the last block's consensus header.
    pub block_hash: B256,
    /// Hash of the last block's Ethereum header, which JSON-RPC clients see.
    pub execution_hash: B256,
    /// Size of the file.
    pub bytes: u64,
}

/// Writes the blocks of a data directory to a new file, from block 1 to the block that is the
/// latest when the export begins. The node may be running.
///
/// For a chain that got its contracts while it ran, the file has only the blocks from before the
/// contracts, because L1 has the others. `on_progress` receives the last height written and the
/// last height to write.
///
/// # Errors
/// There is no chain, a block is damaged, or the file cannot be written. No file is left behind.
pub async fn export_snapshot(
    config: &NodeConfig,
    file: &Path,
    on_progress: impl FnMut(Height, Height),
) -> Result<Exported, SnapshotError> {
    let new = NewFile::begin(file)?;
    let config = &present(config.clone()).await?;
    let genesis_hash = genesis_hash(config)?;
    let identity = chain_identity(config, genesis_hash);
    let chain = ChainReader::open(&config.data_dir, identity).await?;
    let (identity, tip) = match chain.contract_start().await? {
        // After a fallback, an importer could not verify the blocks of the contract phase.
        None if config.clusters.first().is_some_and(|it| it.first > Height(1)) => {
            return Err(SnapshotError::OldBlocks);
        }
        None => (identity, chain.tip().await?),
        Some(start) => {
            let last = Height(start.first.0.saturating_sub(1));
            (identity.without_contracts(), chain.commits(last..=last, 1).await?.pop())
        }
    };
    let tip = tip.ok_or(SnapshotError::Empty)?.block;
    if chain.commits(Height(1)..=Height(1), 1).await?.is_empty() {
        return Err(SnapshotError::OldBlocks);
    }
    let header = SnapshotHeader { identity, last: tip.height(), last_hash: tip.hash() };
    let written = write(&chain, &header, tip.header.execution_hash, new, on_progress).await;
    chain.close().await;
    written
}

async fn write(
    chain: &ChainReader,
    header: &SnapshotHeader,
    execution_hash: B256,
    new: NewFile<'_>,
    mut on_progress: impl FnMut(Height, Height),
) -> Result<Exported, SnapshotError> {
    let failed = || FileError::when("write", new.part());
    let mut writer = SnapshotWriter::begin(new.create()?, header).map_err(failed())?;
    let mut links = Links::from_genesis(header.identity.genesis_hash);
    let (mut next, mut transactions) = (Height(1), 0);
    while next <= header.last {
        let page: Vec<Commit> = chain.commits(next..=header.last, PAGE_BYTES).await?;
        for commit in &page {
            links.extend(&commit.block).map_err(|_| SnapshotError::Changed)?;
            writer.commit(commit).map_err(failed())?;
            transactions += commit.block.transactions.len() as u64;
        }
        let last = page.last().ok_or(SnapshotError::Changed)?;
        next = last.block.height().next();
        on_progress(last.block.height(), header.last);
    }
    if links.hash() != header.last_hash {
        return Err(SnapshotError::Changed);
    }
    let out = writer.finish().map_err(failed())?;
    let bytes = new.finish(out)?;
    Ok(Exported {
        height: header.last.0,
        transactions,
        block_hash: header.last_hash,
        execution_hash,
        bytes,
    })
}
