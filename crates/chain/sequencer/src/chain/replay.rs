//! Executes certified blocks one after the other.

use ande_batch_codec::Outline;
use ande_execution::{Executor, Payload, PayloadStatus};
use ande_primitives::{Block, Certificate, Commit, Header, Height};
use ande_store::Store;
use ande_util::failpoint::failpoint;

use super::tip::Tip;
use crate::SequencerError;

/// Brings an executor forward by certified blocks and compares every result with the block.
#[derive(Debug)]
pub struct Replay<'a, E: Executor + ?Sized> {
    executor: &'a E,
    tip: Tip,
}

impl<'a, E: Executor + ?Sized> Replay<'a, E> {
    /// From block 0 on, for an executor that has nothing but it.
    #[must_use]
    pub fn from_genesis(executor: &'a E) -> Self {
        Self { executor, tip: Tip::genesis(&executor.genesis()) }
    }

    pub(crate) const fn after(executor: &'a E, tip: Tip) -> Self {
        Self { executor, tip }
    }

    /// Height of the last block.
    #[must_use]
    pub const fn height(&self) -> Height {
        self.tip.parent.height
    }

    /// Executes the next block, stores it, and makes it the head: a crash in between hurts nothing.
    ///
    /// # Errors
    /// [`SequencerError::Inconsistent`] when its results are others than its header says; the block
    /// is not stored then.
    pub async fn append(&mut self, store: &Store, commit: &Commit) -> Result<(), SequencerError> {
        self.execute(&commit.block).await?;
        store.commit(commit).await?;
        self.apply(&commit.block.header).await
    }

    /// As [`append`](Self::append), with the block that an outline gives. `last` certifies that or a later one:
    /// only there does it show whether the blocks are the right ones.
    ///
    /// # Errors
    /// It cannot be executed, or gives another block than the certified one.
    pub async fn append_outline(
        &mut self,
        store: &Store,
        outline: &Outline,
        last: &Certificate,
    ) -> Result<(), SequencerError> {
        let attributes = self.tip.attributes(outline.header.timestamp_ms, outline.fee_recipient);
        let Outline { outcomes, transactions, .. } = outline;
        let payload =
            self.executor.complete(attributes, outcomes.clone(), transactions.clone()).await?;
        let block = outline.complete(self.tip.parent.hash, payload.header);
        let certificate = if block.height() < last.height {
            Certificate::without_votes(&block.header)
        } else if block.hash() == last.block_hash {
            last.clone()
        } else {
            return Err(SequencerError::Inconsistent(format!(
                "the blocks up to {} do not execute to what was certified: compare the fork times \
                 in the genesis file with the validators' fork times, remove the unfinished \
                 directory and start again",
                last.height
            )));
        };
        self.append(store, &Commit { block, certificate }).await
    }

    /// Executes the next block, which is stored already, and makes it the head.
    pub(super) async fn block(&mut self, block: &Block) -> Result<(), SequencerError> {
        self.execute(block).await?;
        failpoint("replay-after-execute").await;
        self.apply(&block.header).await
    }

    async fn execute(&self, block: &Block) -> Result<(), SequencerError> {
        let header = &block.header;
        let payload = Payload::of_block(block);
        let attributes = self.tip.attributes_of(header, &payload);
        let status = self.executor.adopt(&attributes, &payload).await?;
        if status != PayloadStatus::Valid {
            return Err(SequencerError::Inconsistent(format!(
                "block {} does not execute to what was certified: {status:?}",
                header.height
            )));
        }
        Ok(())
    }

    async fn apply(&mut self, header: &Header) -> Result<(), SequencerError> {
        self.executor.commit(header.execution_hash).await?;
        failpoint("replay-after-commit").await;
        self.tip = Tip::from_header(header);
        Ok(())
    }
}
