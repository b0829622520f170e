//! `eth_call` and its kin.

use std::sync::Arc;

use alloy::{
    eips::{BlockNumberOrTag, eip2930::AccessListResult},
    rpc::types::{TransactionRequest, simulate::SimulatedBlock},
};
use alloy_primitives::{Bytes, U64};
use ande_execution::{BlockOverrides, Call, CallRequest, SimulationRequest, StateOverrides};

use super::args::{Args, missing};
use crate::{
    RpcError, RpcLimits,
    chain::{Body, Sealed, StateAt, eth_block},
    context::Context,
};

/// Estimates are for a transaction, and that can only run in a block after the latest one.
const ESTIMATED_IN: BlockNumberOrTag = BlockNumberOrTag::Pending;

/// Reads the call in argument 0, and the block and overrides from argument `block` on. It consumes
/// the arguments, so that they are freed while the request waits for a core.
pub(super) async fn request(
    context: &Context,
    args: Args,
    block: usize,
    default: BlockNumberOrTag,
) -> Result<CallRequest, RpcError> {
    let Call(tx) = args.object(0)?.ok_or_else(|| missing(0))?;
    let at = context.state_at(args.block_or(block, default)?).await?;
    build(context, tx, at, args.object(block + 1)?, args.object(block + 2)?)
}

pub(crate) fn build(
    context: &Context,
    tx: TransactionRequest,
    at: StateAt,
    state_overrides: Option<StateOverrides>,
    block_overrides: Option<BlockOverrides>,
) -> Result<CallRequest, RpcError> {
    if tx.input.unique_input().is_err() {
        return Err(RpcError::Failed(
            "both \"data\" and \"input\" are set and not equal. Please use \"input\" to pass \
             transaction call data"
                .into(),
        ));
    }
    if tx.gas_price.is_some()
        && (tx.max_fee_per_gas.is_some() || tx.max_priority_fee_per_gas.is_some())
    {
        return Err(RpcError::Failed(
            "both gasPrice and (maxFeePerGas or maxPriorityFeePerGas) specified".into(),
        ));
    }
    let gas_cap = context.services.limits.call_gas;
    let StateAt { number, pending } = at;
    let state_overrides = state_overrides.map(|overrides| overrides.0);
    Ok(CallRequest { tx, at: number, pending, block_overrides, state_overrides, gas_cap })
}

pub(crate) async fn call(context: Arc<Context>, args: Args) -> Result<Bytes, RpcError> {
    let request = request(&context, args, 1, BlockNumberOrTag::Latest).await?;
    context.read_heavy(move |evm| Ok(evm.call(request)?)).await
}

pub(crate) async fn estimate_gas(context: Arc<Context>, args: Args) -> Result<U64, RpcError> {
    let request = request(&context, args, 1, ESTIMATED_IN).await?;
    context.read_heavy(move |evm| Ok(U64::from(evm.estimate_gas(request)?))).await
}

pub(crate) async fn create_access_list(
    context: Arc<Context>,
    args: Args,
) -> Result<AccessListResult, RpcError> {
    let request = request(&context, args, 1, ESTIMATED_IN).await?;
    context.read_heavy(move |evm| Ok(evm.create_access_list(request)?)).await
}

pub(crate) async fn simulate(
    context: Arc<Context>,
    args: Args,
) -> Result<Vec<SimulatedBlock>, RpcError> {
    let payload: SimulationRequest = args.object(0)?.ok_or_else(|| missing(0))?;
    let at = context.state_at(args.block(1)?).await?;
    drop(args);
    let RpcLimits { call_gas, answer_bytes, .. } = context.services.limits;
    let block_time = context.services.info.block_time.now();
    let full = payload.return_full_transactions;
    let shown = move |simulated: ande_execution::SimulatedBlock| {
        let ande_execution::SimulatedBlock { header, transactions, senders, calls, withdrawals } =
            simulated;
        let body = Body { sealed: Sealed::new(header.hash_slow(), header), transactions };
        let mut inner = eth_block(&body, full, |index| senders.get(index).copied())?;
        inner.withdrawals = Some(withdrawals.into());
        Ok(SimulatedBlock { inner, calls })
    };
    context
        .read_heavy(move |evm| {
            evm.simulate(at.number, payload, block_time, call_gas, answer_bytes)?
                .into_iter()
                .map(shown)
                .collect()
        })
        .await
}
