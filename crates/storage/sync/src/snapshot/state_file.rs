//! The format of a state snapshot: a header, the latest blocks, and the chunks in the order in
//! which they are requested.

use std::{
    collections::BTreeSet,
    io::{self, BufRead, Write},
    path::Path,
};

use alloy_rlp::{RlpDecodable, RlpEncodable};
use ande_execution::state::{StateChunk, StateWant};
use ande_primitives::{Canonical, Height};
use ande_store::ChainIdentity;

use crate::{
    error::{FormatError, SnapshotError},
    snapshot::{
        format::read_commit,
        parts::{Magic, PartReader, PartWriter},
    },
    state_sync::{
        blocks::Blocks,
        chunks::{ChunkSink, ChunkSource, FinalBatch, Missing, SyncTarget},
        remote::{MAX_CHUNK_BYTES, MAX_RECEIPTS_BYTES},
    },
};

pub(super) const MAGIC: Magic = *b"ANDESTAT";

/// Identifies the chain and the block of a state snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub(super) struct StateHeader {
    pub(super) identity: ChainIdentity,
    /// The height of the first block in the file. The state is that after the block `last`.
    first: Height,
    pub(super) last: Height,
    /// The number of accounts, as a hint.
    accounts: u32,
    /// The last final batch and its L1 block. Both are zero if there is no such batch.
    batch_index: u64,
    batch_l1_block: u64,
}

impl Canonical for StateHeader {
    const VERSION: u8 = 1;
    const MAX_BYTES: usize = 256;
}

/// Writes the file.
pub(super) struct StateWriter<W: Write>(PartWriter<W>);

impl<W: Write> StateWriter<W> {
    pub(super) fn begin(
        out: W,
        identity: ChainIdentity,
        target: &SyncTarget,
    ) -> Result<Self, SnapshotError> {
        let batch = target.batch.unwrap_or(FinalBatch { index: 0, l1_block: 0 });
        let header = StateHeader {
            identity,
            first: target.blocks.first()?.height,
            last: target.blocks.last()?.block.height(),
            accounts: target.accounts,
            batch_index: batch.index,
            batch_l1_block: batch.l1_block,
        };
        let mut parts = PartWriter::begin(out, MAGIC).map_err(SnapshotError::Write)?;
        let mut put = |bytes: &[u8]| parts.put(bytes).map_err(SnapshotError::Write);
        put(&header.to_canonical())?;
        for commit in target.blocks.read() {
            let commit = commit?;
            put(&commit.block.to_canonical())?;
            put(&commit.certificate.to_canonical())?;
        }
        put(&target.record)?;
        Ok(Self(parts))
    }

    pub(super) fn finish(self) -> io::Result<W> {
        self.0.finish()
    }
}

impl<W: Write> ChunkSink for StateWriter<W> {
    async fn resume(&mut self, _: &StateWant) -> Result<Missing, SnapshotError> {
        Ok(None)
    }

    async fn put(
        &mut self,
        want: &StateWant,
        chunk: StateChunk,
    ) -> Result<BTreeSet<StateWant>, SnapshotError> {
        let below = want.below(&chunk)?;
        self.0.put(&chunk.to_bytes()).map_err(SnapshotError::Write)?;
        Ok(below)
    }
}

/// Reads the file.
pub(super) struct StateReader<R: BufRead> {
    parts: PartReader<R>,
    pub(super) header: StateHeader,
}

impl<R: BufRead> StateReader<R> {
    pub(super) fn read(mut parts: PartReader<R>) -> Result<Self, FormatError> {
        let header = parts.next("the header")?;
        Ok(Self { parts, header })
    }

    /// Reads everything except the chunks. The blocks go to the disk of `destination`.
    pub(super) fn target(&mut self, destination: &Path) -> Result<SyncTarget, SnapshotError> {
        let StateHeader { first, last, accounts, batch_index, batch_l1_block, .. } = self.header;
        let mut blocks = Blocks::beside(destination)?;
        for height in (first.0..=last.0).map(Height) {
            let commit = read_commit(&mut self.parts);
            let commit = commit.map_err(|source| SnapshotError::Damaged { height, source })?;
            blocks.push(commit)?;
        }
        let record = self.parts.bytes("the receipts", MAX_RECEIPTS_BYTES);
        let record = record.map_err(|source| self.damaged(source))?.into();
        let batch = FinalBatch { index: batch_index, l1_block: batch_l1_block };
        Ok(SyncTarget { blocks, accounts, record, batch: (batch_index > 0).then_some(batch) })
    }

    /// Verifies the checksum at the end of the file.
    pub(super) fn end(&mut self) -> Result<(), SnapshotError> {
        self.parts.end().map_err(|source| self.damaged(source))
    }

    const fn damaged(&self, source: FormatError) -> SnapshotError {
        SnapshotError::Damaged { height: self.header.last, source }
    }
}

impl<R: BufRead> ChunkSource for StateReader<R> {
    async fn get(&mut self, wants: &[StateWant]) -> Result<Vec<StateChunk>, SnapshotError> {
        let mut chunks = Vec::with_capacity(wants.len());
        for _ in wants {
            let bytes = self.parts.bytes("a state chunk", MAX_CHUNK_BYTES);
            let bytes = bytes.map_err(|source| self.damaged(source))?;
            chunks.push(StateChunk::from_bytes(&bytes)?);
        }
        Ok(chunks)
    }
}
