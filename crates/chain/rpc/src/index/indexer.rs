//! The service that keeps the index in step with the chain.

use std::{io, path::PathBuf, sync::Arc, thread, time::Duration};

use ande_execution::{EvmReader, ReadError};
use ande_primitives::{Commit, Height, with_causes};
use ande_store::Store;
use ande_util::{parallel::Priority, telemetry::Metrics};
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::index::{
    Index, Order, block::IndexedBlock, disk, error::IndexError, postings::GROUP_BLOCKS,
    writer::Writer,
};

/// Maximum size of the blocks that one step reads.
const STEP_BYTES: usize = 1 << 20;
/// Interval between two checks whether a stored block has been applied to the state.
const APPLY_POLL_INTERVAL: Duration = Duration::from_millis(5);
/// Delay after the first failure. It doubles with each further failure.
const MIN_RETRY_DELAY: Duration = Duration::from_millis(100);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(60);

/// The inputs of the service that builds an [`Index`].
#[derive(Clone, Debug)]
pub struct Indexer {
    /// The handle that queries use.
    pub index: Index,
    /// The directory of the index, which holds nothing else.
    pub dir: PathBuf,
    /// The source of blocks.
    pub store: Store,
    /// The source of receipts.
    pub evm: EvmReader,
    /// The node's metrics.
    pub metrics: Metrics,
}

/// Only one job uses the writer at a time. The lock passes it from one job's thread to the next.
type SharedWriter = Arc<Mutex<Writer>>;

impl Indexer {
    /// Indexes all blocks that have receipts, oldest first, and then each new block until `stop`.
    /// After a failure it logs the cause and tries again.
    pub async fn run(self, stop: CancellationToken) {
        let (indexer, mut writer) = (Arc::new(self), None);
        stop.run_until_cancelled(indexer.supervise(&mut writer)).await;
        // Closing waits for a running compaction. The node does not, because the index survives a
        // crash.
        drop(indexer.spawn(|this| {
            this.index.publish(None);
            drop(writer);
        }));
    }

    async fn supervise(self: &Arc<Self>, writer: &mut Option<SharedWriter>) {
        let mut delay = MIN_RETRY_DELAY;
        loop {
            let Err(error) = self.follow(writer).await else { return };
            if error.needs_rebuild() {
                warn!(error = with_causes(&error), "rebuilding the log index");
                self.metrics.index_rebuilds.inc();
                if let Err(error) = self.discard(writer.take()).await {
                    warn!(error = with_causes(&error), dir = ?self.dir, "cannot delete the log index");
                }
            } else {
                warn!(
                    error = with_causes(&error),
                    "the log index has stalled, so log queries are slower"
                );
            }
            tokio::time::sleep(delay).await;
            delay = MAX_RETRY_DELAY.min(2 * delay);
        }
    }

    /// Opens the index unless `open` has it, and follows the chain until the store is gone.
    async fn follow(self: &Arc<Self>, open: &mut Option<SharedWriter>) -> Result<(), IndexError> {
        let writer = match open {
            Some(writer) => writer,
            None => open.insert(self.open().await?),
        };
        let mut heads = self.store.heads();
        loop {
            if self.step(writer).await? {
                continue;
            }
            let next = writer.lock().next();
            if heads.wait_for(|heads| heads.latest.0 >= next).await.is_err() {
                return Ok(());
            }
            // Sleep at least once, so that a block that cannot be read yet causes no busy loop.
            tokio::time::sleep(APPLY_POLL_INTERVAL).await;
            while self.evm.head().number < next {
                tokio::time::sleep(APPLY_POLL_INTERVAL).await;
            }
        }
    }

