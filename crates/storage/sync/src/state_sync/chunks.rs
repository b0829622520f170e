//! Copies a state trie in chunks from a source (a node or a file) to a sink (a database or a file).
//!
//! The copy walks the trie from the root down. The sink verifies each chunk and returns the chunks
//! below it that are still missing.

use std::{collections::BTreeSet, sync::Arc};

use alloy_primitives::{B256, Bytes};
use ande_execution::state::{StateChunk, StateError, StateImport, StateWant};
use serde::{Deserialize, Serialize};

use crate::{error::SnapshotError, state_sync::blocks::Blocks};

/// Number of chunks that are requested together. It determines the order of the chunks in a
/// snapshot file, so it must never change.
const CHUNKS_PER_ROUND: usize = 8;

/// The state to sync, with everything that accompanies it except the chunks.
#[derive(Debug)]
pub(crate) struct SyncTarget {
    /// Consecutive blocks. The state is that after the last one.
    pub(crate) blocks: Blocks,
    /// The number of accounts in the state, as a hint.
    pub(crate) accounts: u32,
    /// Header and receipts of the last block.
    pub(crate) record: Bytes,
    /// The last final batch that ends with one of the blocks.
    pub(crate) batch: Option<FinalBatch>,
}

/// A batch, and the L1 block in which the contract accepted it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FinalBatch {
    pub(crate) index: u64,
    pub(crate) l1_block: u64,
}

/// A source of state chunks.
pub(crate) trait ChunkSource {
    /// Returns the requested chunks, in the order of `wants`.
    async fn get(&mut self, wants: &[StateWant]) -> Result<Vec<StateChunk>, SnapshotError>;
}

/// A destination of state chunks.
pub(crate) trait ChunkSink {
    /// If the sink already has this chunk, returns the chunks that are missing below it. Returns
    /// `None` if the chunk must be fetched.
    async fn resume(&mut self, want: &StateWant) -> Result<Missing, SnapshotError>;

    /// Verifies and stores a chunk. Returns the chunks that are missing below it.
    async fn put(
        &mut self,
        want: &StateWant,
        chunk: StateChunk,
    ) -> Result<BTreeSet<StateWant>, SnapshotError>;
}

pub(crate) type Missing = Option<BTreeSet<StateWant>>;

/// Copies all chunks of a state. `on_progress` receives the number of chunks that the sink has.
pub(crate) async fn copy_chunks(
    state_root: B256,
    accounts: u32,
    source: &mut impl ChunkSource,
    sink: &mut impl ChunkSink,
    mut on_progress: impl FnMut(u64),
) -> Result<(), SnapshotError> {
    let mut missing: BTreeSet<_> = StateWant::root(state_root, accounts).into_iter().collect();
    let mut count = 0;
    while !missing.is_empty() {
        let mut wants = Vec::with_capacity(CHUNKS_PER_ROUND);
        while wants.len() < CHUNKS_PER_ROUND
            && let Some(want) = missing.pop_first()
        {
            match sink.resume(&want).await? {
                Some(below) => {
                    count += 1;
                    missing.extend(below);
                }
                None => wants.push(want),
            }
        }
        let chunks = source.get(&wants).await?;
        for (want, chunk) in wants.iter().zip(chunks) {
            missing.extend(sink.put(want, chunk).await?);
            count += 1;
        }
        on_progress(count);
    }
    Ok(())
}

/// Writes chunks into the state database.
pub(crate) struct StateSink {
    pub(crate) import: Arc<StateImport>,
    /// Whether an earlier copy was interrupted.
    pub(crate) resumes: bool,
}

impl StateSink {
    async fn work<T: Send + 'static>(
        &self,
        work: impl FnOnce(&StateImport) -> Result<T, StateError> + Send + 'static,
    ) -> Result<T, SnapshotError> {
        let import = Arc::clone(&self.import);
        let done = tokio::task::spawn_blocking(move || work(&import)).await;
        Ok(done.map_err(|_| SnapshotError::Interrupted)??)
    }
}

impl ChunkSink for StateSink {
    async fn resume(&mut self, want: &StateWant) -> Result<Missing, SnapshotError> {
        if !self.resumes {
            return Ok(None);
        }
        let want = want.clone();
        self.work(move |import| import.resume(&want)).await
    }

    async fn put(
        &mut self,
        want: &StateWant,
        chunk: StateChunk,
    ) -> Result<BTreeSet<StateWant>, SnapshotError> {
        let want = want.clone();
        self.work(move |import| import.put(&want, &chunk)).await
    }
}
