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
use tokio_util::sync::CancellationToken;

use super::{LogFilter, Sealed, matching_logs};
use crate::{RpcError, context::Context};

/// Blocks that wait for the slowest listener before it loses some.
const CAPACITY: usize = 256;
/// Pause between looks whether a stored block is applied.
const APPLY_POLL: Duration = Duration::from_millis(2);

/// A new block.
#[derive(Debug)]
pub(crate) struct Fresh {
    pub(crate) sealed: Arc<Sealed>,
    pub(crate) hashes: Vec<B256>,
    index: HashSet<B256>,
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
    listeners: broadcast::Sender<Arc<Fresh>>,
    /// The head before anything was served.
    start: Height,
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
    fn note(&self, height: Height) -> Option<Instant> {
        let mut last = self.last.lock();
        if height > last.map_or(self.start, |(known, _)| known) {
            *last = Some((height, Instant::now()));
        }
        last.map(|(_, came)| came)
    }
}

/// Feeds until `shutdown`.
pub(crate) async fn feed(context: Arc<Context>, shutdown: CancellationToken) {
    let mut stored = context.stored_heads();
    // Blocks may be stored and not yet applied, or have come before this task ran.
    stored.mark_changed();
    let mut last = context.feed.start;
    loop {
        tokio::select! {
            () = shutdown.cancelled() => return,
            changed = stored.changed() => if changed.is_err() { return },
        }
        let latest = stored.borrow_and_update().latest;
        while last < latest {
            let next = last.next();
            while context.heads().latest < next {
                if shutdown.is_cancelled() {
                    return;
                }
                tokio::time::sleep(APPLY_POLL).await;
            }
            context.feed.note(next);
            // Without a listener there is nothing to prepare.
            if context.feed.listeners.receiver_count() > 0 {
                match prepare(&context, next).await {
                    Ok(Some(fresh)) => drop(context.feed.listeners.send(Arc::new(fresh))),
                    Ok(None) => tracing::error!(height = next.0, "a new block is not stored"),
                    Err(error) => {
                        tracing::error!(height = next.0, %error, "a new block cannot be read");
                    }
                }
            }
            last = next;
        }
    }
}

async fn prepare(context: &Context, height: Height) -> Result<Option<Fresh>, RpcError> {
    let Some(body) = context.body(height).await? else { return Ok(None) };
    let receipts = context.receipts_if_any(height.0).await?;
    let hashes = body.transactions.hashes().to_vec();
    let index = hashes.iter().copied().collect();
    Ok(Some(Fresh { sealed: body.sealed, hashes, index, receipts }))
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
