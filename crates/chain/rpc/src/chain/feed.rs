//! Blocks as they come, prepared once for all who wait for them.

use std::{
    collections::HashSet,
    sync::Arc,
    time::{Duration, Instant},
};

use alloy::rpc::types::Log;
use alloy_primitives::B256;
use ande_execution::BlockReceipts;
use ande_primitives::Height;
use parking_lot::Mutex;
use tokio::sync::broadcast;

use super::{LogFilter, Sealed, matching_logs};

/// Blocks that wait for the slowest listener before it loses some.
const CAPACITY: usize = 256;

/// A new block.
#[derive(Debug)]
pub(crate) struct Fresh {
    pub(crate) sealed: Arc<Sealed>,
    pub(crate) hashes: Vec<B256>,
    pub(super) index: HashSet<B256>,
    pub(crate) receipts: Option<Arc<BlockReceipts>>,
}

impl Fresh {
    /// Whether the transaction is in the block.
    pub(crate) fn contains(&self, hash: &B256) -> bool {
        self.index.contains(hash)
    }

    /// Logs that the filter matches, in order.
    pub(crate) fn logs(
        &self,
        filter: &LogFilter,
    ) -> impl Iterator<Item = super::Timed<Log>> + Send {
        let header = &self.sealed.header;
        let (from, to) = (filter.get_from_block(), filter.get_to_block());
        let is_within = (from.unwrap_or(0)..=to.unwrap_or(u64::MAX)).contains(&header.number);
        let may_match = is_within && filter.matches_bloom(header.logs_bloom);
        let receipts = self.receipts.as_deref().filter(|_| may_match);
        receipts
            .map(|it| matching_logs(filter, &self.sealed, &self.hashes, it))
            .into_iter()
            .flatten()
    }
}

/// Tells of every block once, in order.
#[derive(Debug)]
pub(crate) struct Feed {
    pub(super) listeners: broadcast::Sender<Arc<Fresh>>,
    /// The head before anything was served.
    pub(super) start: Height,
    /// The highest block since, and when it was first seen.
    last: Mutex<Option<(Height, Instant)>>,
}

impl Feed {
    /// Tells of the blocks after `start`.
    pub(crate) fn after(start: Height) -> Self {
        Self { listeners: broadcast::Sender::new(CAPACITY), start, last: Mutex::default() }
    }

    pub(crate) fn subscribe(&self) -> broadcast::Receiver<Arc<Fresh>> {
        self.listeners.subscribe()
    }

    /// Time since the block `latest` came here, whatever clocks say; none if it was here at the start.
    pub(crate) fn since_block(&self, latest: Height) -> Option<Duration> {
        // A client may see the block before the feed does.
        self.note(latest).map(|came| came.elapsed())
    }

    /// When the highest block came, which may be this one.
    pub(super) fn note(&self, height: Height) -> Option<Instant> {
        let mut last = self.last.lock();
        if height > last.map_or(self.start, |(known, _)| known) {
            *last = Some((height, Instant::now()));
        }
        last.map(|(_, came)| came)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_has_an_age_as_soon_as_somebody_sees_it() {
        let feed = Feed::after(Height(7));
        assert_eq!(feed.since_block(Height(7)), None);
        assert!(feed.since_block(Height(9)).is_some());
        let came = feed.note(Height(9));
        assert_eq!(feed.note(Height(8)), came, "the feed comes later and changes nothing");
    }
}
