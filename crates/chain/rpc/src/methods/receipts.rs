//! Receipts.

use std::sync::Arc;

use alloy::{consensus::Transaction as _, rpc::types::TransactionReceipt};
use alloy_primitives::B256;
use ande_execution::{BlockReceipts, ExecutedReceipt, IndexedReceipts};

use super::args::Args;
use crate::{
    RpcError,
    chain::{Body, Sealed, TimedReceipt, envelope, locate, receipts_of},
    context::Context,
};

/// A stored receipt of more bytes is a heavy read, because its logs are hashed for its Bloom filter.
/// A smaller one does not wait for a thread.
const SMALL_RECEIPT_BYTES: usize = 16 << 10;
/// No log is shorter in JSON.
const MIN_LOG_JSON: u64 = 340;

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
    let convert = move |receipts: &IndexedReceipts| {
        let stored = receipts.get(index)?;
        let receipt = eth_receipt(&sealed, &stored.decode()?, index, &raw, stored.first_log())?;
        Ok(Some(sealed.timed_receipt(receipt)))
    };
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
    if context.indexed_receipts(height.0).await?.log_count() * MIN_LOG_JSON > limit.into() {
        return Err(RpcError::ResponseTooBig(limit));
    }
    context
        .read_heavy(move |evm| {
            let receipts = all(&body, &*receipts_of(evm, height.0)?)?.into_iter();
            Ok(Some(receipts.map(|receipt| body.sealed.timed_receipt(receipt)).collect()))
        })
        .await
}

/// The receipts of a block in Ethereum's form.
pub(crate) fn all(
    body: &Body,
    receipts: &BlockReceipts,
) -> Result<Vec<TransactionReceipt>, RpcError> {
    let mut first_log = 0;
    let indexed = body.transactions.iter().enumerate();
    indexed
        .map(|(index, raw)| {
            let receipt = convert_at(&body.sealed, receipts, index, raw, first_log)?;
            first_log += receipt.inner.logs().len() as u64;
            Ok(receipt)
        })
        .collect()
}

fn convert_at(
    sealed: &Sealed,
    receipts: &BlockReceipts,
    index: usize,
    raw: &[u8],
    first_log: u64,
) -> Result<TransactionReceipt, RpcError> {
    let executed = receipts.receipts.get(index).ok_or_else(|| {
        tracing::error!(number = sealed.header.number, index, "a receipt is missing");
        RpcError::Internal("a receipt of the block is missing")
    })?;
    eth_receipt(sealed, executed, index, raw, first_log)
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
