//! `eth_*`: the chain, its blocks and transactions.

use std::sync::Arc;

use alloy::{
    eips::eip7910::EthConfig,
    rpc::types::{SyncInfo, SyncStatus, Transaction},
};
use alloy_primitives::{Address, B256, Bytes, U64, U256};
use ande_primitives::Height;

use super::args::Args;
use crate::{
    RpcError,
    chain::{Found, Reference, Timed, TimedBlock, eth_transaction, find},
    context::Context,
};

pub(crate) async fn chain_id(context: Arc<Context>, _: Args) -> Result<U64, RpcError> {
    Ok(U64::from(context.services.info.l2_chain_id))
}

/// The rules of the chain (EIP-7910).
pub(crate) async fn config(context: Arc<Context>, _: Args) -> Result<EthConfig, RpcError> {
    Ok(context.evm()?.config())
}

/// The node keeps no keys for others.
pub(crate) async fn accounts(_: Arc<Context>, _: Args) -> Result<Vec<Address>, RpcError> {
    Ok(Vec::new())
}

pub(crate) async fn block_number(context: Arc<Context>, _: Args) -> Result<U64, RpcError> {
    Ok(U64::from(context.heads().latest.0))
}

pub(crate) async fn syncing(context: Arc<Context>, _: Args) -> Result<SyncStatus, RpcError> {
    let set = context.current_set().await?;
    let highest = context.known_height(set.as_deref());
    let latest = context.heads().latest;
    let is_near = highest.0.saturating_sub(latest.0) <= context.services.limits.ready_lag;
    if is_near && context.knows_head(set.as_deref()) {
        return Ok(SyncStatus::None);
    }
    Ok(SyncStatus::Info(Box::new(SyncInfo {
        starting_block: U256::ZERO,
        current_block: U256::from(latest.0),
        highest_block: U256::from(highest.0),
        ..SyncInfo::default()
    })))
}

pub(crate) async fn get_block_by_number(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<TimedBlock>, RpcError> {
    let tag = args.tag(0)?;
    let full = args.optional(1)?.unwrap_or(false);
    match context.height_of_tag(tag) {
        Some(height) => context.eth_block(height, full).await,
        None => Ok(None),
    }
}

pub(crate) async fn get_block_by_hash(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<TimedBlock>, RpcError> {
    let hash: B256 = args.required(0)?;
    let full = args.optional(1)?.unwrap_or(false);
    match context.eth_height(Reference::Hash(hash)).await? {
        Some(height) => context.eth_block(height, full).await,
        None => Ok(None),
    }
}

/// A block named by its hash or, by methods that say so, its number.
async fn named(context: &Context, args: &Args, by_hash: bool) -> Result<Option<Height>, RpcError> {
    let reference =
        if by_hash { Reference::Hash(args.required(0)?) } else { Reference::Block(args.tag(0)?) };
    context.eth_height(reference).await
}

async fn transaction_count(
    context: &Context,
    args: &Args,
    by_hash: bool,
) -> Result<Option<U64>, RpcError> {
    let Some(height) = named(context, args, by_hash).await? else { return Ok(None) };
    let body = context.body(height).await?;
    Ok(body.map(|body| U64::from(body.transactions.len())))
}

pub(crate) async fn get_transaction_count_by_hash(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<U64>, RpcError> {
    transaction_count(&context, &args, true).await
}

pub(crate) async fn get_transaction_count_by_number(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<U64>, RpcError> {
    transaction_count(&context, &args, false).await
}

async fn uncle_count(
    context: &Context,
    args: &Args,
    by_hash: bool,
) -> Result<Option<U64>, RpcError> {
    Ok(named(context, args, by_hash).await?.map(|_| U64::ZERO))
}

pub(crate) async fn get_uncle_count_by_hash(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<U64>, RpcError> {
    uncle_count(&context, &args, true).await
}

pub(crate) async fn get_uncle_count_by_number(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<U64>, RpcError> {
    uncle_count(&context, &args, false).await
}

pub(crate) async fn get_uncle_by_hash(
    _: Arc<Context>,
    args: Args,
) -> Result<Option<TimedBlock>, RpcError> {
    let _: B256 = args.required(0)?;
    args.index(1).map(|_| None)
}

pub(crate) async fn get_uncle_by_number(
    _: Arc<Context>,
    args: Args,
) -> Result<Option<TimedBlock>, RpcError> {
    args.tag(0)?;
    args.index(1).map(|_| None)
}

async fn transaction_at(
    context: &Context,
    args: &Args,
    by_hash: bool,
) -> Result<Option<Timed<Transaction>>, RpcError> {
    let index = args.index(1)?;
    let Some(height) = named(context, args, by_hash).await? else { return Ok(None) };
    let Some(body) = context.body(height).await? else { return Ok(None) };
    let raw = usize::try_from(index).ok().and_then(|index| body.transactions.get(index));
    let tx = raw.map(|raw| eth_transaction(raw, Some((body.sealed.as_ref(), index)), None));
    Ok(tx.transpose()?.map(|tx| body.sealed.timed(tx)))
}

pub(crate) async fn get_transaction_by_block_hash(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<Timed<Transaction>>, RpcError> {
    transaction_at(&context, &args, true).await
}

pub(crate) async fn get_transaction_by_block_number(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<Timed<Transaction>>, RpcError> {
    transaction_at(&context, &args, false).await
}

pub(crate) async fn get_transaction_by_hash(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<Timed<Transaction>>, RpcError> {
    let hash: B256 = args.required(0)?;
    match find(&context, hash).await? {
        Some(Found::Included(located)) => {
            let position = (located.sealed.as_ref(), u64::from(located.index));
            Ok(Some(located.sealed.timed(eth_transaction(&located.raw, Some(position), None)?)))
        }
        Some(Found::Pooled(raw)) => Ok(Some(Timed::pending(eth_transaction(&raw, None, None)?))),
        None => Ok(None),
    }
}

/// The bytes of a transaction in a block or in the pool; `0x` for an unknown one, as geth does.
pub(crate) async fn get_raw_transaction(
    context: Arc<Context>,
    args: Args,
) -> Result<Bytes, RpcError> {
    let hash: B256 = args.required(0)?;
    Ok(match find(&context, hash).await? {
        Some(Found::Included(located)) => located.raw,
        Some(Found::Pooled(raw)) => raw,
        None => Bytes::new(),
    })
}
