//! The methods that create, poll and remove filters.

use std::sync::Arc;

use alloy::{
    eips::BlockNumberOrTag::Number,
    rpc::types::{FilterBlockOption, Log, Transaction},
};
use alloy_primitives::B256;
use jsonrpsee::types::Request;
use serde::Deserialize;
use tokio::sync::broadcast::{Receiver, error::TryRecvError};

use super::{FILTER_CHANGES, args::Args, log_search, logs};
use crate::{
    RpcError,
    chain::{LogFilter, Timed, eth_transaction, find_accepted},
    context::Context,
    filter_table::{Kind, Marks, not_found},
};

/// Most hashes of one answer.
const MAX_HASHES: u64 = 10_000;

impl Marks<'_> {
    /// Marks the filter, if this call is a poll of one.
    pub(crate) fn before(&mut self, call: &Request<'_>) {
        if call.method == FILTER_CHANGES
            && let Ok(id) = Args::parse(&call.params(), 1).and_then(|args| FilterId::parse(&args))
        {
            self.mark(id);
        }
    }
}

/// Filter ids are what this node gave out; a number names none of them.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum FilterId {
    Text(String),
    Number(u64),
}

impl FilterId {
    fn parse(args: &Args) -> Result<String, RpcError> {
        Ok(match args.required(0)? {
            Self::Text(id) => id,
            Self::Number(number) => number.to_string(),
        })
    }
}

pub(crate) async fn new_filter(context: Arc<Context>, args: Args) -> Result<String, RpcError> {
    let filter = logs::filter(&args, 0)?;
    let FilterBlockOption::Range { from_block, to_block } = filter.block_option else {
        return context.filters.insert(Kind::Logs(Box::new(filter)), 0);
    };
    logs::refuse_pending(from_block, to_block)?;
    // A tag moves on, so it may be below the other bound for now.
    if let (Some(Number(_)), Some(Number(_))) = (from_block, to_block) {
        logs::range_of(&context, from_block, to_block)?;
    }
    // What is not safe or final yet is news when it becomes so.
    let reached = to_block.filter(|tag| tag.is_safe() || tag.is_finalized());
    let oldest = context.services.store.oldest().await?;
    let next = oldest.0.max(logs::number_of(&context, reached) + 1);
    context.filters.insert(Kind::Logs(Box::new(filter)), next)
}

pub(crate) async fn new_block_filter(context: Arc<Context>, _: Args) -> Result<String, RpcError> {
    let next = context.heads().latest.next().0;
    context.filters.insert(Kind::Blocks, next)
}

pub(crate) async fn new_pending_transaction_filter(
    context: Arc<Context>,
    args: Args,
) -> Result<String, RpcError> {
    let full = args.optional(0)?.unwrap_or(false);
    let arrivals = context.arrivals()?;
    context.filters.insert(Kind::Transactions { arrivals, full }, 0)
}

pub(crate) async fn uninstall_filter(context: Arc<Context>, args: Args) -> Result<bool, RpcError> {
    Ok(context.filters.remove(&FilterId::parse(&args)?))
}

pub(crate) async fn get_filter_logs(
    context: Arc<Context>,
    args: Args,
) -> Result<Vec<Timed<Log>>, RpcError> {
    let filter = context.filters.with(&FilterId::parse(&args)?, |entry| match &entry.kind {
        Kind::Logs(filter) => Some(filter.clone()),
        Kind::Blocks | Kind::Transactions { .. } => None,
    })?;
    logs::search(&context, &*filter.ok_or_else(not_found)?).await
}

/// What there is to tell.
enum Changes {
    Blocks(u64),
    Logs(u64, Box<LogFilter>),
    Transactions(Vec<B256>, bool),
}

#[derive(Clone, Debug, serde::Serialize)]
#[serde(untagged)]
pub(crate) enum FilterChanges {
    Logs(Vec<Timed<Log>>),
    Hashes(Vec<B256>),
    Transactions(Vec<Transaction>),
}

