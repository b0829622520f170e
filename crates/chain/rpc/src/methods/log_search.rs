//! Collects the logs of a range of blocks: through the index where it has the blocks, and by
//! scanning their receipts elsewhere.

use std::{
    ops::{Range, RangeInclusive},
    sync::Arc,
};

use alloy::rpc::types::Log;
use alloy_primitives::B256;
use ande_execution::{EvmReader, ReadError, ReceiptView};
use ande_primitives::Height;

use crate::{
    RpcError, RpcLimits,
    chain::{LOG_JSON_BYTES, LogFilter, Sealed, Timed, json_size, logs_of, stored_receipts},
    context::Context,
    index::{BlockSummary, Order, Search, Step},
    reads::Permit,
};

/// Number of index steps after which a search lets its timeout take effect.
const STEPS_AT_ONCE: usize = 32;

/// The result of a search.
pub(crate) struct Found {
    /// The logs of whole blocks.
    pub(crate) logs: Vec<Timed<Log>>,
    /// The block whose logs would have exceeded the limits of a response.
    pub(crate) stopped_before: Option<u64>,
}

/// Returns the matching logs of a range up to the head, until they are too many.
///
/// # Errors
/// The search would read more than `rpc.log_blocks` blocks, or a block is pruned.
pub(crate) async fn find(
    context: &Context,
    filter: &LogFilter,
    range: RangeInclusive<u64>,
) -> Result<Found, RpcError> {
    let (start, end) = (*range.start(), *range.end() + 1);
    // The index may still have pruned blocks. Scanning them gives the error that names the oldest.
    let oldest = context.oldest_with_receipts().await?.clamp(start, end);
    let mut collector = Collector::new(context, filter, start).await;
    collector.scan(context, start..oldest).await?;
    let mut search = context.services.index.search(filter.query(), oldest..end, Order::Ascending);
    while collector.found.stopped_before.is_none() {
        let evm = context.evm()?.clone();
        let pause;
        (pause, collector, search) =
            on_thread(move || (collector.follow(&mut search, &evm), collector, search)).await?;
        match pause? {
            Pause::Yield => {}
            Pause::Scan(blocks) => collector.scan(context, blocks).await?,
            Pause::Done => break,
        }
    }
    collector.permit.release_after_encoding();
    Ok(collector.found)
}

/// Why [`Collector::follow`] has returned.
enum Pause {
    /// The search has more steps.
    Yield,
    /// The index does not have these blocks.
    Scan(Range<u64>),
    /// The search is complete, or the response is full.
    Done,
}

/// Gathers logs within the limits on work and response size.
struct Collector {
    filter: Arc<LogFilter>,
    limits: RpcLimits,
    /// The first block of the range.
    start: u64,
    /// The number of blocks that may still be read.
    reads_left: u64,
    /// The size of the logs so far, in JSON.
    bytes: usize,
    found: Found,
    /// The permit for a heavy read. A search keeps at most one core busy, and holds the permit
    /// until its thread ends, even if the client has left.
    permit: Permit,
}

impl Collector {
    async fn new(context: &Context, filter: &LogFilter, start: u64) -> Self {
        let limits = context.services.limits;
        Self {
            filter: Arc::new(filter.clone()),
            limits,
            start,
            // reth does not count the first block.
            reads_left: limits.log_blocks.saturating_add(1),
            bytes: 0,
            found: Found { logs: Vec::new(), stopped_before: None },
            permit: context.heavy_reads.permit().await,
        }
    }

    /// Counts blocks against `rpc.log_blocks` before they are read.
    fn charge(&mut self, blocks: &Range<u64>) -> Result<(), RpcError> {
        // This is reth's message with decimal numbers, which clients parse.
        self.reads_left =
            self.reads_left.checked_sub(blocks.end - blocks.start).ok_or_else(|| {
                RpcError::TooLarge(format!(
                    "query exceeds max block range {}, retry with the range {}-{}",
                    self.limits.log_blocks,
                    self.start,
                    blocks.start + self.reads_left - 1
                ))
            })?;
        Ok(())
    }

    /// Returns a number of logs that certainly exceeds the size of a response.
    const fn too_many(&self) -> usize {
        self.limits.answer_bytes as usize / LOG_JSON_BYTES + 1
    }

