//! `ots_*`: what the explorer Otterscan asks of a node, except its
//! [search by address](super::ots_search).

use std::{ops::Range, sync::Arc};

use alloy::{
    consensus::Transaction as _,
    rpc::types::{Block, BlockTransactions, TransactionReceipt},
};
use alloy_primitives::{Address, B256, Bytes, U256};
use alloy_rpc_types_trace::{
    otterscan::{
        BlockDetails, ContractCreator, InternalIssuance, InternalOperation, OperationType,
        OtsBlock, OtsBlockTransactions, OtsReceipt, OtsTransactionReceipt, TraceEntry,
    },
    parity::{
        Action, CallType, CreationMethod, LocalizedTransactionTrace, TraceOutput, TransactionTrace,
    },
};
use ande_primitives::Height;

use super::{args::Args, receipts, trace};
use crate::{
    RpcError,
    chain::{TimedHeader, eth_block},
    context::Context,
};

/// Version of the interface that Otterscan asks for.
const API_LEVEL: u64 = 8;

pub(crate) async fn get_api_level(_: Arc<Context>, _: Args) -> Result<u64, RpcError> {
    Ok(API_LEVEL)
}

pub(crate) async fn has_code(context: Arc<Context>, args: Args) -> Result<bool, RpcError> {
    let address: Address = args.required(0)?;
    // Otterscan names blocks by JSON numbers.
    let block = args.block(1).or_else(|_| args.required_reference(1))?;
    let at = context.state_at(block).await?;
    context.read(move |evm| Ok(!evm.code(at.number, address)?.is_empty())).await
}

