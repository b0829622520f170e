//! `ots_*`, as Otterscan asks.

use alloy_primitives::{Bytes, TxKind, U256, bytes, keccak256};
use ande_rpc::{RpcApis, RpcLimits};
use serde_json::{Value, json};

use crate::fixture::{LOGGER, Node, REVERTER, invoke, log, wallet};

/// Creates a contract that creates another one.
const FACTORY: Bytes = bytes!("6760015f5360015ff35f52600860185ff05060015f5360015ff3");

#[tokio::test]
async fn blocks_transactions_and_contracts_are_explored() {
    let mut node = Node::start_evm().await;
    node.block(vec![log(11, 0, 1)]).await;
    let failing = invoke(11, 1, TxKind::Call(REVERTER), Bytes::new(), 2);
    let creating = invoke(12, 0, TxKind::Create, FACTORY, 2);
    let all = vec![failing, creating, log(13, 0, 1)];
    node.block(all.clone()).await;
    node.block(vec![]).await;
    let hashes: Vec<_> = all.iter().map(keccak256).collect();
    let ask = async |method, params: Value| node.call_ops(method, params).await.unwrap();

    assert_eq!(ask("ots_getApiLevel", json!([])).await, 8);
    let header = ask("ots_getHeaderByNumber", json!([2])).await;
    assert_eq!(ask("erigon_getHeaderByNumber", json!([2])).await, header, "its first question");
    let refused = node.call("erigon_getHeaderByNumber", json!(["latest"])).await.unwrap_err();
    assert_eq!(refused["code"], -32601, "not on a public port");
    let details = ask("ots_getBlockDetails", json!([2])).await;
    assert_eq!(header["hash"], details["block"]["hash"]);
    assert_eq!(details["block"]["transactionCount"], 3);
    let block = ask("eth_getBlockByNumber", json!(["0x2", false])).await;
    assert_eq!([&header["size"], &details["block"]["size"]], [&block["size"]; 2]);
    assert_eq!(ask("ots_getBlockDetailsByHash", json!([header["hash"]])).await, details);
    let receipts = ask("eth_getBlockReceipts", json!(["0x2"])).await;
    let number = |value: &Value| value.as_str().unwrap().parse::<U256>().unwrap();
    let receipts = receipts.as_array().unwrap().iter();
    let fees: U256 =
        receipts.map(|one| number(&one["gasUsed"]) * number(&one["effectiveGasPrice"])).sum();
    assert!(!fees.is_zero() && number(&details["totalFees"]) == fees, "{details}");

    let page = ask("ots_getBlockTransactions", json!([2, 0, 2])).await;
    let shown = &page["fullblock"]["transactions"];
    assert_eq!((&shown[0]["hash"], &shown[1]["hash"]), (&json!(hashes[1]), &json!(hashes[2])));
    assert_eq!(shown[0]["input"], "0x6760015f", "the selector is enough");
    assert_eq!(page["fullblock"]["transactionCount"], 3);
    let receipt = ask("eth_getTransactionReceipt", json!([hashes[2]])).await;
    for field in ["transactionHash", "transactionIndex", "from", "gasUsed", "cumulativeGasUsed"] {
        assert_eq!(page["receipts"][1][field], receipt[field], "{field}");
    }
    let page = ask("ots_getBlockTransactions", json!([2, 1, 2])).await;
    assert_eq!(page["receipts"].as_array().unwrap().len(), 1);
    assert_eq!(page["receipts"][0]["status"], "0x0");

    let error = ask("ots_getTransactionError", json!([hashes[0]])).await;
    assert!(error.as_str().unwrap().starts_with("0x08c379a0"), "{error}");
    assert_eq!(ask("ots_getTransactionError", json!([hashes[2]])).await, "0x");
    let calls = ask("ots_traceTransaction", json!([hashes[2]])).await;
    assert_eq!((&calls[0]["type"], &calls[0]["to"]), (&json!("CALL"), &json!(LOGGER)));

    let sender = wallet(12).address();
    let outer = sender.create(0);
    let inner = outer.create(1);
    let operations = ask("ots_getInternalOperations", json!([hashes[1]])).await;
    assert_eq!(operations, json!([{ "type": 2, "from": outer, "to": inner, "value": "0x0" }]));
    let frames = ask("ots_traceTransaction", json!([hashes[1]])).await;
    for (depth, (contract, creator)) in [(outer, sender), (inner, outer)].into_iter().enumerate() {
        let frame = ["type", "depth", "from", "to"].map(|name| &frames[depth][name]);
        assert_eq!(json!(frame), json!(["CREATE", depth, creator, contract]));
        for (block, has) in [(json!("latest"), true), (json!(2), true), (json!(1), false)] {
            assert_eq!(ask("ots_hasCode", json!([contract, block])).await, has, "{block}");
        }
        let found = ask("ots_getContractCreator", json!([contract])).await;
        assert_eq!(found, json!({ "hash": hashes[1], "creator": creator }));
    }
    for (nonce, hash) in [(0, json!(hashes[1])), (1, Value::Null)] {
        let found = ask("ots_getTransactionBySenderAndNonce", json!([sender, nonce])).await;
        assert_eq!(found, hash);
    }
    for (method, unknown) in [
        ("ots_getContractCreator", json!([sender])),
        ("ots_getContractCreator", json!([LOGGER])),
        ("ots_getBlockDetails", json!([9])),
        ("ots_getBlockTransactions", json!([9, 0, 25])),
        ("ots_getTransactionError", json!([keccak256("none")])),
    ] {
        assert_eq!(ask(method, unknown).await, Value::Null, "{method}");
    }
}

#[tokio::test]
async fn a_page_ends_before_a_block_that_does_not_fit_the_response() {
    let limits = RpcLimits { answer_bytes: 16_000, ..RpcLimits::default() };
    let mut node = Node::start_evm_with(limits, RpcApis::default()).await;
    for nonces in [0..1, 1..21, 21..22] {
        node.block(nonces.map(|nonce| log(11, nonce, 1)).collect()).await;
    }
    for (method, end, nonce) in [
        ("ots_searchTransactionsBefore", "lastPage", "0x15"),
        ("ots_searchTransactionsAfter", "firstPage", "0x0"),
    ] {
        let search = async |block: u64| node.call_ops(method, json!([LOGGER, block, 25])).await;
        let page = search(0).await.unwrap();
        assert_eq!(page["txs"].as_array().unwrap().len(), 1);
        assert_eq!((&page["txs"][0]["nonce"], &page[end]), (&json!(nonce), &json!(false)));
        let error = search(if end == "lastPage" { 3 } else { 1 }).await.unwrap_err();
        assert!(error["message"].as_str().unwrap().contains("in block 2 are larger"), "{error}");
        assert_eq!(search(2).await.unwrap()[end], true);
    }
}
