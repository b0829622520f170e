//! `eth_fillTransaction`: completes a transaction so that a wallet only has to sign it.

use std::sync::Arc;

use alloy::{
    consensus::{EthereumTxEnvelope, TxEip4844, TxType},
    eips::{BlockNumberOrTag, Encodable2718 as _},
    rpc::types::{TransactionInput, TransactionRequest},
};
use alloy_primitives::{Bytes, TxKind, U256};
use ande_execution::Call;
use serde::Serialize;

use super::{
    args::{Args, missing},
    execution, fees, state,
};
use crate::{RpcError, chain::Reference, context::Context};

/// The transaction with a signature of zeros, as geth returns it.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Filled {
    raw: Bytes,
    tx: EthereumTxEnvelope<TxEip4844>,
}

pub(crate) async fn fill_transaction(
    context: Arc<Context>,
    args: Args,
) -> Result<Filled, RpcError> {
    let Call(mut tx) = args.object(0)?.ok_or_else(|| missing(0))?;
    drop(args);
    let failed = |text: &str| Err(RpcError::Failed(text.into()));
    if tx.has_eip4844_fields() {
        return failed("transaction type not supported");
    }
    let at = context.state_at(Reference::Block(BlockNumberOrTag::Pending)).await?;
    fill_fees(&context, &mut tx).await?;
    let mut request = execution::build(&context, tx, at, None, None)?;
    let tx = &mut request.tx;
    let want = context.services.info.l2_chain_id;
    if let Some(have) = tx.chain_id.replace(want).filter(|have| *have != want) {
        return failed(&format!("chainId does not match node's (have={have}, want={want})"));
    }
    let input = tx.input.input().cloned().unwrap_or_default();
    if tx.to.get_or_insert(TxKind::Create).is_create() && input.is_empty() {
        return failed("contract creation without any data provided");
    }
    tx.input = TransactionInput::new(input);
    tx.value.get_or_insert(U256::ZERO);
    if tx.nonce.is_none() {
        tx.nonce = Some(state::nonce(&context, tx.from.unwrap_or_default(), at).await?);
    }
    let mut tx = tx.clone();
    if tx.gas.is_none() {
        tx.gas = Some(context.read_heavy(move |evm| Ok(evm.estimate_gas(request)?)).await?);
    }
    let tx = tx.build_typed_simulate_transaction();
    let tx = tx.map_err(|error| RpcError::Failed(error.to_string()))?;
    Ok(Filled { raw: tx.encoded_2718().into(), tx })
}

/// Fills in the fee fields of the transaction's type. As in geth, the default cap leaves room for the
/// base fee to double.
async fn fill_fees(context: &Context, tx: &mut TransactionRequest) -> Result<(), RpcError> {
    let has_caps = tx.max_fee_per_gas.is_some() || tx.max_priority_fee_per_gas.is_some();
    let has_one_price = tx.gas_price.is_some()
        || !has_caps && tx.transaction_type.is_some_and(|kind| kind < TxType::Eip1559 as u8);
    if has_one_price {
        if tx.authorization_list.is_some() {
            return Err(RpcError::Failed("both gasPrice and authorizationList specified".into()));
        }
        if tx.transaction_type == Some(TxType::Eip2930 as u8) {
            tx.access_list.get_or_insert_default();
        }
        tx.gas_price.get_or_insert(fees::suggested_price(context).await?);
        return Ok(());
    }
    let base_fee = u128::from(context.evm()?.next_base_fee());
    let tip = *tx.max_priority_fee_per_gas.get_or_insert(fees::suggested_tip(context).await?);
    let cap = *tx.max_fee_per_gas.get_or_insert(tip.saturating_add(2 * base_fee));
    if cap < tip {
        let text = format!("maxFeePerGas ({cap:#x}) < maxPriorityFeePerGas ({tip:#x})");
        return Err(RpcError::Failed(text));
    }
    Ok(())
}
