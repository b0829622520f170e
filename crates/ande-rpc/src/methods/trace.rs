//! `trace_*`: call traces in Parity's format, for indexers that do not use geth's.

use std::sync::Arc;

use alloy_primitives::B256;
use alloy_rpc_types_trace::{
    filter::TraceFilter,
    geth::{GethDebugBuiltInTracerType, GethDebugTracingOptions, GethTrace, TraceResult},
    parity::LocalizedTransactionTrace as Trace,
};
use ande_primitives::{Height, Transactions};

use super::args::{Args, missing};
use crate::{
    RpcError,
    chain::{Sealed, locate},
    context::Context,
};

/// Maximum number of blocks per search, as in reth. All their transactions are re-executed.
const MAX_BLOCKS: u64 = 100;

/// The calls of a block's transactions, or those of `only` one.
async fn traces(
    context: &Context,
    sealed: Arc<Sealed>,
    transactions: Transactions,
    only: Option<usize>,
) -> Result<Vec<Trace>, RpcError> {
    // Nothing before the genesis could be run again, and nothing is in it.
    if transactions.is_empty() {
        return Ok(Vec::new());
    }
    let tracer = GethDebugBuiltInTracerType::FlatCallTracer;
    let options = GethDebugTracingOptions::default().with_tracer(tracer.into());
    let results = context
        .read_heavy(move |evm| Ok(evm.trace_block(&sealed.header, &transactions, only, options)?))
        .await?;
    let mut traces = Vec::new();
    for result in results {
        match result {
            TraceResult::Success { result: GethTrace::FlatCallTracer(calls), .. } => {
                traces.extend(calls);
            }
            TraceResult::Success { .. } => return Err(RpcError::Internal("not a flat trace")),
            TraceResult::Error { error, .. } => return Err(RpcError::Failed(error)),
        }
    }
    Ok(traces)
}

/// The calls of a block.
pub(crate) async fn of_block(
    context: &Context,
    height: Height,
) -> Result<Option<Vec<Trace>>, RpcError> {
    let _block = context.block_reads.acquire().await;
    match context.body(height).await? {
        Some(body) => traces(context, body.sealed, body.transactions, None).await.map(Some),
        None => Ok(None),
    }
}

pub(crate) async fn block(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<Vec<Trace>>, RpcError> {
    match context.eth_height(args.block(0)?).await? {
        Some(height) => of_block(&context, height).await,
        None => Ok(None),
    }
}

/// The calls of a transaction.
pub(crate) async fn of_transaction(
    context: &Context,
    hash: B256,
) -> Result<Option<Vec<Trace>>, RpcError> {
    let _block = context.block_reads.acquire().await;
    let Some(located) = locate(context, hash).await? else { return Ok(None) };
    let only = Some(located.index as usize);
    traces(context, located.sealed, located.transactions, only).await.map(Some)
}

pub(crate) async fn transaction(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<Vec<Trace>>, RpcError> {
    of_transaction(&context, args.required(0)?).await
}

pub(crate) async fn filter(context: Arc<Context>, args: Args) -> Result<Vec<Trace>, RpcError> {
    let filter: TraceFilter = args.object(0)?.ok_or_else(|| missing(0))?;
    let latest = context.heads().latest.0;
    let (from, to) = (filter.from_block.unwrap_or(0), filter.to_block.unwrap_or(latest));
    if from > to {
        return Err(RpcError::InvalidParams("invalid block range params".into()));
    }
    if to > latest {
        let text = "block range extends beyond current head block";
        return Err(RpcError::InvalidParams(text.into()));
    }
    if to - from >= MAX_BLOCKS {
        return Err(RpcError::TooLarge(format!(
            "query exceeds max block range {MAX_BLOCKS}, retry with the range {from}-{}",
            from + MAX_BLOCKS - 1
        )));
    }
    let matcher = filter.matcher();
    let mut skip = filter.after.unwrap_or(0);
    let most =
        filter.count.map_or(usize::MAX, |count| usize::try_from(count).unwrap_or(usize::MAX));
    let (mut found, mut bytes) = (Vec::new(), 0);
    for number in from..=to {
        for trace in of_block(&context, Height(number)).await?.unwrap_or_default() {
            if found.len() == most {
                return Ok(found);
            }
            if !matcher.matches(&trace.trace) {
                continue;
            }
            if skip > 0 {
                skip -= 1;
                continue;
            }
            bytes += serde_json::to_vec(&trace).map_or(0, |json| json.len());
            if bytes > context.services.limits.answer_bytes as usize {
                let text = "the traces are larger than a response may be, retry with fewer blocks";
                return Err(RpcError::TooLarge(text.into()));
            }
            found.push(trace);
        }
    }
    Ok(found)
}