pub(crate) async fn get_header_by_number(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<TimedHeader>, RpcError> {
    let Some(height) = context.eth_height(args.required_reference(0)?).await? else {
        return Ok(None);
    };
    Ok(context.eth_block(height, false).await?.map(|block| block.header))
}

/// The frames whose effects stayed: neither they nor what called them failed.
fn effective(
    traces: Vec<LocalizedTransactionTrace>,
) -> impl Iterator<Item = LocalizedTransactionTrace> {
    let mut failed: Option<(Option<B256>, Vec<usize>)> = None;
    traces.into_iter().filter(move |one| {
        let (hash, place) = (one.transaction_hash, &one.trace.trace_address);
        // A frame comes before those that it calls.
        if failed.as_ref().is_some_and(|(of, above)| *of == hash && place.starts_with(above)) {
            return false;
        }
        failed = one.trace.error.is_some().then(|| (hash, place.clone()));
        failed.is_none()
    })
}

fn operation(trace: &TransactionTrace) -> Option<InternalOperation> {
    let (r#type, from, to, value) = match &trace.action {
        Action::Selfdestruct(end) => {
            (OperationType::OpSelfDestruct, end.address, end.refund_address, end.balance)
        }
        // The transaction itself is not internal.
        _ if trace.trace_address.is_empty() => return None,
        Action::Call(call) if call.call_type == CallType::Call && !call.value.is_zero() => {
            (OperationType::OpTransfer, call.from, call.to, call.value)
        }
        Action::Create(create) => {
            let Some(TraceOutput::Create(created)) = &trace.result else { return None };
            let r#type = match create.creation_method {
                CreationMethod::Create2 => OperationType::OpCreate2,
                _ => OperationType::OpCreate,
            };
            (r#type, create.from, created.address, create.value)
        }
        _ => return None,
    };
    Some(InternalOperation { r#type, from, to, value })
}

pub(crate) async fn get_internal_operations(
    context: Arc<Context>,
    args: Args,
) -> Result<Vec<InternalOperation>, RpcError> {
    let traces = trace::of_transaction(&context, args.required(0)?).await?.unwrap_or_default();
    Ok(effective(traces).filter_map(|one| operation(&one.trace)).collect())
}

/// What a failed transaction gave back, nothing for others.
pub(crate) async fn get_transaction_error(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<Bytes>, RpcError> {
    let traces = trace::of_transaction(&context, args.required(0)?).await?;
    Ok(traces.map(|traces| {
        let failed = traces.into_iter().next().filter(|root| root.trace.error.is_some());
        let output = failed.and_then(|root| root.trace.result);
        output.map(|output| output.output().clone()).unwrap_or_default()
    }))
}

/// A frame of the tree that Otterscan draws. A creation that failed has no address.
fn entry(trace: &TransactionTrace) -> Option<TraceEntry> {
    let (r#type, from, to, value, input) = match &trace.action {
        Action::Create(create) => {
            let salted = create.creation_method == CreationMethod::Create2;
            let to = trace
                .result
                .as_ref()
                .and_then(TraceOutput::as_create)
                .map(|created| created.address);
            let r#type = if salted { "CREATE2" } else { "CREATE" };
            (r#type, create.from, to.unwrap_or_default(), create.value, create.init.clone())
        }
        Action::Selfdestruct(end) => {
            ("SELFDESTRUCT", end.address, end.refund_address, end.balance, Bytes::new())
        }
        Action::Call(_) | Action::Reward(_) => return TraceEntry::from_transaction_trace(trace),
    };
    Some(TraceEntry {
        r#type: r#type.to_owned(),
        depth: u32::try_from(trace.trace_address.len()).ok()?,
        from,
        to,
        value: Some(value),
        input,
        output: trace.result.as_ref().map(|result| result.output().clone()).unwrap_or_default(),
    })
}

pub(crate) async fn trace_transaction(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<Vec<TraceEntry>>, RpcError> {
    let traces = trace::of_transaction(&context, args.required(0)?).await?;
    let entries = |traces: Vec<LocalizedTransactionTrace>| {
        traces.iter().filter_map(|one| entry(&one.trace)).collect()
    };
    Ok(traces.map(entries))
}

/// A block with its receipts.
async fn executed(
    context: &Context,
    height: Option<Height>,
    full: bool,
) -> Result<Option<(Block, Vec<TransactionReceipt>)>, RpcError> {
    let Some(height) = height else { return Ok(None) };
    let _block = context.block_reads.acquire().await;
    let Some(body) = context.body(height).await? else { return Ok(None) };
    // The genesis has none.
    let stored = match body.transactions.is_empty() {
        true => None,
        false => Some(context.receipts(height.0).await?),
    };
    context
        .heavy_reads
        .run(move || {
            let receipts = stored.map_or(Ok(Vec::new()), |stored| receipts::all(&body, &stored))?;
            let sender = |index: usize| receipts.get(index).map(|receipt| receipt.from);
            Ok(Some((eth_block(&body, full, sender)?, receipts)))
        })
        .await
}

/// A block, by number or hash, with the sum of its fees. Nobody is rewarded for a block.
pub(crate) async fn get_block_details(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<BlockDetails>, RpcError> {
    let height = context.eth_height(args.required_reference(0)?).await?;
    let Some((block, receipts)) = executed(&context, height, false).await? else {
        return Ok(None);
    };
    let fee =
        |one: &TransactionReceipt| U256::from(one.gas_used) * U256::from(one.effective_gas_price);
    let fees = receipts.iter().map(fee).sum();
    Ok(Some(BlockDetails::new(block, InternalIssuance::default(), fees)))
}

/// The transactions of a page. The last ones of the block are on the first page.
fn page(transactions: usize, number: u64, size: u64) -> Range<usize> {
    let count = |many: u64| usize::try_from(many).unwrap_or(usize::MAX);
    let end = transactions.saturating_sub(count(number.saturating_mul(size)));
    end.saturating_sub(count(size))..end
}

pub(crate) async fn get_block_transactions(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<OtsBlockTransactions>, RpcError> {
    let height = context.eth_height(args.required_reference(0)?).await?;
    let (number, size) = (args.index(1)?, args.index(2)?);
    let Some((block, receipts)) = executed(&context, height, true).await? else {
        return Ok(None);
    };
    let timestamp = Some(block.header.timestamp);
    let page = page(receipts.len(), number, size);
    let receipts = receipts[page.clone()].iter().cloned().map(|receipt| {
        let receipt = receipt.map_inner(|inner| OtsReceipt {
            status: inner.status(),
            cumulative_gas_used: inner.cumulative_gas_used(),
            logs: None,
            logs_bloom: None,
            r#type: inner.tx_type() as u8,
        });
        OtsTransactionReceipt { receipt, timestamp }
    });
    let receipts = receipts.collect();
    let mut fullblock: OtsBlock = block.into();
    if let BlockTransactions::Full(all) = &mut fullblock.block.transactions {
        *all = all.drain(page).collect();
    }
    Ok(Some(OtsBlockTransactions { fullblock, receipts }))
}

/// The first block after which `holds` is true. It has to stay so.
fn first_block(
    latest: u64,
    holds: impl Fn(u64) -> Result<bool, RpcError>,
) -> Result<Option<Height>, RpcError> {
    if !holds(latest)? {
        return Ok(None);
    }
    let (mut low, mut high) = (0, latest);
    while low < high {
        let middle = low + (high - low) / 2;
        if holds(middle)? {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    Ok(Some(Height(low)))
}

pub(crate) async fn get_transaction_by_sender_and_nonce(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<B256>, RpcError> {
    let (sender, nonce): (Address, _) = (args.required(0)?, args.index(1)?);
    let latest = context.heads().latest.0;
    let found = context
        .read_heavy(move |evm| {
            first_block(latest, |number| Ok(evm.account(number, sender)?.nonce > nonce))
        })
        .await?;
    let Some((block, _)) = executed(&context, found, true).await? else { return Ok(None) };
    let mut all = block.transactions.into_transactions();
    let sent = all.find(|it| it.inner.signer() == sender && it.nonce() == nonce);
    Ok(sent.map(|transaction| *transaction.inner.tx_hash()))
}

/// Who created a contract, and in which transaction; none for those of the genesis.
pub(crate) async fn get_contract_creator(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<ContractCreator>, RpcError> {
    let contract: Address = args.required(0)?;
    let latest = context.heads().latest.0;
    let found = context
        .read_heavy(move |evm| {
            first_block(latest, |number| Ok(!evm.code(number, contract)?.is_empty()))
        })
        .await?;
    let Some(height) = found else { return Ok(None) };
    let traces = trace::of_block(&context, height).await?.unwrap_or_default();
    let creation = effective(traces).find_map(|one| match (one.trace.action, one.trace.result) {
        (Action::Create(create), Some(TraceOutput::Create(created)))
            if created.address == contract =>
        {
            Some(ContractCreator { hash: one.transaction_hash?, creator: create.from })
        }
        _ => None,
    });
    Ok(creation)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_begin_at_the_end_of_the_block() {
        assert_eq!([0, 1, 2, 3].map(|number| page(5, number, 2)), [3..5, 1..3, 0..1, 0..0]);
        assert_eq!(page(5, u64::MAX, u64::MAX), 0..0);
    }

    #[test]
    fn the_first_block_is_found() {
        for first in 0..7 {
            assert_eq!(first_block(6, |number| Ok(number >= first)).unwrap(), Some(Height(first)));
        }
        assert_eq!(first_block(6, |_| Ok(false)).unwrap(), None);
    }
}
