//! Copies the pieces of a state from wherever they come to wherever they go.

use std::{collections::BTreeSet, sync::Arc};

use alloy_primitives::{B256, Bytes};
use ande_execution::state::{StateChunk, StateError, StateImport, StateWant};
use ande_primitives::Commit;
use serde::{Deserialize, Serialize};

use crate::snapshot::SnapshotError;

/// Pieces that are asked for together. A file has them in this order, so the number never changes.
const TOGETHER: usize = 8;

/// Most blocks that come with a state, and most bytes of them: they are in memory before any is proved.
pub(super) const MOST_BLOCKS: u64 = 100_000;
const MOST_BYTES: usize = 4 << 30;

/// The blocks that come with a state, while they come.
#[derive(Default)]
pub(super) struct Blocks {
    pub(super) all: Vec<Commit>,
    bytes: usize,
}

impl Blocks {
    pub(super) fn with(mut self, commit: Commit) -> Result<Self, SnapshotError> {
        let held = |transaction: &Bytes| size_of::<Bytes>() + transaction.len();
        self.bytes += commit.block.transactions.iter().map(held).sum::<usize>()
            + commit.block.execution.len()
            + size_of_val(&commit.certificate.signatures[..]);
        if self.bytes > MOST_BYTES || self.all.len() as u64 > MOST_BLOCKS {
            return Err(SnapshotError::TooManyBlocks);
        }
        self.all.push(commit);
        Ok(self)
    }
}

/// What comes before the pieces.
#[derive(Clone, Debug)]
pub(super) struct Beginning {
    /// Consecutive blocks. The state is that after the last one.
    pub(super) blocks: Vec<Commit>,
    /// Accounts in the state, as a hint.
    pub(super) accounts: u32,
    /// Header and receipts of the last block.
    pub(super) record: Bytes,
    /// The last final batch that ends with one of the blocks.
    pub(super) batch: Option<FinalBatch>,
}

impl Beginning {
    /// Transactions in its blocks.
    pub(super) fn transactions(&self) -> u64 {
        self.blocks.iter().map(|commit| commit.block.transactions.len() as u64).sum()
    }
}

/// A batch, and the settlement block in which it was accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct FinalBatch {
    pub(super) index: u64,
    pub(super) l1_block: u64,
}

/// Where pieces of a state come from.
pub(super) trait Pieces {
    /// The pieces in the order in which they are asked for.
    async fn get(&mut self, wants: &[StateWant]) -> Result<Vec<StateChunk>, SnapshotError>;
}

/// Where pieces of a state go.
pub(super) trait Sink {
    /// What is missing below a piece that is there already; none when the piece has to come.
    async fn resume(&mut self, want: &StateWant) -> Result<Missing, SnapshotError>;

    /// Takes a piece. Returns what is missing below it.
    async fn put(
        &mut self,
        want: &StateWant,
        chunk: StateChunk,
    ) -> Result<BTreeSet<StateWant>, SnapshotError>;
}

pub(super) type Missing = Option<BTreeSet<StateWant>>;

/// Copies all pieces of a state. `told` hears how many there are.
pub(super) async fn copy(
    state_root: B256,
    accounts: u32,
    source: &mut impl Pieces,
    sink: &mut impl Sink,
    mut told: impl FnMut(u64),
) -> Result<(), SnapshotError> {
    let mut missing: BTreeSet<_> = StateWant::root(state_root, accounts).into_iter().collect();
    let mut count = 0;
    while !missing.is_empty() {
        let mut wants = Vec::with_capacity(TOGETHER);
        while wants.len() < TOGETHER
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
        told(count);
    }
    Ok(())
}

/// Tables that are filled.
pub(super) struct Tables {
    pub(super) import: Arc<StateImport>,
    /// Whether an earlier copy was interrupted.
    pub(super) resumes: bool,
}

impl Tables {
    async fn work<T: Send + 'static>(
        &self,
        work: impl FnOnce(&StateImport) -> Result<T, StateError> + Send + 'static,
    ) -> Result<T, SnapshotError> {
        let import = Arc::clone(&self.import);
        let done = tokio::task::spawn_blocking(move || work(&import)).await;
        Ok(done.map_err(|_| SnapshotError::Interrupted)??)
    }
}

impl Sink for Tables {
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::snapshot::sample::chain;

    #[test]
    fn blocks_that_would_not_fit_into_memory_are_refused_while_they_come() {
        let fit = |commit: &Commit, count: u64| {
            (0..count).try_fold(Blocks::default(), |blocks, _| blocks.with(commit.clone())).is_ok()
        };
        let mut commit = chain(1).remove(0);
        assert!(fit(&commit, MOST_BLOCKS) && !fit(&commit, MOST_BLOCKS + 2));
        // All copies share these bytes.
        commit.block.transactions = vec![Bytes::from(vec![0; MOST_BYTES / 1_000])].into();
        assert!(fit(&commit, 999) && !fit(&commit, 1_001));
    }
}
