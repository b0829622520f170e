//! A state as a file: what it is of, the newest blocks, and its pieces in the order in which they are asked
//! for.

use std::{
    collections::BTreeSet,
    io::{self, BufRead, Write},
};

use alloy_rlp::{RlpDecodable, RlpEncodable};
use ande_execution::state::{StateChunk, StateWant};
use ande_primitives::{Canonical, Height};
use ande_store::ChainIdentity;

use crate::snapshot::{
    SnapshotError,
    copy::{Beginning, Blocks, FinalBatch, Missing, Pieces, Sink},
    format::read_commit,
    parts::{FormatError, Magic, PartReader, PartWriter},
    remote::MAX_PIECE_BYTES,
};

pub(super) const MAGIC: Magic = *b"ANDESTAT";

/// What a state is of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub(super) struct StateHeader {
    pub(super) identity: ChainIdentity,
    /// Heights of the blocks that come with it. The state is that after the last one.
    first: Height,
    pub(super) last: Height,
    /// Accounts, as a hint.
    accounts: u32,
    /// The last final batch and its settlement block; zeros for none.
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
        beginning: &Beginning,
    ) -> io::Result<Self> {
        let height = |commit: Option<&ande_primitives::Commit>| {
            commit.map_or(Height(0), |commit| commit.block.height())
        };
        let batch = beginning.batch.unwrap_or(FinalBatch { index: 0, l1_block: 0 });
        let header = StateHeader {
            identity,
            first: height(beginning.blocks.first()),
            last: height(beginning.blocks.last()),
            accounts: beginning.accounts,
            batch_index: batch.index,
            batch_l1_block: batch.l1_block,
        };
        let mut parts = PartWriter::begin(out, MAGIC)?;
        parts.put(&header.to_canonical())?;
        for commit in &beginning.blocks {
            parts.put(&commit.block.to_canonical())?;
            parts.put(&commit.certificate.to_canonical())?;
        }
        parts.put(&beginning.record)?;
        Ok(Self(parts))
    }

    pub(super) fn finish(self) -> io::Result<W> {
        self.0.finish()
    }
}

impl<W: Write> Sink for StateWriter<W> {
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

    pub(super) fn beginning(&mut self) -> Result<Beginning, SnapshotError> {
        let StateHeader { first, last, accounts, batch_index, batch_l1_block, .. } = self.header;
        let mut blocks = Blocks::default();
        for height in (first.0..=last.0).map(Height) {
            let commit = read_commit(&mut self.parts);
            let commit = commit.map_err(|source| SnapshotError::Damaged { height, source })?;
            blocks = blocks.with(commit)?;
        }
        let record = self.parts.bytes("the receipts", MAX_PIECE_BYTES);
        let record = record.map_err(|source| self.damaged(source))?.into();
        let batch = FinalBatch { index: batch_index, l1_block: batch_l1_block };
        Ok(Beginning {
            blocks: blocks.all,
            accounts,
            record,
            batch: (batch_index > 0).then_some(batch),
        })
    }

    /// Compares the hash at the end.
    pub(super) fn end(&mut self) -> Result<(), SnapshotError> {
        self.parts.end().map_err(|source| self.damaged(source))
    }

    const fn damaged(&self, source: FormatError) -> SnapshotError {
        SnapshotError::Damaged { height: self.header.last, source }
    }
}

impl<R: BufRead> Pieces for StateReader<R> {
    async fn get(&mut self, wants: &[StateWant]) -> Result<Vec<StateChunk>, SnapshotError> {
        let mut chunks = Vec::with_capacity(wants.len());
        for _ in wants {
            let bytes = self.parts.bytes("a piece of the state", MAX_PIECE_BYTES);
            let bytes = bytes.map_err(|source| self.damaged(source))?;
            chunks.push(StateChunk::from_bytes(&bytes)?);
        }
        Ok(chunks)
    }
}
