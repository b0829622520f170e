//! The handle through which the writer publishes the index to its readers.

use std::{fmt, ops::Range, sync::Arc};

use parking_lot::RwLock;

use crate::index::{
    Order, Query, Search,
    block::IndexedBlock,
    disk::{self, DiskSnapshot},
    writer::GROUP_POSTINGS,
};

/// Memory of the blocks that are not on disk yet. The block that ends a group can bring it to four
/// times [`GROUP_POSTINGS`], and a posting takes up to 64 bytes while it is written.
const RECENT_MEMORY: usize = 4 * GROUP_POSTINGS * 64;

/// The index at one moment.
pub(crate) struct View {
    pub(crate) disk: DiskSnapshot,
    /// The blocks that are in groups on disk.
    pub(crate) written: Range<u64>,
    /// The blocks after those, without a gap.
    pub(crate) recent: Vec<Arc<IndexedBlock>>,
}

impl View {
    /// Returns the blocks that the index covers.
    pub(crate) fn blocks(&self) -> Range<u64> {
        self.written.start..self.written.end + self.recent.len() as u64
    }
}

/// A shared handle to the index. It covers no block until an [`Indexer`](crate::index::Indexer) runs.
#[derive(Clone, Default)]
pub struct Index(Arc<RwLock<Option<Arc<View>>>>);

impl Index {
    /// Maximum memory of the index, in bytes.
    pub const MEMORY: usize = disk::MEMORY + RECENT_MEMORY;

    /// Starts a search in `blocks`. The search does not see blocks that are indexed later.
    #[must_use]
    pub fn search(&self, query: Query, blocks: Range<u64>, order: Order) -> Search {
        Search::new(self.0.read().clone(), query, blocks, order)
    }

    /// Returns the blocks that the index covers.
    #[must_use]
    pub fn blocks(&self) -> Range<u64> {
        self.0.read().as_ref().map_or(0..0, |view| view.blocks())
    }

    pub(crate) fn publish(&self, view: Option<View>) {
        // The old view is dropped after the lock is released.
        let _old = std::mem::replace(&mut *self.0.write(), view.map(Arc::new));
    }
}

impl fmt::Debug for Index {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Index").field(&self.blocks()).finish()
    }
}
