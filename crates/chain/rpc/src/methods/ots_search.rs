//! `ots_searchTransactionsBefore` and `ots_searchTransactionsAfter`: the transactions that
//! [involve](involves) an address, in pages.
//!
//! A client names a page by a block number, so a page always ends with a whole block and can be
//! longer than requested. It is shorter if the next block would make the response too large. Both
//! methods return the newest transaction first. The *first* page has the newest transactions, and
//! the *last* page the oldest.

use std::{ops::Range, sync::Arc};

use alloy::rpc::types::{Transaction, TransactionReceipt};
use alloy_primitives::Address;
use ande_execution::EvmReader;
use ande_primitives::Height;
use serde::Serialize;

use super::{
    args::{Args, invalid},
    receipts::eth_receipt,
};
use crate::{
    RpcError,
    chain::{Body, LOG_JSON_BYTES, eth_transaction},
    context::Context,
    index::{Order, Query, Search, Step, involves},
};

/// Maximum page size that a client may request. Otterscan requests 25.
const MAX_PAGE_SIZE: u64 = 1_000;
/// Size of a transaction and its receipt in JSON, without the input and the logs.
const ENTRY_OVERHEAD: usize = 2_000;

#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Page {
    txs: Vec<Transaction>,
    receipts: Vec<Receipt>,
    first_page: bool,
    last_page: bool,
}

/// A full receipt with the time of its block. Otterscan rejects a receipt without `logs`.
#[derive(Clone, Debug, Serialize)]
struct Receipt {
    #[serde(flatten)]
    receipt: TransactionReceipt,
    timestamp: u64,
}

/// A transaction of a page.
struct Entry {
    transaction: Transaction,
    receipt: Receipt,
}

/// Returns the page below a block. Block 0 selects the first page.
pub(crate) async fn before(context: Arc<Context>, args: Args) -> Result<Page, RpcError> {
    let block = args.index(1)?;
    let blocks = 0..if block == 0 { u64::MAX } else { block };
    let (entries, has_more) = collect(&context, &args, blocks, Order::Descending).await?;
    Ok(page(entries, block == 0, !has_more))
}

/// Returns the page above a block. Block 0 selects the last page.
pub(crate) async fn after(context: Arc<Context>, args: Args) -> Result<Page, RpcError> {
    let block = args.index(1)?;
    let blocks = block.saturating_add(1)..u64::MAX;
    let (entries, has_more) = collect(&context, &args, blocks, Order::Ascending).await?;
    Ok(page(entries, !has_more, block == 0))
}

fn page(mut entries: Vec<Entry>, first_page: bool, last_page: bool) -> Page {
    entries
        .sort_by_key(|entry| (entry.transaction.block_number, entry.transaction.transaction_index));
    let (txs, receipts) = entries.into_iter().rev().map(|it| (it.transaction, it.receipt)).unzip();
    Page { txs, receipts, first_page, last_page }
}

