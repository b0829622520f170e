//! Transactions from clients and peers.

use alloy::primitives::{Bytes, keccak256};
use ande_rpc::fuzzing::fast_path_transaction;
use ande_txpool::{SigningChain, UnrecoveredTransaction};
use jsonrpsee::types::Request;
use serde_json::{Value, json};

use crate::sample::{CHAIN_ID, transactions};

const CHAIN: SigningChain =
    SigningChain { id: CHAIN_ID, or_any: true, courier: Some(ande_execution::COURIER) };

/// Runs the mempool's stateless checks, and recovers the sender and the authorities.
pub(crate) fn run(raw: &[u8]) -> bool {
    let decoded =
        UnrecoveredTransaction::decode(Bytes::copy_from_slice(raw), keccak256(raw), CHAIN);
    let Ok(transaction) = decoded else { return false };
    let sender = transaction.recover_sender();
    transaction.with_sender(sender).is_ok()
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    transactions().into_iter().map(Into::into).collect()
}

/// The input is one call of a JSON-RPC batch. Where the fast path reads a transaction, the general path's types must
/// read the same one.
pub(crate) fn run_rpc_batch(input: &[u8]) -> bool {
    let Ok(call) = serde_json::from_slice::<Request<'_>>(input) else { return false };
    let Some(raw) = fast_path_transaction(&call) else { return false };
    assert_eq!(call.method, "eth_sendRawTransaction");
    let [parameter]: [Value; 1] = call.params().parse().unwrap();
    assert_eq!(serde_json::from_value::<Bytes>(parameter).unwrap().0, raw);
    true
}

pub(crate) fn seeds_rpc_batch() -> Vec<Vec<u8>> {
    let call = |raw: Bytes| json!({ "jsonrpc": "2.0", "id": 1, "method": "eth_sendRawTransaction", "params": [raw] });
    [transactions().remove(0), Bytes::from([1])].map(|raw| call(raw).to_string().into()).into()
}
