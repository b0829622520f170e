//! Receipts.

use std::sync::Arc;

use alloy::{
    consensus::Transaction as _,
    rpc::types::{Log, TransactionReceipt},
};
use alloy_primitives::B256;
use ande_execution::{BlockReceipts, ExecutedReceipt};

use super::args::Args;
use crate::{
    RpcError,
    chain::{Body, Located, Sealed, TimedReceipt, envelope, locate},
    context::Context,
};

/// A receipt with more logs is a heavy read, because they are hashed for its bloom filter. Others do not wait for a place.
const FEW_LOGS: usize = 100;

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
    {
        let Some((located, receipts)) = load(context, hash).await? else { return Ok(None) };
        let executed = receipts.receipts.get(located.index as usize);
        if executed.is_none_or(|it| it.receipt.logs.len() <= FEW_LOGS) {
            return convert(&located, &receipts).map(Some);
        }
    }
    // Loaded again, so that the block does not stay in memory while the call waits.
    let _block = context.block_reads.acquire().await;
    let Some((located, receipts)) = load(context, hash).await? else { return Ok(None) };
    context.heavy_reads.run(move || convert(&located, &receipts).map(Some)).await
}

async fn load(
    context: &Context,
    hash: B256,
) -> Result<Option<(Located, Arc<BlockReceipts>)>, RpcError> {
    let Some(located) = locate(context, hash).await? else { return Ok(None) };
    let receipts = context.receipts(located.height.0).await?;
    Ok(Some((located, receipts)))
}

pub(crate) async fn get_block_receipts(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<Vec<TimedReceipt>>, RpcError> {
    let Some(height) = context.eth_height(args.block(0)?).await? else { return Ok(None) };
    let _block = context.block_reads.acquire().await;
    let Some(body) = context.body(height).await? else { return Ok(None) };
    let receipts = context.receipts(height.0).await?;
    context
        .heavy_reads
        .run(move || {
            let receipts = all(&body, &receipts)?.into_iter();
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

fn convert(located: &Located, receipts: &BlockReceipts) -> Result<TimedReceipt, RpcError> {
    let index = located.index as usize;
    let before = receipts.receipts.iter().take(index);
    let first_log = before.map(|entry| entry.receipt.logs.len() as u64).sum();
    let receipt = convert_at(&located.sealed, receipts, index, &located.raw, first_log)?;
    Ok(located.sealed.timed_receipt(receipt))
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
        let log = Log {
            inner: log,
            block_hash: Some(sealed.hash),
            block_number: Some(sealed.header.number),
            block_timestamp: Some(sealed.header.timestamp),
            transaction_hash: Some(hash),
            transaction_index: Some(index as u64),
            log_index: Some(log_index),
            removed: false,
        };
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
