//! Transactions from clients and peers.

use std::sync::LazyLock;

use alloy::{
    consensus::{
        SignableTransaction as _, TxEip1559, TxEnvelope, transaction::SignerRecoverable as _,
    },
    eips::eip2718::{Decodable2718 as _, Encodable2718 as _},
    primitives::{Address, Bytes, keccak256},
    signers::{SignerSync as _, local::PrivateKeySigner},
};
use ande_ecdsa::{Hint, recover_with_hints};
use ande_peer::TransactionList;
use ande_primitives::Canonical as _;
use ande_rpc::fuzzing::fast_path_transaction;
use ande_sequencer::fuzzing::{check_gossip, gossip_entry};
use ande_telemetry::Metrics;
use ande_txpool::{PoolError, SigningChain, UnrecoveredTransaction};
use jsonrpsee::types::Request;
use serde_json::{Value, json};

use crate::{
    blocks::canonical,
    sample::{CHAIN_ID, transactions},
};

const CHAIN: SigningChain =
    SigningChain { id: CHAIN_ID, or_any: true, courier: Some(ande_execution::COURIER) };

static METRICS: LazyLock<Metrics> = LazyLock::new(Metrics::new);

fn decode(raw: &[u8]) -> Result<UnrecoveredTransaction, PoolError> {
    UnrecoveredTransaction::decode(Bytes::copy_from_slice(raw), keccak256(raw), CHAIN)
}

/// The mempool's decoder must name the same sender as alloy.
pub(crate) fn run(raw: &[u8]) -> bool {
    let Ok(transaction) = decode(raw) else { return false };
    assert_eq!(UnrecoveredTransaction::all_signed(&[&transaction]), [transaction.signed()]);
    let sender = transaction.signed().recover();
    assert_eq!(sender, TxEnvelope::decode_2718_exact(raw).unwrap().recover_signer().ok());
    let recovered = transaction.clone().by_sender(sender);
    assert_eq!(recovered, transaction.recover_with_libsecp256k1());
    recovered.is_ok()
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    transactions().into_iter().map(Into::into).collect()
}

/// Whatever hints a gossiped list has, the results must be those of libsecp256k1.
pub(crate) fn run_gossip(input: &[u8]) -> bool {
    let Some(TransactionList(list)) = canonical(input) else { return false };
    for (raw, found) in check_gossip(list, CHAIN, METRICS.gossip_confirmed.clone()) {
        let expected = decode(&raw).and_then(UnrecoveredTransaction::recover_with_libsecp256k1);
        assert_eq!(found.map(|it| it.with_hint(None)), expected);
    }
    true
}

pub(crate) fn seeds_gossip() -> Vec<Vec<u8>> {
    // Hints are confirmed only in a long list with unrelated keys.
    let transfer = |number: usize| {
        let key = PrivateKeySigner::from_bytes(&keccak256(number.to_be_bytes())).unwrap();
        let to = Address::ZERO.into();
        let tx = TxEip1559 { chain_id: CHAIN_ID, gas_limit: 21_000, to, ..Default::default() };
        let signature = key.sign_hash_sync(&tx.signature_hash()).unwrap();
        decode(&tx.into_signed(signature).encoded_2718()).unwrap()
    };
    let transfers: Vec<_> = (0..Hint::FEWEST).map(transfer).collect();
    let signed: Vec<_> = transfers.iter().map(UnrecoveredTransaction::signed).collect();
    let hinted = transfers.into_iter().zip(recover_with_hints(&signed)).map(|(tx, found)| {
        let (sender, hint) = found.unwrap();
        gossip_entry(&tx.by_sender(Some(sender)).unwrap().with_hint(hint))
    });
    [transactions(), hinted.collect()].map(|list| TransactionList(list).to_canonical()).into()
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
