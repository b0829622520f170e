//! The size limit of the response to each JSON-RPC method, as a
//! [`parsed_size`](super::parsed_size).

use serde::{Serialize, de::IgnoredAny};

/// The limit for one number, or for an error.
pub const MAX_SCALAR_BYTES: usize = 64 << 10;
/// The limit for a report, such as the status or the metrics of a node with 256 validators.
pub const MAX_REPORT_BYTES: usize = 4 << 20;
/// The limit for one transaction, block or return value. A block of 65,536 hashes takes 7 MB.
const MAX_ITEM_BYTES: usize = 16 << 20;
/// The limit for a list of items. The 44,000 logs that fit into one transaction take 45 MB, and an
/// L1 block of the maximum size (EIP-7934) takes 21 MB plus 1.5 kB for each transaction.
const MAX_LIST_BYTES: usize = 64 << 20;

/// Returns the limit for the response to a call.
#[must_use]
pub fn response_limit(method: &str, params: &impl Serialize) -> usize {
    match method {
        "eth_blobBaseFee"
        | "eth_blockNumber"
        | "eth_chainId"
        | "eth_gasPrice"
        | "eth_getBalance"
        | "eth_getStorageAt"
        | "eth_getTransactionCount"
        | "eth_maxPriorityFeePerGas" => MAX_SCALAR_BYTES,
        // Some servers quote a rejected transaction with all its blobs.
        "eth_feeHistory" | "eth_getCode" | "eth_sendRawTransaction" => MAX_REPORT_BYTES,
        "eth_getBlockByHash" | "eth_getBlockByNumber" if !wants_transactions(params) => {
            MAX_ITEM_BYTES
        }
        "eth_call"
        | "eth_estimateGas"
        | "eth_getProof"
        | "eth_getRawTransactionByHash"
        | "eth_getTransactionByBlockNumberAndIndex"
        | "eth_getTransactionByHash"
        | "testing_buildBlockV1" => MAX_ITEM_BYTES,
        _ if method.starts_with("engine_getPayload") => MAX_ITEM_BYTES,
        _ => match method.split_once('_') {
            Some(("admin" | "ande" | "engine", _)) => MAX_REPORT_BYTES,
            // Logs, receipts, full blocks and traces.
            _ => MAX_LIST_BYTES,
        },
    }
}

/// Whether the parameters of a block request ask for full transactions instead of their hashes.
fn wants_transactions(params: &impl Serialize) -> bool {
    let params = serde_json::to_vec(params).unwrap_or_default();
    matches!(serde_json::from_slice(&params), Ok((IgnoredAny, true)))
}
