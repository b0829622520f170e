//! Blocks that the votes for a later one prove.

use alloy_rlp::Encodable as _;

use crate::{Commit, CommitError, Domain, EpochSet};

/// Most blocks in one batch, and so of a run that has only votes for its last.
pub const MAX_BATCH_BLOCKS: usize = 1 << 13;
/// Most transactions in one batch; above what one block may have.
pub const MAX_BATCH_TRANSACTIONS: usize = 1 << 17;
/// Most bytes of blocks that wait for votes.
const MAX_WAITING_BYTES: usize = 32 << 20;

/// Consecutive blocks that wait for one with votes. Those votes prove all of them, because each
/// block names the hash of the one before it.
#[derive(Debug, Default)]
pub struct Lineage {
    waiting: Vec<Commit>,
    transactions: usize,
    bytes: usize,
}

impl Lineage {
    /// The last block that waits.
    #[must_use]
    pub fn last(&self) -> Option<&Commit> {
        self.waiting.last()
    }

    /// Checks that no block waits, at the end of a chain.
    ///
    /// # Errors
    /// The last one has no votes.
    pub fn finish(self) -> Result<(), CommitError> {
        match self.waiting.len() {
            0 => Ok(()),
            waiting => Err(CommitError::NoVotes(waiting - 1)),
        }
    }

    /// Takes the next block. Gives all blocks that are proved now, none while they wait.
    ///
    /// # Errors
    /// What is wrong with the block; too many blocks without votes.
    pub fn add(
        &mut self,
        commit: Commit,
        domain: &Domain,
        set: &EpochSet,
    ) -> Result<Vec<Commit>, CommitError> {
        if let Some(last) = self.last() {
            let (expected, got) = (last.certificate.block_hash, commit.block.header.parent_hash);
            if got != expected {
                return Err(CommitError::WrongParent { expected, got });
            }
        }
        if commit.certificate.has_votes() {
            commit.verify(domain, set)?;
            (self.transactions, self.bytes) = (0, 0);
            let mut proved = std::mem::take(&mut self.waiting);
            proved.push(commit);
            return Ok(proved);
        }
        commit.verify_without_votes(domain, set)?;
        self.transactions += commit.block.transactions.len();
        self.bytes += commit.block.length();
        if self.waiting.len() + 1 == MAX_BATCH_BLOCKS
            || self.transactions > MAX_BATCH_TRANSACTIONS
            || self.bytes > MAX_WAITING_BYTES
        {
            return Err(CommitError::NoVotes(self.waiting.len()));
        }
        self.waiting.push(commit);
        Ok(Vec::new())
    }
}
