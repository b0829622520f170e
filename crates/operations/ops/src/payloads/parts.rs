//! Stores a payload that exceeds one transaction as the calldata of several transactions.
//!
//! The log then holds an index in place of the payload: [`INDEX_TAG`] and the hashes of those
//! transactions. The index is sent only once all parts are in certified blocks, so a change of
//! leader cannot leave an entry whose parts are missing.

use std::time::Duration;

use alloy::{
    consensus::Transaction as _,
    contract::Result as CallResult,
    network::TransactionBuilder as _,
    primitives::{Address, B256, Bytes},
    providers::{DynProvider, Provider as _},
    rpc::types::TransactionRequest,
    transports::TransportErrorKind,
};
use ande_primitives::MAX_TRANSACTION_BYTES;

/// Maximum size of the data in one transaction, which leaves space for its other fields.
pub(crate) const PART_BYTES: usize = MAX_TRANSACTION_BYTES - 512;
/// First byte of an index. A payload is JSON and begins with `{`.
const INDEX_TAG: u8 = 1;
/// Interval between requests for a receipt.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Timeout for all parts to be included.
pub(crate) const INCLUSION_TIMEOUT: Duration = Duration::from_secs(50);

/// Sends `json` in transactions from `writer` to itself, and waits until all are included. Returns
/// the index, and advances `nonce` past the parts.
pub(crate) async fn store(
    provider: &DynProvider,
    writer: Address,
    nonce: &mut u64,
    json: &[u8],
) -> CallResult<Bytes> {
    let mut hashes = Vec::new();
    for part in json.chunks(PART_BYTES) {
        let request = TransactionRequest::default().from(writer).to(writer);
        let request = request.with_input(Bytes::copy_from_slice(part));
        let gas = provider.estimate_gas(request.clone()).await?;
        let sent = provider.send_transaction(request.nonce(*nonce).gas_limit(gas)).await?;
        hashes.push(*sent.tx_hash());
        *nonce += 1;
    }
    tokio::time::timeout(INCLUSION_TIMEOUT, wait_for_receipts(provider, &hashes)).await.map_err(
        |_| {
            TransportErrorKind::custom_str(
                "the payload's parts were not included in time; commit it again",
            )
        },
    )??;
    Ok(std::iter::once(INDEX_TAG).chain(hashes.iter().flat_map(|hash| hash.0)).collect())
}

async fn wait_for_receipts(provider: &DynProvider, hashes: &[B256]) -> CallResult<()> {
    for hash in hashes {
        while provider.get_transaction_receipt(*hash).await?.is_none() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
    Ok(())
}

/// Returns the payload of a log entry, which is either the payload itself or an index.
pub(crate) async fn load(provider: &DynProvider, entry: Bytes) -> CallResult<Bytes> {
    let Some(hashes) = entry.strip_prefix(&[INDEX_TAG]) else { return Ok(entry) };
    let mut json = Vec::new();
    for hash in hashes.as_chunks::<32>().0 {
        let part = provider.get_transaction_by_hash(B256::new(*hash)).await?;
        let part =
            part.ok_or_else(|| TransportErrorKind::custom_str("a part of the payload is pruned"))?;
        json.extend_from_slice(part.input());
    }
    Ok(json.into())
}