pub(crate) async fn get_filter_changes(
    context: Arc<Context>,
    args: Args,
) -> Result<FilterChanges, RpcError> {
    let id = FilterId::parse(&args)?;
    let changes = context.filters.with(&id, |entry| match &mut entry.kind {
        Kind::Blocks => Changes::Blocks(entry.next),
        Kind::Logs(filter) => Changes::Logs(entry.next, filter.clone()),
        Kind::Transactions { arrivals, full } => Changes::Transactions(drain(arrivals), *full),
    })?;
    let latest = context.heads().latest.0;
    let (from, next, answer) = match changes {
        Changes::Transactions(hashes, false) => return Ok(FilterChanges::Hashes(hashes)),
        Changes::Transactions(hashes, true) => {
            return Ok(FilterChanges::Transactions(accepted(&context, hashes).await?));
        }
        Changes::Blocks(from) => {
            let last = latest.min(from.saturating_add(MAX_HASHES - 1));
            let headers = context.sealed_range(from..=last).await?;
            let hashes = headers.iter().map(|sealed| sealed.hash).collect();
            (from, last + 1, FilterChanges::Hashes(hashes))
        }
        Changes::Logs(from, filter) => {
            let (first, mut last) = match filter.block_option {
                FilterBlockOption::Range { from_block, to_block } => (
                    from_block.and_then(|tag| tag.as_number()).map_or(from, |n| n.max(from)),
                    logs::number_of(&context, to_block).min(latest),
                ),
                // A block that exists already.
                FilterBlockOption::AtBlockHash(_) => return Ok(FilterChanges::Logs(Vec::new())),
            };
            last = last
                .min(first.saturating_add(context.services.limits.log_blocks.saturating_sub(1)));
            if first > last {
                return Ok(FilterChanges::Logs(Vec::new()));
            }
            let found = log_search::find(&context, &filter, first..=last).await?;
            let next = match found.stopped_before {
                Some(stop) if stop == first || found.logs.is_empty() => {
                    // Told once; the next call goes on behind it.
                    advance(&context, &id, from, stop + 1);
                    return Err(logs::too_large(stop));
                }
                Some(stop) => stop,
                None => last + 1,
            };
            (from, next, FilterChanges::Logs(found.logs))
        }
    };
    Ok(if advance(&context, &id, from, next) { answer } else { FilterChanges::Logs(Vec::new()) })
}

/// False when a call at the same time was faster: that one tells what is new.
fn advance(context: &Context, id: &str, from: u64, next: u64) -> bool {
    let is_first = context.filters.with(id, |entry| {
        let is_first = entry.next == from;
        if is_first {
            entry.next = next.max(from);
        }
        is_first
    });
    // A filter that is gone has nobody else to tell it.
    is_first.unwrap_or(true)
}

fn drain(arrivals: &mut Receiver<B256>) -> Vec<B256> {
    let mut hashes = Vec::new();
    while (hashes.len() as u64) < MAX_HASHES {
        match arrivals.try_recv() {
            Ok(hash) => hashes.push(hash),
            // The oldest were lost to the bound of the channel.
            Err(TryRecvError::Lagged(_)) => {}
            Err(TryRecvError::Empty | TryRecvError::Closed) => break,
        }
    }
    hashes
}

/// Returns the transactions as they were while they were pending. Replaced and evicted ones are gone.
async fn accepted(context: &Context, hashes: Vec<B256>) -> Result<Vec<Transaction>, RpcError> {
    let (mut raws, mut bytes) = (Vec::new(), 0);
    for hash in hashes {
        let Some(raw) = find_accepted(context, hash).await? else { continue };
        bytes += raw.len();
        if bytes > context.services.limits.answer_bytes as usize {
            let text = "the new transactions exceed the size of a response; poll more often";
            return Err(RpcError::TooLarge(text.into()));
        }
        raws.push(raw);
    }
    let decode = move || raws.iter().map(|raw| eth_transaction(raw, None, None)).collect();
    context.heavy_reads.run(decode).await
}