    /// Adds the logs of a block. Returns false if they do not fit in the response.
    fn add(&mut self, block: u64, mut logs: Vec<Timed<Log>>) -> bool {
        self.bytes += logs.iter().map(|log| json_size(log)).sum::<usize>();
        let earlier = self.found.logs.len();
        // The logs of one block are never too many, only too large.
        let are_many = !logs.is_empty() && earlier > 0 && earlier + logs.len() > self.limits.logs;
        if are_many || self.bytes > self.limits.answer_bytes as usize {
            self.found.stopped_before = Some(block);
            return false;
        }
        self.found.logs.append(&mut logs);
        true
    }

    /// Reads all receipts of each block whose Bloom filter matches.
    async fn scan(&mut self, context: &Context, blocks: Range<u64>) -> Result<(), RpcError> {
        if blocks.is_empty() {
            return Ok(());
        }
        self.charge(&blocks)?;
        for sealed in context.sealed_range(blocks.start..=blocks.end - 1).await? {
            if !self.filter.matches_bloom(sealed.header.logs_bloom) {
                continue;
            }
            let number = sealed.header.number;
            // A scan must not evict the blocks of other clients from the cache.
            let Some(commit) = context.commit_at(Height(number)).await? else { break };
            let body = context.body_of(commit)?;
            let (evm, filter) = (context.evm()?.clone(), self.filter.clone());
            let too_many = self.too_many();
            let logs = on_thread(move || {
                let stored = stored_receipts(&evm, number)?;
                let receipts = stored.iter().zip((0..).zip(body.transactions.hashes()));
                let receipts = receipts.map(|(view, (index, hash))| Ok(((index, *hash), view?)));
                matching_logs(&filter, &body.sealed, receipts, too_many)
            });
            if !self.add(number, logs.await??) {
                break;
            }
        }
        Ok(())
    }

    /// Takes some steps of a search, and blocks on the disk.
    fn follow(&mut self, search: &mut Search, evm: &EvmReader) -> Result<Pause, RpcError> {
        for _ in 0..STEPS_AT_ONCE {
            match search.next() {
                None => return Ok(Pause::Done),
                Some(Step::Scan(blocks)) => return Ok(Pause::Scan(blocks)),
                Some(Step::Skip(block)) => self.charge(&(block..block + 1))?,
                Some(Step::Read { block, transactions, summary }) => {
                    self.charge(&(block..block + 1))?;
                    let logs = self.read(evm, block, &transactions, &summary)?;
                    if !self.add(block, logs) {
                        return Ok(Pause::Done);
                    }
                }
            }
        }
        Ok(Pause::Yield)
    }

    /// Decodes the receipts of only these transactions, and returns their matching logs.
    fn read(
        &self,
        evm: &EvmReader,
        block: u64,
        transactions: &[u16],
        summary: &BlockSummary,
    ) -> Result<Vec<Timed<Log>>, RpcError> {
        let stored = evm.stored_receipts(block)?;
        let (hash, header) = stored.header()?;
        let sealed = Sealed { hash, header, timestamp_ms: summary.timestamp_ms() };
        let receipts = stored.select(transactions.iter().copied()).map(|selected| {
            let (index, view) = selected?;
            Ok(summary.transaction_hash(index).map(|hash| ((index.into(), hash), view)))
        });
        matching_logs(
            &self.filter,
            &sealed,
            receipts.filter_map(Result::transpose),
            self.too_many(),
        )
    }
}

/// Returns up to `limit` matching logs of a block. Each receipt comes with the index and hash of its
/// transaction, and only one is decoded at a time.
fn matching_logs<'a>(
    filter: &LogFilter,
    sealed: &Sealed,
    receipts: impl Iterator<Item = Result<((u64, B256), ReceiptView<'a>), ReadError>>,
    limit: usize,
) -> Result<Vec<Timed<Log>>, RpcError> {
    let mut logs = Vec::new();
    for receipt in receipts {
        let (transaction, view) = receipt?;
        let executed = view.decode()?;
        let matching = logs_of(filter, sealed, transaction, &executed, view.first_log());
        logs.extend(matching.take(limit - logs.len()));
    }
    Ok(logs)
}

/// Runs `work` on a thread that may block.
async fn on_thread<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, RpcError> {
    tokio::task::spawn_blocking(work).await.map_err(|_| RpcError::Internal("the log search failed"))
}
