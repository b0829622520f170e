//! What a node no longer keeps is said to be pruned, and not to be nothing.

use alloy_primitives::keccak256;
use ande_execution::{ReadError, state::StateOptions};
use ande_primitives::Height;
use serde_json::json;

use crate::fixture::{LOGGER, Node, log};

#[tokio::test]
async fn pruned_receipts_proofs_and_states_are_named_with_what_is_kept() {
    let kept = StateOptions {
        history_blocks: 3,
        receipt_blocks: Some(4),
        recent: 2,
        queue: 1,
        ..StateOptions::default()
    };
    let mut node = Node::start_evm_keeping(kept).await;
    let transactions: Vec<_> = (0..80).map(|nonce| log(11, nonce, 1)).collect();
    for raw in &transactions {
        node.block(vec![raw.clone()]).await;
    }
    node.evm.as_ref().unwrap().flush().await.unwrap();
    let (old, new) = (keccak256(&transactions[0]), keccak256(&transactions[79]));

    let text = "pruned history unavailable: the receipts of block 1 are pruned, the oldest kept are \
                of block 76";
    let filter = json!({ "fromBlock": "0x1", "toBlock": "0x2", "address": LOGGER });
    for (method, params) in [
        ("eth_getTransactionReceipt", json!([old])),
        ("eth_getBlockReceipts", json!(["0x1"])),
        ("eth_getLogs", json!([filter])),
        ("eth_feeHistory", json!(["0x1", "0x1", [50]])),
    ] {
        let error = node.call(method, params).await.unwrap_err();
        assert_eq!((&error["code"], &error["message"]), (&json!(4444), &json!(text)), "{method}");
    }
    // Blocks and transactions outlive their receipts.
    let block = node.call("eth_getBlockByNumber", json!(["0x1", true])).await.unwrap();
    assert_eq!(block["transactions"][0]["hash"], json!(old));
    let transaction = node.call("eth_getTransactionByHash", json!([old])).await.unwrap();
    assert_eq!(transaction["blockNumber"], "0x1");
    let receipt = node.call("eth_getTransactionReceipt", json!([new])).await.unwrap();
    assert_eq!(receipt["blockNumber"], "0x50");
    let filter = json!({ "fromBlock": "0x4c", "address": LOGGER });
    let logs = node.call("eth_getLogs", json!([filter])).await.unwrap();
    assert_eq!(logs.as_array().unwrap().len(), 5);

    let error = node.call("eth_getProof", json!([LOGGER, [], "0x40"])).await.unwrap_err();
    let text = "required historical state unavailable: the state of block 64 is pruned, the oldest \
                kept is 77";
    assert_eq!((&error["code"], &error["message"]), (&json!(-32000), &json!(text)));
    // Only the tries of blocks 79 and 80 are in memory.
    let (cancelled, _) = node.evm.as_ref().unwrap().reader().cancellable();
    assert!(matches!(cancelled.proof(77, LOGGER, &[]), Err(ReadError::Cancelled)));
    assert!(matches!(cancelled.proof(80, LOGGER, &[new]), Err(ReadError::Cancelled)));
    let proof = node.call("eth_getProof", json!([LOGGER, [], "0x4d"])).await.unwrap();
    let block = node.call("eth_getBlockByNumber", json!(["0x4d", false])).await.unwrap();
    let root: alloy_primitives::Bytes =
        serde_json::from_value(proof["accountProof"][0].clone()).unwrap();
    assert_eq!(json!(alloy_primitives::keccak256(root)), block["stateRoot"]);
    let kept = node.call("eth_capabilities", json!([])).await.unwrap();
    assert_eq!(kept["head"]["number"], "0x50");
    assert_eq!(kept["blocks"], json!({ "disabled": false, "oldestBlock": "0x0" }));
    assert_eq!(kept["state"]["deleteStrategy"]["type"], "window");
    for (resource, oldest) in [("state", "0x4d"), ("stateproofs", "0x4d"), ("logs", "0x4c")] {
        assert_eq!(kept[resource]["oldestBlock"], oldest, "{resource}");
    }
    let error = node.call("eth_getBalance", json!([LOGGER, "0x4c"])).await.unwrap_err();
    let text = "required historical state unavailable: the state of block 76 is pruned, the oldest \
                kept is 77";
    assert_eq!(error["message"], text);
    node.call("eth_getBalance", json!([LOGGER, "0x4d"])).await.unwrap();
}

#[tokio::test]
async fn blocks_that_are_not_kept_are_not_called_unknown() {
    let mut node = Node::start_evm_keeping(StateOptions::default()).await;
    let transactions: Vec<_> = (0..20).map(|nonce| log(11, nonce, 1)).collect();
    for raw in &transactions {
        node.block(vec![raw.clone()]).await;
    }
    node.store.set_settled(Height(20), Height(15)).await.unwrap();
    while node.store.prune(Height(12)).await.unwrap() {}
    let text = "pruned history unavailable: block 3 is not kept here, the oldest one is 12";
    for (method, params) in [
        ("eth_getBlockByNumber", json!(["0x3", false])),
        ("ande_getCertificate", json!(["0x3"])),
        ("eth_getLogs", json!([{ "fromBlock": "0x3", "toBlock": "0x10" }])),
    ] {
        let error = node.call(method, params).await.unwrap_err();
        assert_eq!((&error["code"], &error["message"]), (&json!(4444), &json!(text)), "{method}");
    }
    assert_eq!(
        node.call("eth_getBlockByNumber", json!(["0x63", false])).await.unwrap(),
        json!(null)
    );
    let block = node.call("eth_getBlockByNumber", json!(["0xc", false])).await.unwrap();
    assert_eq!(block["transactions"][0], json!(keccak256(&transactions[11])));
    let genesis = node.call("eth_getBlockByNumber", json!(["earliest", false])).await.unwrap();
    assert_eq!(genesis["number"], "0x0");
}
