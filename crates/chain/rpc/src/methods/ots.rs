//! `ots_*`: what the explorer Otterscan asks of a node, except its
//! [search by address](super::ots_search).

use std::{ops::Range, sync::Arc};

use alloy::{
    consensus::Transaction as _,
    rpc::types::{Block, BlockTransactions},
};
use alloy_primitives::{Address, B256, Bytes, U256, keccak256};
use alloy_rpc_types_trace::{
    otterscan::{
        BlockDetails, ContractCreator, InternalIssuance, InternalOperation, OperationType,
        OtsBlock, OtsBlockTransactions, OtsReceipt, OtsTransactionReceipt, TraceEntry,
    },
    parity::{
        Action, CallType, CreationMethod, LocalizedTransactionTrace, TraceOutput, TransactionTrace,
    },
};
use ande_execution::IndexedReceipts;
use ande_primitives::{Height, Transactions};

use super::{args::Args, receipts::eth_receipt, trace};
use crate::{
    RpcError,
    chain::{Body, TimedHeader, block_size, envelope, eth_block, eth_transaction},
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
    let Some(body) = context.body(height).await? else { return Ok(None) };
    Ok(Some(body.sealed.timed_header(without_transactions(&body)?.header)))
}

/// Converts a block without hashing or decoding its transactions.
fn without_transactions(body: &Body) -> Result<Block, RpcError> {
    let empty = Body { sealed: body.sealed.clone(), transactions: Transactions::default() };
    let mut block = eth_block(&empty, false, |_| None)?;
    block.header.size = Some(U256::from(block_size(&body.sealed.header, &body.transactions)));
    Ok(block)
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

/// Runs `read` on a block and its receipts, whose logs are not decoded.
async fn read_block<T: Send + 'static>(
    context: &Context,
    height: Option<Height>,
    read: impl FnOnce(&Body, &IndexedReceipts) -> Result<T, RpcError> + Send + 'static,
) -> Result<Option<T>, RpcError> {
    let Some(height) = height else { return Ok(None) };
    let _block = context.block_reads.acquire().await;
    let Some(body) = context.body(height).await? else { return Ok(None) };
    // An empty block needs no receipts, which may be pruned.
    let receipts = match body.transactions.is_empty() {
        true => Arc::default(),
        false => context.indexed_receipts(height.0).await?,
    };
    context.heavy_reads.run(move || read(&body, &receipts).map(Some)).await
}

/// A block, by number or hash, with the sum of its fees. Nobody is rewarded for a block.
pub(crate) async fn get_block_details(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<BlockDetails>, RpcError> {
    let height = context.eth_height(args.required_reference(0)?).await?;
    let read = |body: &Body, receipts: &IndexedReceipts| {
        let mut fees = U256::ZERO;
        for (raw, receipt) in body.transactions.iter().zip(receipts.iter()) {
            let price = envelope(raw)?.effective_gas_price(body.sealed.header.base_fee_per_gas);
            fees += U256::from(receipt?.gas_used) * U256::from(price);
        }
        let block = without_transactions(body)?;
        let mut details = BlockDetails::new(block, InternalIssuance::default(), fees);
        details.block.transaction_count = body.transactions.len();
        Ok(details)
    };
    read_block(&context, height, read).await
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
    let read = move |body: &Body, stored: &IndexedReceipts| {
        let Body { sealed, transactions: raws } = body;
        let (mut transactions, mut receipts) = (Vec::new(), Vec::new());
        for index in page(raws.len(), number, size) {
            let (raw, mut executed) = (&raws[index], stored.get(index)?.decode()?);
            // The response has neither the logs nor their Bloom filter, which is expensive.
            executed.receipt.logs = Vec::new();
            let receipt = eth_receipt(sealed, &executed, index, raw, 0)?;
            let receipt = receipt.map_inner(|inner| OtsReceipt {
                status: inner.status(),
                cumulative_gas_used: inner.cumulative_gas_used(),
                logs: None,
                logs_bloom: None,
                r#type: inner.tx_type() as u8,
            });
            receipts
                .push(OtsTransactionReceipt { receipt, timestamp: Some(sealed.header.timestamp) });
            let position = Some((sealed.as_ref(), index as u64));
            transactions.push(eth_transaction(raw, position, Some(executed.sender))?);
        }
        let transactions = BlockTransactions::Full(transactions);
        let block = Block { transactions, ..without_transactions(body)? };
        let fullblock = OtsBlock { block, transaction_count: raws.len() };
        Ok(OtsBlockTransactions { fullblock, receipts })
    };
    read_block(&context, height, read).await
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
    let read = move |body: &Body, receipts: &IndexedReceipts| {
        for (raw, receipt) in body.transactions.iter().zip(receipts.iter()) {
            if receipt?.sender == sender && envelope(raw)?.nonce() == nonce {
                return Ok(Some(keccak256(raw)));
            }
        }
        Ok(None)
    };
    Ok(read_block(&context, found, read).await?.flatten())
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
