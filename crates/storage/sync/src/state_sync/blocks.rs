//! Keeps the blocks that accompany a state in a temporary file.
//!
//! Only the last block's certificate proves the others, and even an honest source can send
//! gigabytes of them. Memory therefore holds only the last block.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    ops::Range,
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
};

use ande_batch_codec::check_transactions;
use ande_primitives::{Canonical as _, Commit, CommitError, Header};
use ande_util::file_error::FileError;

use crate::{
    data_dir::resolve,
    error::{Refusal, SnapshotError},
    links::Links,
};

/// Maximum number of blocks after the first one. During an outage of L1 a chain can make the blocks of
/// three epochs, which are 864,000 at the shortest block time.
pub(crate) const MAX_BLOCKS: u64 = 1_000_000;
/// Maximum size of the file.
const MAX_FILE_BYTES: u64 = 4 << 30;

/// Consecutive blocks that form a hash chain. Their certificates are not verified.
#[derive(Debug)]
pub(crate) struct Blocks {
    /// The file has no name, so it disappears with the process.
    file: File,
    dir: PathBuf,
    /// The position of each block in the file.
    positions: Vec<Range<u64>>,
    first: Option<Header>,
    last: Option<Commit>,
    transactions: u64,
}

impl Blocks {
    /// Creates the file on the disk of `destination`, which need not exist yet. The system's
    /// temporary directory may be in memory.
    pub(crate) fn beside(destination: &Path) -> Result<Self, FileError> {
        let mut dir = Path::new(".").join(resolve(destination));
        dir.pop();
        let file = fs::create_dir_all(&dir).and_then(|()| tempfile::tempfile_in(&dir));
        let file = file.map_err(FileError::when("create a temporary file in", &dir))?;
        Ok(Self { file, dir, positions: Vec::new(), first: None, last: None, transactions: 0 })
    }

    /// Appends a block.
    ///
    /// # Errors
    /// The block is malformed or does not follow the last one, or the blocks exceed their limits.
    pub(crate) fn push(&mut self, commit: Commit) -> Result<(), SnapshotError> {
        let block = &commit.block;
        let refused = |source| SnapshotError::Refused { height: block.height(), source };
        if let Some(last) = &self.last {
            Links::after(&last.block).extend(block).map_err(refused)?;
        }
        block.check().map_err(|error| refused(CommitError::from(error).into()))?;
        check_transactions(block)
            .map_err(|error| refused(Refusal::Execution(error.to_string())))?;
        let bytes = commit.to_canonical();
        let start = self.positions.last().map_or(0, |last| last.end);
        let end = start + bytes.len() as u64;
        if end > MAX_FILE_BYTES || self.positions.len() as u64 > MAX_BLOCKS {
            return Err(SnapshotError::TooManyBlocks);
        }
        let written = self.file.write_all(&bytes);
        written.map_err(FileError::when("write a temporary file in", &self.dir))?;
        self.positions.push(start..end);
        self.transactions += block.transactions.len() as u64;
        self.first.get_or_insert_with(|| block.header.clone());
        self.last = Some(commit);
        Ok(())
    }

    /// Returns the header of the first block.
    pub(crate) fn first(&self) -> Result<&Header, SnapshotError> {
        self.first.as_ref().ok_or(SnapshotError::Empty)
    }

    /// Returns the last block.
    pub(crate) fn last(&self) -> Result<&Commit, SnapshotError> {
        self.last.as_ref().ok_or(SnapshotError::Empty)
    }

    /// Returns the number of transactions in all blocks.
    pub(crate) const fn transactions(&self) -> u64 {
        self.transactions
    }

    /// Reads the blocks one at a time, oldest first.
    pub(crate) fn read(&self) -> impl Iterator<Item = Result<Commit, FileError>> {
        self.positions.iter().map(|position| {
            let mut bytes = vec![0; (position.end - position.start) as usize];
            let read = self.file.read_exact_at(&mut bytes, position.start);
            read.and_then(|()| Commit::from_canonical(&bytes).map_err(io::Error::other))
                .map_err(FileError::when("read a temporary file in", &self.dir))
        })
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use alloy_primitives::Bytes;
    use ande_membership::test_support::chain;

    use super::*;

    /// Pushes `next` after `first`.
    fn push_after(
        first: &Commit,
        next: Commit,
        change: fn(&mut Blocks),
    ) -> Result<(), SnapshotError> {
        let dir = tempfile::tempdir().unwrap();
        let mut blocks = Blocks::beside(&dir.path().join("data")).unwrap();
        blocks.push(first.clone()).unwrap();
        change(&mut blocks);
        blocks.push(next)
    }

    #[test]
    fn earlier_blocks_leave_the_memory_and_come_back_unchanged() {
        let dir = tempfile::tempdir().unwrap();
        let mut blocks = Blocks::beside(&dir.path().join("new/data")).unwrap();
        let mut commits = chain(3);
        let execution = Bytes::copy_from_slice(&commits[0].block.execution);
        commits[0].block.execution = execution.clone();
        for commit in commits {
            blocks.push(commit).unwrap();
        }
        assert!(execution.is_unique());
        assert_eq!(blocks.read().collect::<Result<Vec<_>, _>>().unwrap(), chain(3));
        assert_eq!(blocks.transactions(), 6);
        assert_eq!(fs::read_dir(dir.path().join("new")).unwrap().count(), 0);
    }

    #[test]
    fn a_block_that_does_not_belong_to_the_chain_is_rejected_when_it_arrives() {
        let commits = chain(3);
        let refusal = |next| match push_after(&commits[0], next, |_| ()) {
            Err(SnapshotError::Refused { source, .. }) => source,
            other => panic!("{other:?}"),
        };
        assert_matches!(refusal(commits[2].clone()), Refusal::Height { .. });
        let (mut orphan, mut padded) = (commits[1].clone(), commits[1].clone());
        orphan.block.header.parent_hash.0[0] ^= 1;
        assert_matches!(refusal(orphan), Refusal::Parent { .. });
        padded.block.transactions = vec![Bytes::from(vec![1; 1_000])].into();
        assert_matches!(refusal(padded), Refusal::Execution(_));
    }

    #[test]
    fn the_number_and_the_size_of_the_blocks_are_limited() {
        let commits = chain(2);
        let push = |change| push_after(&commits[0], commits[1].clone(), change);
        let too_large = push(|it| it.positions[0].end = MAX_FILE_BYTES);
        let too_many = push(|it| it.positions.resize(MAX_BLOCKS as usize + 1, 0..0));
        assert_matches!(too_large, Err(SnapshotError::TooManyBlocks));
        assert_matches!(too_many, Err(SnapshotError::TooManyBlocks));
    }
}
