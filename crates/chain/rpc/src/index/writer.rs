//! Adds blocks to the index, and removes pruned and reorged blocks. Every method may block.

use std::{
    ops::Range,
    path::Path,
    sync::{Arc, atomic::Ordering},
    thread,
    time::Duration,
};

use crate::index::{
    block::IndexedBlock,
    disk::{Disk, Group},
    error::IndexError,
    postings::GROUP_BLOCKS,
    query::Order,
    view::View,
};

/// Number of postings at which a group is written before it has [`GROUP_BLOCKS`] blocks. It bounds
/// the memory of the recent blocks, and the postings that a query decodes for one match.
pub(crate) const GROUP_POSTINGS: usize = 1 << 17;
/// Interval between two checks whether the searches have released the database.
const CLOSE_POLL_INTERVAL: Duration = Duration::from_millis(10);

pub(crate) struct Writer {
    disk: Arc<Disk>,
    /// The blocks that are in groups on disk.
    written: Range<u64>,
    /// The blocks after those, which form the next group.
    recent: Vec<Arc<IndexedBlock>>,
}

impl Writer {
    pub(crate) fn open(dir: &Path) -> Result<Self, IndexError> {
        // The genesis has no transactions.
        let mut writer = Self { disk: Disk::open(dir)?, written: 1..u64::MAX, recent: Vec::new() };
        writer.written = match (writer.group(Order::Ascending)?, writer.group(Order::Descending)?) {
            (Some(oldest), Some(newest)) => oldest.first..newest.last + 1,
            _ => 1..1,
        };
        Ok(writer)
    }

    /// Returns the oldest or the newest group.
    pub(crate) fn group(&self, order: Order) -> Result<Option<Group>, IndexError> {
        self.disk.snapshot().group(&self.written, order)
    }

    /// Returns the blocks that are in groups on disk.
    pub(crate) fn written(&self) -> Range<u64> {
        self.written.clone()
    }

    /// Returns the number of the block that [`append`](Self::append) expects.
    pub(crate) fn next(&self) -> u64 {
        self.written.end + self.recent.len() as u64
    }

    pub(crate) fn view(&self) -> View {
        View { disk: self.disk.snapshot(), written: self.written(), recent: self.recent.clone() }
    }

    /// Fails if a search has found damage.
    pub(crate) fn check(&self) -> Result<(), IndexError> {
        match self.disk.is_damaged.load(Ordering::Relaxed) {
            true => Err(IndexError::Damaged("a query could not read it")),
            false => Ok(()),
        }
    }

    /// Adds the [next](Self::next) block.
    pub(crate) fn append(&mut self, block: IndexedBlock) -> Result<(), IndexError> {
        debug_assert_eq!(block.number, self.next());
        self.recent.push(Arc::new(block));
        let postings: usize = self.recent.iter().map(|block| block.postings.len()).sum();
        if self.recent.len() as u64 >= GROUP_BLOCKS || postings >= GROUP_POSTINGS {
            // A group must not grow beyond its limits when the caller tries again.
            self.disk.write(&self.recent).inspect_err(|_| drop(self.recent.pop()))?;
            self.written.end = self.next();
            self.recent.clear();
        }
        Ok(())
    }

    /// Removes the newest group, whose last block is not in the chain, and all blocks after it.
    pub(crate) fn roll_back(&mut self, newest: Group) -> Result<(), IndexError> {
        self.disk.remove(newest.last)?;
        self.recent.clear();
        self.written.end = newest.first;
        if self.written.is_empty() {
            self.written = 1..1;
        }
        Ok(())
    }

    /// Follows the node's pruning by one step, and returns whether it changed the index. `oldest` is
    /// the first block that the node has with its receipts.
    pub(crate) fn prune(&mut self, oldest: u64) -> Result<bool, IndexError> {
        // A rebuilt state can have older receipts again, and the index only grows upwards.
        if oldest < self.written.start {
            return Err(IndexError::Incomplete);
        }
        if oldest == self.written.start {
            return Ok(false);
        }
        match self.group(Order::Ascending)? {
            Some(group) if group.last < oldest => {
                self.disk.remove(group.last)?;
                self.written.start = group.last + 1;
                self.disk.free_below(self.written.start)?;
            }
            None if self.next() < oldest => {
                self.recent.clear();
                self.written = oldest..oldest;
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Closes the database as soon as no search uses it. Only then may its directory be deleted or
    /// opened again.
    pub(crate) fn close(self) {
        let mut disk = self.disk;
        while let Err(shared) = Arc::try_unwrap(disk) {
            disk = shared;
            thread::sleep(CLOSE_POLL_INTERVAL);
        }
    }
}
