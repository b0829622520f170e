//! Entry points for `ande-fuzz`.

use std::{env, io, path::PathBuf};

use ande_batch_codec::ExecutionRoots;
use ande_execution::state::{StateChunk, StateExport, StateWant};
use ande_primitives::Commit;
use ande_store::ChainIdentity;

use super::{
    format::{SnapshotHeader, SnapshotReader, SnapshotWriter},
    parts::PartReader,
    state_file::{self, StateReader, StateWriter},
};
pub use crate::imported_state::fuzzing::{convert_dump, read_state_file};
use crate::{
    error::SnapshotError,
    state_sync::{
        blocks::Blocks,
        chunks::{ChunkSource, SyncTarget, copy_chunks},
    },
};

/// Reads a snapshot file of either kind to its end, and verifies the chunks of a state. None if the
/// file is invalid.
pub async fn read_snapshot(file: &[u8]) -> Option<()> {
    let parts = PartReader::open(file).ok()?;
    if parts.magic() != state_file::MAGIC {
        let mut reader = SnapshotReader::read(parts).ok()?;
        while reader.next().ok()?.is_some() {}
        return Some(());
    }
    let mut reader = StateReader::read(parts).ok()?;
    let (identity, target) = (reader.header.identity, reader.target(&destination()).ok()?);
    write_state(io::sink(), identity, &target, &mut reader).await?;
    reader.end().ok()
}

/// A snapshot file of these blocks. None without blocks.
#[must_use]
pub fn chain_snapshot(identity: ChainIdentity, commits: &[Commit]) -> Option<Vec<u8>> {
    let last = &commits.last()?.block;
    let header = SnapshotHeader { identity, last: last.height(), last_hash: last.hash() };
    let mut writer = SnapshotWriter::begin(Vec::new(), &header).ok()?;
    commits.iter().try_for_each(|commit| writer.commit(commit)).ok()?;
    writer.finish().ok()
}

/// A snapshot file of the state after `last`. None if the state cannot be read.
pub async fn state_snapshot(
    identity: ChainIdentity,
    last: Commit,
    mut state: StateExport,
) -> Option<Vec<u8>> {
    let (accounts, record) = (state.accounts().ok()?, state.receipts().ok()?);
    let mut blocks = Blocks::beside(&destination()).ok()?;
    blocks.push(last).ok()?;
    let target = SyncTarget { blocks, accounts, record, batch: None };
    write_state(Vec::new(), identity, &target, &mut state).await
}

/// Returns a path beside which the blocks of a state can be kept. Nothing is created at it.
fn destination() -> PathBuf {
    env::temp_dir().join("ande-snapshot")
}

async fn write_state<W: io::Write>(
    out: W,
    identity: ChainIdentity,
    target: &SyncTarget,
    source: &mut impl ChunkSource,
) -> Option<W> {
    let root = ExecutionRoots::decode(&target.blocks.last().ok()?.block.execution)?.state;
    let mut writer = StateWriter::begin(out, identity, target).ok()?;
    copy_chunks(root, target.accounts, source, &mut writer, |_| ()).await.ok()?;
    writer.finish().ok()
}

impl ChunkSource for StateExport {
    async fn get(&mut self, wants: &[StateWant]) -> Result<Vec<StateChunk>, SnapshotError> {
        Ok(wants.iter().map_while(|want| self.read(want).ok()?).collect())
    }
}
