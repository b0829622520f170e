//! Blocks as they come, prepared once for all who wait for them.
//!
//! The feed owns the prepared blocks, up to a limit in bytes. A listener holds only a weak
//! reference while it waits for its client, so a slow one pins nothing: it finds its block gone.

use std::{
    collections::{HashSet, VecDeque},
    sync::{Arc, Weak},
    time::{Duration, Instant},
};

use alloy_primitives::B256;
use ande_primitives::Height;
use parking_lot::Mutex;
use tokio::sync::broadcast;

use super::{BlockLogs, Sealed};

/// Blocks that wait for the slowest listener before it loses some.
const CAPACITY: usize = 256;
/// Memory of those blocks without their logs.
const BLOCK_BYTES: usize = 16 << 20;
/// Memory of their logs.
const LOG_BYTES: usize = 48 << 20;
/// Blocks that are kept whatever their size, so that no listener loses the one that it is reading
/// to the very next one.
const ALWAYS_KEPT: usize = 2;

/// A new block.
#[derive(Debug)]
pub(crate) struct Fresh {
    pub(crate) sealed: Arc<Sealed>,
    /// The hashes of its transactions.
    pub(crate) hashes: HashSet<B256>,
}

/// Receives the height of each new block, and the block for as long as the feed keeps it.
pub(crate) type Listener<T> = broadcast::Receiver<(Height, Weak<T>)>;

/// Sends one form of each new block to its listeners.
#[derive(Debug)]
pub(crate) struct Channel<T> {
    listeners: broadcast::Sender<(Height, Weak<T>)>,
    /// The newest blocks with their sizes, oldest first.
    kept: Mutex<VecDeque<(Arc<T>, usize)>>,
    max_bytes: usize,
}

impl<T> Channel<T> {
    fn new(max_bytes: usize) -> Self {
        Self { listeners: broadcast::Sender::new(CAPACITY), kept: Mutex::default(), max_bytes }
    }

    pub(crate) fn subscribe(&self) -> Listener<T> {
        self.listeners.subscribe()
    }

    pub(super) fn has_listeners(&self) -> bool {
        self.listeners.receiver_count() > 0
    }

    /// Sends a block that takes `bytes` of memory, and drops the oldest ones beyond the limits.
    pub(super) fn send(&self, height: Height, block: T, bytes: usize) {
        let (block, mut kept) = (Arc::new(block), self.kept.lock());
        let _ = self.listeners.send((height, Arc::downgrade(&block)));
        kept.push_back((block, bytes));
        let mut total: usize = kept.iter().map(|(_, bytes)| bytes).sum();
        while kept.len() > CAPACITY || (total > self.max_bytes && kept.len() > ALWAYS_KEPT) {
            total -= kept.pop_front().map_or(0, |(_, bytes)| bytes);
        }
    }
}

/// Tells of every block once, in order.
#[derive(Debug)]
pub(crate) struct Feed {
    pub(crate) blocks: Channel<Fresh>,
    pub(crate) logs: Channel<BlockLogs>,
    /// The head before anything was served.
    pub(super) start: Height,
    /// The highest block since, and when it was first seen.
    last: Mutex<Option<(Height, Instant)>>,
}

impl Feed {
    /// The memory of the blocks that listeners may still read, in bytes.
    pub(crate) const MEMORY: usize = BLOCK_BYTES + LOG_BYTES;

    /// Tells of the blocks after `start`.
    pub(crate) fn after(start: Height) -> Self {
        let (blocks, logs) = (Channel::new(BLOCK_BYTES), Channel::new(LOG_BYTES));
        Self { blocks, logs, start, last: Mutex::default() }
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
    fn a_slow_listener_pins_no_block_beyond_the_limit_in_bytes() {
        let channel = Channel::new(100);
        let mut listener = channel.subscribe();
        (1..=10).for_each(|number| channel.send(Height(number), number, 30));
        let waiting = std::iter::from_fn(|| listener.try_recv().ok());
        let kept: Vec<_> = waiting.filter_map(|(_, block)| Some(*block.upgrade()?)).collect();
        assert_eq!(kept, [8, 9, 10]);
    }

    #[test]
    fn a_block_has_an_age_as_soon_as_somebody_sees_it() {
        let feed = Feed::after(Height(7));
        assert_eq!(feed.since_block(Height(7)), None);
        assert!(feed.since_block(Height(9)).is_some());
        let came = feed.note(Height(9));
        assert_eq!(feed.note(Height(8)), came, "the feed comes later and changes nothing");
    }
}
