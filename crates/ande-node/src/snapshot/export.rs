//! From a data directory into a file.

use std::path::Path;

use alloy_primitives::B256;
use ande_primitives::{Commit, Height};
use ande_store::ChainReader;
use serde::Serialize;

use crate::{
    config::NodeConfig,
    data_dir::identity,
    execution::Genesis,
    file_error::FileError,
    phases::present,
    snapshot::{
        SnapshotError,
        format::{SnapshotHeader, SnapshotWriter},
        links::Links,
        new_file::NewFile,
    },
};

/// Bytes of blocks read at once.
const PAGE_BYTES: usize = 4 << 20;

/// What was written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Exported {
    /// Height of the last block.
    pub height: u64,
    /// Transactions in all blocks.
    pub transactions: u64,
    /// Hash of the last block's consensus header.
    pub block_hash: B256,
    /// Size of the file.
    pub bytes: u64,
}

/// Writes the chain in the data directory of a configuration into a new file: what is committed at
/// the beginning, from block 1 on. Of a chain that got its contracts while it ran these are the blocks before
/// them; the others are on the settlement chain. The node may run. `told` hears of every page: its last height,
/// and the last of all.
///
/// # Errors
/// There is no chain, a block of it is damaged, or the file cannot be written. Then there is no file.
pub async fn export_snapshot(
    config: &NodeConfig,
    file: &Path,
    told: impl FnMut(Height, Height),
) -> Result<Exported, SnapshotError> {
    let new = NewFile::begin(file)?;
    let config = &present(config.clone()).await?;
    let genesis_hash = Genesis::read(config)?.payload().hash();
    let identity = identity(config, genesis_hash);
    let chain = ChainReader::open(&config.data_dir, identity).await?;
    let (identity, tip) = match chain.contract_start().await? {
        // Nobody could prove those of a contract.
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
    let written = write(&chain, &header, new, told).await;
    chain.close().await;
    written
}

async fn write(
    chain: &ChainReader,
    header: &SnapshotHeader,
    new: NewFile<'_>,
    mut told: impl FnMut(Height, Height),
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
        told(last.block.height(), header.last);
    }
    if links.hash() != header.last_hash {
        return Err(SnapshotError::Changed);
    }
    let out = writer.finish().map_err(failed())?;
    let bytes = new.finish(out)?;
    Ok(Exported { height: header.last.0, transactions, block_hash: header.last_hash, bytes })
}
