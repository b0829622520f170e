//! Receipts.

use std::sync::Arc;

use alloy::{consensus::Transaction as _, rpc::types::TransactionReceipt};
use alloy_primitives::B256;
use ande_execution::{ExecutedReceipt, IndexedReceipts};

use super::args::Args;
use crate::{
    RpcError,
    chain::{LOG_JSON_BYTES, Sealed, TimedReceipt, envelope, locate},
    context::Context,
};

/// A stored receipt of more bytes is a heavy read, because its logs are hashed for its Bloom filter.
/// A smaller one does not wait for a thread.
const SMALL_RECEIPT_BYTES: usize = 16 << 10;

pub(crate) async fn get_transaction_receipt(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<TimedReceipt>, RpcError> {
    receipt(&context, args.required(0)?).await
}

/// The receipt of a transaction in a block that clients see.
pub(crate) async fn receipt(
    context: &Context,
    hash: B256,
) -> Result<Option<TimedReceipt>, RpcError> {
    let Some(located) = locate(context, hash).await? else { return Ok(None) };
    // The call holds neither the block nor its receipts while it waits.
    let (sealed, index) = (located.sealed.clone(), located.index as usize);
    let (number, raw) = (located.height.0, located.raw.to_vec());
    drop(located);
    let convert =
        move |receipts: &IndexedReceipts| timed_receipt(&sealed, receipts, index, &raw).map(Some);
    let receipts = context.indexed_receipts(number).await?;
    if receipts.get(index)?.size() <= SMALL_RECEIPT_BYTES {
        return convert(&receipts);
    }
    drop(receipts);
    let _block = context.block_reads.acquire().await;
    let receipts = context.indexed_receipts(number).await?;
    context.heavy_reads.run(move || convert(&receipts)).await
}

pub(crate) async fn get_block_receipts(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<Vec<TimedReceipt>>, RpcError> {
    let Some(height) = context.eth_height(args.block(0)?).await? else { return Ok(None) };
    let _block = context.block_reads.acquire().await;
    let Some(body) = context.body(height).await? else { return Ok(None) };
    let limit = context.services.limits.answer_bytes;
    let receipts = context.indexed_receipts(height.0).await?;
    if receipts.log_count() * LOG_JSON_BYTES as u64 > limit.into() {
        return Err(RpcError::ResponseTooBig(limit));
    }
    let convert = move || {
        let all = body.transactions.iter().enumerate();
        all.map(|(index, raw)| timed_receipt(&body.sealed, &receipts, index, raw)).collect()
    };
    context.heavy_reads.run(convert).await.map(Some)
}

/// Decodes and converts the receipt of the transaction `raw`, which has this index in its block.
fn timed_receipt(
    sealed: &Sealed,
    receipts: &IndexedReceipts,
    index: usize,
    raw: &[u8],
) -> Result<TimedReceipt, RpcError> {
    let stored = receipts.get(index)?;
    let receipt = eth_receipt(sealed, &stored.decode()?, index, raw, stored.first_log())?;
    Ok(sealed.timed_receipt(receipt))
}

/// Converts the receipt of the transaction `raw` to Ethereum's form. `first_log` is the number of
/// logs in the block before the transaction.
pub(crate) fn eth_receipt(
    sealed: &Sealed,
    executed: &ExecutedReceipt,
    index: usize,
    raw: &[u8],
    first_log: u64,
) -> Result<TransactionReceipt, RpcError> {
    let transaction = envelope(raw)?;
    let hash = *transaction.tx_hash();
    let mut log_index = first_log;
    let inner = executed.envelope().map_logs(|log| {
        let log = sealed.log((index as u64, hash), log_index, log);
        log_index += 1;
        log
    });
    Ok(TransactionReceipt {
        inner,
        transaction_hash: hash,
        transaction_index: Some(index as u64),
        block_hash: Some(sealed.hash),
        block_number: Some(sealed.header.number),
        gas_used: executed.gas_used,
        effective_gas_price: transaction.effective_gas_price(sealed.header.base_fee_per_gas),
        blob_gas_used: None,
        blob_gas_price: None,
        from: executed.sender,
        to: transaction.to(),
        contract_address: executed.contract_address,
    })
}
