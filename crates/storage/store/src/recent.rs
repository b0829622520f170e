//! The newest commits in memory: batches, peers and clients ask for them again and again.

use std::{collections::VecDeque, ops::RangeInclusive, sync::Arc};

use ande_primitives::{Commit, Height};

/// Bytes of blocks kept. Above what one batch has, so that cutting one reads nothing from disk.
const MAX_BYTES: usize = 8 << 20;
/// Maximum memory of the decoded blocks, in which each transaction also has a handle and a hash.
pub(crate) const MEMORY: usize = 2 * MAX_BYTES;
/// Commits kept, however small they are.
const MAX_COMMITS: usize = 1024;

/// Commits without a gap, the last one the tip.
#[derive(Debug, Default)]
pub(crate) struct Recent {
    commits: VecDeque<(Arc<Commit>, usize)>,
    bytes: usize,
}

impl Recent {
    /// The tip alone, if there is one.
    pub(crate) fn from_tip(tip: Option<Commit>) -> Self {
        let mut recent = Self::default();
        if let Some(tip) = tip {
            // Its size is not worth encoding it: one block more or less.
            recent.push(Arc::new(tip), 0);
        }
        recent
    }

    /// Adds the new tip, a block of so many bytes.
    pub(crate) fn push(&mut self, commit: Arc<Commit>, bytes: usize) {
        self.commits.push_back((commit, bytes));
        self.bytes += bytes;
        while self.commits.len() > 1 && (self.bytes > MAX_BYTES || self.commits.len() > MAX_COMMITS)
        {
            let dropped = self.commits.pop_front();
            self.bytes -= dropped.map_or(0, |(_, bytes)| bytes);
        }
    }

    /// Forgets the blocks up to a height, but not the tip.
    pub(crate) fn forget(&mut self, height: Height) {
        while self.commits.len() > 1 && self.first().is_some_and(|first| first <= height) {
            let dropped = self.commits.pop_front();
            self.bytes -= dropped.map_or(0, |(_, bytes)| bytes);
        }
    }

    pub(crate) fn tip(&self) -> Option<&Commit> {
        self.commits.back().map(|(commit, _)| &**commit)
    }

    pub(crate) fn get(&self, height: Height) -> Option<&Commit> {
        let first = self.first()?;
        let index = usize::try_from(height.0.checked_sub(first.0)?).ok()?;
        self.commits.get(index).map(|(commit, _)| &**commit)
    }

    /// Commits from the start of a range on, up to `max_bytes` but at least one; none when the first
    /// is not here.
    pub(crate) fn range(
        &self,
        range: &RangeInclusive<Height>,
        max_bytes: usize,
    ) -> Option<Vec<Commit>> {
        let skipped = usize::try_from(range.start().0.checked_sub(self.first()?.0)?).ok()?;
        let mut total = 0;
        let fitting = self.commits.iter().skip(skipped).enumerate().take_while(|(index, entry)| {
            total += entry.1;
            entry.0.block.height() <= *range.end() && (*index == 0 || total <= max_bytes)
        });
        let commits: Vec<Commit> = fitting.map(|(_, (commit, _))| (**commit).clone()).collect();
        (!commits.is_empty()).then_some(commits)
    }

    fn first(&self) -> Option<Height> {
        self.commits.front().map(|(commit, _)| commit.block.height())
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::{Address, B256, Bytes};
    use ande_primitives::{Block, Certificate, Epoch, Era, Header, Round, Skip};

    use super::*;

    fn commit(height: u64) -> Arc<Commit> {
        let height = Height(height);
        let header = Header {
            l2_chain_id: 1,
            era: Era(0),
            epoch: Epoch(0),
            height,
            skip: Skip(0),
            parent_hash: B256::ZERO,
            proposer: Address::ZERO,
            timestamp_ms: 0,
            forced_up_to: 0,
            forced_acc: B256::ZERO,
            execution_hash: B256::ZERO,
        };
        let block = Block { header, execution: Bytes::new(), transactions: Vec::new().into() };
        let certificate = Certificate {
            era: Era(0),
            epoch: Epoch(0),
            height,
            round: Round(0),
            block_hash: B256::ZERO,
            signatures: Vec::new(),
        };
        Arc::new(Commit { block, certificate })
    }

    fn heights(commits: Option<Vec<Commit>>) -> Option<Vec<u64>> {
        commits.map(|commits| commits.iter().map(|commit| commit.block.height().0).collect())
    }

    #[test]
    fn ranges_are_those_of_the_database_or_none() {
        let mut recent = Recent::from_tip(None);
        assert!(recent.tip().is_none() && recent.range(&(Height(0)..=Height(9)), 9).is_none());
        (5..=8).for_each(|height| recent.push(commit(height), 100));
        let range =
            |first, last, bytes| heights(recent.range(&(Height(first)..=Height(last)), bytes));
        assert_eq!(range(5, 7, 1_000), Some(vec![5, 6, 7]));
        assert_eq!(range(6, u64::MAX, 1_000), Some(vec![6, 7, 8]));
        assert_eq!(range(5, 8, 250), Some(vec![5, 6]));
        assert_eq!(range(7, 8, 0), Some(vec![7]), "at least one");
        assert_eq!(
            (range(4, 8, 1_000), range(9, 10, 1_000), range(7, 6, 1_000)),
            (None, None, None)
        );
        let at = |height| recent.get(Height(height)).map(|commit| commit.block.height().0);
        assert_eq!((at(4), at(5), at(8), at(9)), (None, Some(5), Some(8), None));
    }

    #[test]
    fn what_is_kept_is_bounded_and_ends_with_the_tip() {
        let mut recent = Recent::default();
        (1..=3_000).for_each(|height| recent.push(commit(height), 10));
        assert_eq!((recent.commits.len(), recent.bytes), (MAX_COMMITS, MAX_COMMITS * 10));
        recent.push(commit(3_001), MAX_BYTES + 1);
        assert_eq!((recent.commits.len(), recent.bytes), (1, MAX_BYTES + 1));
        assert_eq!(recent.tip().map(|tip| tip.block.height()), Some(Height(3_001)));
    }
}
