//! `trace_*`: call traces in Parity's format, for indexers that do not use geth's.

use std::sync::Arc;

use alloy::eips::BlockNumberOrTag;
use alloy_primitives::B256;
use alloy_rpc_types_trace::{
    filter::TraceFilter,
    parity::{
        LocalizedTransactionTrace as Trace, TraceResults, TraceResultsWithTransactionHash,
        TraceType,
    },
};
use ande_execution::{TraceTypes, TransactionTrace};
use ande_primitives::{Height, Transactions};
use serde::Deserialize as _;
use serde_json::{Map, Value};

use super::{
    args::{self, Args, invalid, missing},
    execution, logs,
};
use crate::{
    RpcError,
    chain::{Sealed, locate},
    context::Context,
};

/// Maximum number of blocks per search, as in reth. All their transactions are re-executed.
const MAX_BLOCKS: u64 = 100;

/// Executes a block's transactions again, and returns the traces of all of them or of `only` one.
async fn replay(
    context: &Context,
    sealed: Arc<Sealed>,
    transactions: Transactions,
    only: Option<usize>,
    types: TraceTypes,
) -> Result<Vec<TransactionTrace<TraceResults>>, RpcError> {
    // This also covers the genesis, which has no state before it.
    if transactions.is_empty() {
        return Ok(Vec::new());
    }
    context
        .read_heavy(move |evm| Ok(evm.replay_block(&sealed.header, &transactions, only, types)?))
        .await
}

/// The calls of a block's transactions, or those of `only` one.
async fn traces(
    context: &Context,
    sealed: Arc<Sealed>,
    transactions: Transactions,
    only: Option<usize>,
) -> Result<Vec<Trace>, RpcError> {
    let (block_hash, block_number) = (Some(sealed.hash), Some(sealed.header.number));
    let types = TraceTypes::from_iter([TraceType::Trace]);
    let replayed = replay(context, sealed, transactions, only, types).await?;
    let calls = replayed.into_iter().zip(only.unwrap_or(0) as u64..).flat_map(|(one, index)| {
        let (transaction_hash, transaction_position) = (Some(one.tx_hash), Some(index));
        one.result.trace.into_iter().map(move |trace| Trace {
            trace,
            block_hash,
            block_number,
            transaction_hash,
            transaction_position,
        })
    });
    Ok(calls.collect())
}

pub(crate) async fn call(context: Arc<Context>, args: Args) -> Result<TraceResults, RpcError> {
    let types: TraceTypes = args.required(1)?;
    let request = execution::request(&context, args, 2, BlockNumberOrTag::Latest).await?;
    context.read_heavy(move |evm| Ok(evm.replay_call(request, types)?)).await
}

pub(crate) async fn replay_transaction(
    context: Arc<Context>,
    args: Args,
) -> Result<TraceResults, RpcError> {
    let (hash, types) = (args.required(0)?, args.required(1)?);
    let _block = context.block_reads.acquire().await;
    let located = locate(&context, hash).await?;
    let located = located.ok_or_else(|| RpcError::Failed("transaction not found".into()))?;
    let only = Some(located.index as usize);
    let mut traces = replay(&context, located.sealed, located.transactions, only, types).await?;
    traces.pop().map(|trace| trace.result).ok_or(RpcError::Internal("the trace is empty"))
}

pub(crate) async fn replay_block_transactions(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<Vec<TraceResultsWithTransactionHash>>, RpcError> {
    let types = args.required(1)?;
    let Some(height) = context.eth_height(args.block(0)?).await? else { return Ok(None) };
    let _block = context.block_reads.acquire().await;
    let Some(body) = context.body(height).await? else { return Ok(None) };
    let traces = replay(&context, body.sealed, body.transactions, None, types).await?;
    let with_hash = |one: TransactionTrace<_>| TraceResultsWithTransactionHash {
        full_trace: one.result,
        transaction_hash: one.tx_hash,
    };
    Ok(Some(traces.into_iter().map(with_hash).collect()))
}

/// The calls of a block.
pub(crate) async fn of_block(
    context: &Context,
    height: Height,
) -> Result<Option<Vec<Trace>>, RpcError> {
    let _block = context.block_reads.acquire().await;
    calls_of(context, height).await
}

/// Like [`of_block`], for a caller that holds a permit of `block_reads`.
async fn calls_of(context: &Context, height: Height) -> Result<Option<Vec<Trace>>, RpcError> {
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
    let mut fields: Map<String, Value> = args.object(0)?.ok_or_else(|| missing(0))?;
    let mut bound = |name, default| {
        let tag = match fields.remove(name).filter(|value| !value.is_null()) {
            Some(value) => match args::number(&value) {
                Some(number) => number.into(),
                None => args::tag(&value, 0)?,
            },
            None => default,
        };
        Ok::<_, RpcError>(logs::number_of(&context, Some(tag)))
    };
    let from = bound("fromBlock", BlockNumberOrTag::Earliest)?;
    let to = bound("toBlock", BlockNumberOrTag::Latest)?;
    let filter =
        TraceFilter::deserialize(fields).map_err(|error| invalid(0, &error.to_string()))?;
    let latest = context.heads().latest.0;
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
    // The permit also covers the traces found so far, so it must not go between two blocks.
    let _block = context.block_reads.acquire().await;
    for number in from..=to {
        for trace in calls_of(&context, Height(number)).await?.unwrap_or_default() {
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