/// Returns the transactions of one page, and whether `blocks` may have more.
async fn collect(
    context: &Context,
    args: &Args,
    blocks: Range<u64>,
    order: Order,
) -> Result<(Vec<Entry>, bool), RpcError> {
    let (address, size): (Address, _) = (args.required(0)?, args.index(2)?);
    if !(1..=MAX_PAGE_SIZE).contains(&size) {
        return Err(invalid(2, &format!("the page size must be from 1 to {MAX_PAGE_SIZE}")));
    }
    let limits = &context.services.limits;
    let (oldest, head) = (context.oldest_with_receipts().await?, context.heads().latest.0);
    let blocks = blocks.start.max(oldest)..blocks.end.min(head + 1);
    let search = context.services.index.search(Query::address(&address), blocks, order);
    let mut candidates = Candidates { search: Some(search), unindexed: 0..0, order };
    let (mut entries, mut bytes) = (Vec::new(), 0);
    let _block = context.block_reads.acquire().await;
    for _ in 0..=limits.log_blocks {
        let Some((block, transactions)) = candidates.next(context).await? else {
            return Ok((entries, false));
        };
        let Some(body) = context.body(Height(block)).await? else { continue };
        // Only a page's first block may use more than half of a response.
        let capacity = match entries.len() as u64 {
            0 => limits.answer_bytes as usize,
            count if count >= size => 0,
            _ => (limits.answer_bytes as usize / 2).saturating_sub(bytes),
        };
        let found =
            context.read_heavy(move |evm| read(evm, &body, transactions, &address, capacity));
        match found.await? {
            Some((found, found_bytes)) => {
                entries.extend(found);
                bytes += found_bytes;
            }
            None if entries.is_empty() => {
                return Err(RpcError::TooLarge(format!(
                    "the transactions of the address in block {block} are larger than a response \
                     may be: search from that block to skip them"
                )));
            }
            None => return Ok((entries, true)),
        }
    }
    if entries.is_empty() {
        return Err(RpcError::Unavailable(format!(
            "the search found nothing in {} blocks: the address index is still being built, or \
             evm.index is off",
            limits.log_blocks
        )));
    }
    Ok((entries, true))
}

/// The blocks that may have transactions of the address.
struct Candidates {
    /// `None` after the last step.
    search: Option<Search>,
    /// The rest of a [`Step::Scan`].
    unindexed: Range<u64>,
    order: Order,
}

impl Candidates {
    /// Returns a block with the transactions to check, or with `None` to check them all.
    async fn next(
        &mut self,
        context: &Context,
    ) -> Result<Option<(u64, Option<Vec<u16>>)>, RpcError> {
        loop {
            if let Some(block) = self.order.next(&mut self.unindexed) {
                return Ok(Some((block, None)));
            }
            let Some(mut search) = self.search.take() else { return Ok(None) };
            let next = move || Ok(search.next().map(|step| (step, search)));
            let Some((step, search)) = context.state_reads.run(next).await? else {
                return Ok(None);
            };
            self.search = Some(search);
            match step {
                Step::Scan(blocks) => self.unindexed = blocks,
                Step::Read { block, transactions, .. } => {
                    return Ok(Some((block, Some(transactions))));
                }
                // With one clause, only the two groups at the ends of the range can lack a match.
                Step::Skip(_) => {}
            }
        }
    }
}

/// Returns those of a block's `transactions` that involve the address, with their approximate size
/// in JSON. Returns `None`, without decoding a receipt, if that size exceeds `capacity`.
fn read(
    evm: &EvmReader,
    Body { sealed, transactions: raws }: &Body,
    transactions: Option<Vec<u16>>,
    address: &Address,
    capacity: usize,
) -> Result<Option<(Vec<Entry>, usize)>, RpcError> {
    let transactions = transactions.unwrap_or_else(|| (0..=u16::MAX).take(raws.len()).collect());
    let stored = evm.stored_receipts(sealed.header.number)?;
    let (mut involved, mut bytes) = (Vec::new(), 0);
    for selected in stored.select(transactions) {
        let (index, view) = selected?;
        let raw = raws.get(usize::from(index));
        let raw = raw.ok_or(RpcError::Internal("a receipt of the block has no transaction"))?;
        if involves(address, raw, &view)? {
            bytes += ENTRY_OVERHEAD + 2 * (raw.len() + view.size());
            view.for_each_log(|_, _| bytes += LOG_JSON_BYTES)?;
            if bytes > capacity {
                return Ok(None);
            }
            involved.push((index, raw, view));
        }
    }
    let mut entries = Vec::new();
    for (index, raw, view) in involved {
        let receipt = eth_receipt(sealed, &view.decode()?, index.into(), raw, view.first_log())?;
        let position = Some((sealed.as_ref(), index.into()));
        entries.push(Entry {
            transaction: eth_transaction(raw, position, Some(view.sender))?,
            receipt: Receipt { receipt, timestamp: sealed.header.timestamp },
        });
    }
    Ok(Some((entries, bytes)))
}