    /// Opens the index, and removes the groups whose last block is not in the chain.
    async fn open(self: &Arc<Self>) -> Result<SharedWriter, IndexError> {
        let mut writer = self.in_background(|this| Writer::open(&this.dir)).await?;
        loop {
            let newest;
            (newest, writer) =
                self.in_background(|_| Ok((writer.group(Order::Descending)?, writer))).await?;
            let Some(newest) = newest else { break };
            // The hash of a block commits to all earlier blocks.
            if self.store.height_of_header(newest.hash).await? == Some(Height(newest.last)) {
                break;
            }
            writer = self.in_background(move |_| writer.roll_back(newest).map(|()| writer)).await?;
        }
        info!(next_block = writer.next(), "log index opened");
        self.in_background(|this| {
            this.metrics.index_size.set(disk::size(&this.dir));
            Ok(Arc::new(Mutex::new(writer)))
        })
        .await
    }

    /// Prunes one group or indexes some blocks. Returns whether more work is waiting.
    async fn step(self: &Arc<Self>, writer: &SharedWriter) -> Result<bool, IndexError> {
        let oldest_block = self.store.oldest().await?.0;
        let (next, head) = (writer.lock().next(), self.evm.head().number);
        let commits = match head.min(next + GROUP_BLOCKS - 1) {
            last if last < next => Vec::new(),
            last => self.store.commits(Height(next)..=Height(last), STEP_BYTES).await?,
        };
        let writer = Arc::clone(writer);
        self.in_background(move |this| {
            let mut writer = writer.lock();
            writer.check()?;
            let written = writer.written();
            let has_pruned =
                writer.prune(oldest_block.max(this.evm.retention()?.oldest_receipts))?;
            if !has_pruned {
                this.append(&mut writer, &commits)?;
            }
            this.index.publish(Some(writer.view()));
            this.metrics.index_height.set(writer.next() - 1);
            if writer.written() != written {
                this.metrics.index_size.set(disk::size(&this.dir));
            }
            Ok(has_pruned || (next < writer.next() && writer.next() <= head))
        })
        .await
    }

    fn append(&self, writer: &mut Writer, commits: &[Commit]) -> Result<(), IndexError> {
        for Commit { block, .. } in commits {
            match self.evm.stored_receipts(block.height().0) {
                // Pruning has overtaken the index, which the next step notices.
                Err(ReadError::NoRecord { .. }) => break,
                receipts => writer.append(IndexedBlock::new(block, &receipts?)?)?,
            }
        }
        Ok(())
    }

    /// Withdraws the index from queries, closes it and deletes its directory.
    async fn discard(self: &Arc<Self>, writer: Option<SharedWriter>) -> Result<(), IndexError> {
        self.index.publish(None);
        self.metrics.index_height.set(0);
        self.in_background(|this| {
            if let Some(writer) = writer.and_then(Arc::into_inner) {
                writer.into_inner().close();
            }
            disk::delete(&this.dir).map_err(IndexError::Remove)
        })
        .await
    }

    /// Runs a job at low priority, and waits for its result.
    async fn in_background<T: Send + 'static>(
        self: &Arc<Self>,
        job: impl FnOnce(&Self) -> Result<T, IndexError> + Send + 'static,
    ) -> Result<T, IndexError> {
        let done = self.spawn(job).map_err(IndexError::Thread)?;
        // fjall panics on some corrupt files.
        done.await.unwrap_or(Err(IndexError::Damaged("a thread panicked while it used the index")))
    }

    /// Starts a job on a new thread of low priority. tokio's blocking threads also execute blocks,
    /// and a thread cannot raise its priority again.
    fn spawn<T: Send + 'static>(
        self: &Arc<Self>,
        job: impl FnOnce(&Self) -> T + Send + 'static,
    ) -> io::Result<oneshot::Receiver<T>> {
        let (this, (reply, done)) = (Arc::clone(self), oneshot::channel());
        thread::Builder::new().name("log-index".into()).spawn(move || {
            Priority::Background.take();
            // The service may have stopped in the meantime.
            let _ = reply.send(job(&this));
        })?;
        Ok(done)
    }
}
