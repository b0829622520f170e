//! `debug_*`: traces and raw data.

use std::sync::Arc;

use alloy::eips::Encodable2718 as _;
use alloy_primitives::{B256, Bytes};
use alloy_rpc_types_trace::geth::GethDebugTracingOptions;
use ande_execution::{
    BlockOverrides, Call, ReceiptView, StateOverrides, Trace, TransactionTrace, Witness,
};
use serde::Deserialize;
use serde_json::Value;

use super::{
    args::{Args, missing},
    execution,
};
use crate::{
    RpcError,
    chain::{Body, Reference, block_rlp, locate},
    context::Context,
};

/// What `debug_traceCall` takes besides the options of a tracer.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct CallOptions {
    state_overrides: Option<StateOverrides>,
    block_overrides: Option<BlockOverrides>,
    tx_index: Option<Value>,
}

pub(crate) async fn trace_transaction(
    context: Arc<Context>,
    args: Args,
) -> Result<Trace, RpcError> {
    let hash: B256 = args.required(0)?;
    let options: GethDebugTracingOptions = args.object(1)?.unwrap_or_default();
    let _block = context.block_reads.acquire().await;
    let located = locate(&context, hash).await?;
    let located = located.ok_or_else(|| RpcError::Failed("transaction not found".into()))?;
    let (header, transactions) = (located.sealed, located.transactions);
    let only = located.index as usize;
    let mut traces = context
        .read_heavy(move |evm| {
            Ok(evm.trace_block(&header.header, &transactions, Some(only), &options)?)
        })
        .await?;
    traces.pop().map(|trace| trace.result).ok_or(RpcError::Internal("the trace is empty"))
}

pub(crate) async fn trace_call(context: Arc<Context>, args: Args) -> Result<Trace, RpcError> {
    let Call(tx) = args.object(0)?.ok_or_else(|| missing(0))?;
    let at = context.state_at(args.block(1)?).await?;
    let options: GethDebugTracingOptions = args.object(2)?.unwrap_or_default();
    let CallOptions { state_overrides, block_overrides, tx_index } =
        args.object(2)?.unwrap_or_default();
    drop(args);
    if tx_index.is_some() {
        return Err(RpcError::InvalidParams("invalid argument 2: txIndex is not supported".into()));
    }
    let request = execution::build(&context, tx, at, state_overrides, block_overrides)?;
    context.read_heavy(move |evm| Ok(evm.trace_call(request, &options)?)).await
}

pub(crate) async fn execution_witness(
    context: Arc<Context>,
    args: Args,
) -> Result<Witness, RpcError> {
    let _block = context.block_reads.acquire().await;
    let Body { sealed, transactions } = body(&context, args.block(0)?).await?;
    let parent = sealed.header.number.saturating_sub(1);
    context.read_trie(parent, move |evm| Ok(evm.witness(&sealed.header, &transactions)?)).await
}

/// The block of a parameter, or geth's error.
async fn body(context: &Context, reference: Reference) -> Result<Body, RpcError> {
    let found = match context.eth_height(reference).await? {
        Some(height) => context.body(height).await?,
        None => None,
    };
    found.ok_or_else(|| {
        let name = match reference {
            Reference::Hash(hash) => hash.to_string(),
            Reference::Block(tag) => match tag.as_number() {
                Some(number) => format!("#{number}"),
                None => tag.to_string(),
            },
        };
        RpcError::Failed(format!("block {name} not found"))
    })
}

async fn trace_block(
    context: &Context,
    reference: Reference,
    options: Option<GethDebugTracingOptions>,
) -> Result<Vec<TransactionTrace<Trace>>, RpcError> {
    let _block = context.block_reads.acquire().await;
    let body = body(context, reference).await?;
    if body.sealed.header.number == 0 {
        return Err(RpcError::Failed("genesis is not traceable".into()));
    }
    let options = options.unwrap_or_default();
    context
        .read_heavy(move |evm| {
            Ok(evm.trace_block(&body.sealed.header, &body.transactions, None, &options)?)
        })
        .await
}

pub(crate) async fn trace_block_by_number(
    context: Arc<Context>,
    args: Args,
) -> Result<Vec<TransactionTrace<Trace>>, RpcError> {
    trace_block(&context, Reference::Block(args.tag(0)?), args.object(1)?).await
}

pub(crate) async fn trace_block_by_hash(
    context: Arc<Context>,
    args: Args,
) -> Result<Vec<TransactionTrace<Trace>>, RpcError> {
    trace_block(&context, Reference::Hash(args.required(0)?), args.object(1)?).await
}

/// A node keeps no block that it refused.
pub(crate) async fn get_bad_blocks(_: Arc<Context>, _: Args) -> Result<[(); 0], RpcError> {
    Ok([])
}

pub(crate) async fn get_raw_header(context: Arc<Context>, args: Args) -> Result<Bytes, RpcError> {
    let body = body(&context, args.block(0)?).await?;
    Ok(alloy_rlp::encode(&body.sealed.header).into())
}

pub(crate) async fn get_raw_block(context: Arc<Context>, args: Args) -> Result<Bytes, RpcError> {
    Ok(block_rlp(&body(&context, args.block(0)?).await?))
}

/// EIP-2718 receipts with their blooms.
pub(crate) async fn get_raw_receipts(
    context: Arc<Context>,
    args: Args,
) -> Result<Vec<Bytes>, RpcError> {
    let _block = context.block_reads.acquire().await;
    let body = body(&context, args.block(0)?).await?;
    let receipts = context.indexed_receipts(body.sealed.header.number).await?;
    let encode = |stored: ReceiptView<'_>| Ok(stored.decode()?.envelope().encoded_2718().into());
    context.heavy_reads.run(move || receipts.iter().map(|stored| encode(stored?)).collect()).await
}
