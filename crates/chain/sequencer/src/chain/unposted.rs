//! How much of the chain the settlement chain has not accepted, and how much room that leaves.

use std::collections::VecDeque;

use alloy_rlp::Encodable as _;
use ande_consensus_api::BatchRoom;
use ande_primitives::Height;
use ande_store::{Store, StoreError};

/// Bytes of blocks read at once.
const PAGE_BYTES: usize = 4 << 20;
/// A block aims below the end of its batch by this part of the batch: what is beyond goes into the next one, whole.
const MARGIN: usize = 256;

/// Sizes of the blocks after the last accepted batch.
#[derive(Debug, Default)]
pub(crate) struct Unposted {
    blocks: VecDeque<(Height, usize)>,
    bytes: usize,
    /// Parent of the last block that was to fill a batch.
    filled_on: Option<Height>,
    /// The limit that was found passed, until half of it is free again.
    passed: Option<usize>,
}

impl Unposted {
    /// The stored blocks that are in no accepted batch.
    ///
    /// # Errors
    /// When they cannot be read.
    pub(crate) async fn load(store: &Store) -> Result<Self, StoreError> {
        let (latest, mut next) = {
            let heads = store.heads();
            let heads = *heads.borrow();
            (heads.latest, heads.safe.next())
        };
        let mut unposted = Self::default();
        while next <= latest {
            let commits = store.commits(next..=latest, PAGE_BYTES).await?;
            let Some(last) = commits.last() else { break };
            next = last.block.height().next();
            for commit in &commits {
                unposted.push(commit.block.height(), commit.block.length());
            }
        }
        Ok(unposted)
    }

    /// Adds the next block.
    pub(crate) fn push(&mut self, height: Height, bytes: usize) {
        self.blocks.push_back((height, bytes));
        self.bytes = self.bytes.saturating_add(bytes);
    }

    /// Bytes of the blocks above the last accepted one.
    pub(crate) fn bytes(&mut self, accepted: Height) -> usize {
        self.forget(accepted);
        self.bytes
    }

    /// Whether the bytes are above the limit, once for each backlog: it goes up and down with every batch.
    pub(crate) const fn has_newly_passed(&mut self, limit: usize) -> bool {
        self.bytes > limit && self.passed.replace(limit).is_none()
    }

    /// Bytes of transactions with which the block on `parent` fills the batch, if that is less than `wanted`. Only one
    /// block of a batch is shortened, so that no transaction waits for more.
    pub(crate) fn fill(
        &mut self,
        batch: BatchRoom,
        parent: Height,
        wanted: usize,
    ) -> Option<usize> {
        // On a busy machine batches are cut some blocks late.
        let (mut after, mut used) = (batch.after, 0);
        for (height, bytes) in self.blocks.iter().filter(|(height, _)| *height > batch.after) {
            if used + bytes > batch.bytes {
                (after, used) = (Height(height.0 - 1), 0);
            }
            used += bytes;
        }
        if self.filled_on.is_some_and(|on| after <= on && on != parent) {
            return None;
        }
        let margin = batch.bytes / MARGIN;
        let left = batch.bytes.checked_sub(used + margin)?;
        (margin..wanted).contains(&left).then(|| {
            self.filled_on = Some(parent);
            left
        })
    }

    /// Takes accepted blocks out.
    pub(crate) fn forget(&mut self, accepted: Height) {
        while let Some((height, bytes)) = self.blocks.front()
            && *height <= accepted
        {
            self.bytes = self.bytes.saturating_sub(*bytes);
            self.blocks.pop_front();
        }
        self.passed.take_if(|limit| self.bytes <= *limit / 2);
    }
}

/// Bytes of transactions that the next block may have: all up to `limit` unposted bytes, then less
/// and less, nothing from twice as many on. Posting so always catches up, and nothing oscillates.
pub(crate) fn room(full: usize, unposted: usize, limit: usize) -> usize {
    let limit = limit.max(1);
    let over = unposted.saturating_sub(limit).min(limit);
    let left = (full as u128) * ((limit - over) as u128) / (limit as u128);
    usize::try_from(left).unwrap_or(full)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_backlog_passes_the_limit_once() {
        let (mut unposted, mut height) = (Unposted::default(), 0);
        let passed = [100, 101, 150, 51, 101, 50, 101].map(|bytes| {
            height += 1;
            unposted.push(Height(height), bytes);
            unposted.forget(Height(height - 1));
            unposted.has_newly_passed(100)
        });
        assert_eq!(passed, [false, true, false, false, false, false, true]);
    }

    #[test]
    fn a_batch_is_filled_before_the_one_before_it_is_cut() {
        let mut unposted = Unposted::default();
        (1..=4).for_each(|height| unposted.push(Height(height), 10_000));
        let batch = BatchRoom { after: Height(0), bytes: 25_600 };
        assert_eq!(unposted.fill(batch, Height(4), 5_000), None);
        assert_eq!(unposted.fill(batch, Height(4), 10_000), Some(5_500));
    }

    #[test]
    fn room_falls_between_the_limit_and_twice_the_limit() {
        assert_eq!(room(1_000, 0, 100), 1_000);
        assert_eq!(room(1_000, 100, 100), 1_000);
        assert_eq!(room(1_000, 125, 100), 750);
        assert_eq!(room(1_000, 199, 100), 10);
        assert_eq!(room(1_000, 200, 100), 0);
        assert_eq!(room(1_000, usize::MAX, 100), 0);
        assert_eq!(room(usize::MAX, 0, usize::MAX), usize::MAX);
        assert_eq!(room(1_000, 5, 0), 0);
    }

    #[test]
    fn accepted_blocks_do_not_count() {
        let mut unposted = Unposted::default();
        for height in 1..=5 {
            unposted.push(Height(height), 10);
        }
        assert_eq!(unposted.bytes(Height(0)), 50);
        assert_eq!(unposted.bytes(Height(3)), 20);
        unposted.push(Height(6), 7);
        assert_eq!(unposted.bytes(Height(3)), 27);
        // A reorganisation of the settlement chain takes acceptances back; that is not counted.
        assert_eq!(unposted.bytes(Height(1)), 27);
        assert_eq!(unposted.bytes(Height(9)), 0);
    }
}
