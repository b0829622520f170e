//! Who serves what.

use ande_rpc::{Namespace, RpcApis, RpcLimits};
use serde_json::{Value, json};

use crate::fixture::{Node, transfer};

#[tokio::test]
async fn listeners_serve_their_namespaces() {
    let node = Node::start_evm().await;
    let modules = node.call("rpc_modules", json!([])).await.unwrap();
    assert_eq!(
        modules,
        json!({ "ande": "1.0", "eth": "1.0", "net": "1.0", "rpc": "1.0", "web3": "1.0" })
    );
    assert!(node.call_ops("rpc_modules", json!([])).await.unwrap()["debug"].is_string());
    for method in
        ["debug_getRawHeader", "debug_traceCall", "admin_peers", "admin_drain", "admin_undrain"]
    {
        let error = node.call(method, json!(["latest"])).await.unwrap_err();
        assert_eq!(error["code"], -32601, "{method}");
    }
    let info = node.call_ops("admin_nodeInfo", json!([])).await.unwrap();
    assert_eq!((&info["name"], &info["chainId"]), (&json!("node-1"), &json!(6174)));
    assert_eq!(node.call_ops("eth_chainId", json!([])).await.unwrap(), "0x181e");
}

#[tokio::test]
async fn namespaces_are_configured() {
    let apis = RpcApis {
        public: [Namespace::Eth, Namespace::Debug].into(),
        ops: [Namespace::Net].into(),
        ..RpcApis::default()
    };
    let node = Node::start_evm_with(RpcLimits::default(), apis).await;
    assert!(node.call("debug_getRawHeader", json!(["latest"])).await.is_ok());
    assert_eq!(node.call("net_version", json!([])).await.unwrap_err()["code"], -32601);
    assert_eq!(node.call("txpool_status", json!([])).await.unwrap_err()["code"], -32601);
    assert_eq!(node.call_ops("net_version", json!([])).await.unwrap(), "6174");
    assert_eq!(node.call_ops("eth_chainId", json!([])).await.unwrap_err()["code"], -32601);
}

#[tokio::test]
async fn a_node_for_reads_forbids_writes() {
    let apis = RpcApis { read_only: true, ..RpcApis::default() };
    let node = Node::start_evm_with(RpcLimits::default(), apis).await;
    let raw = transfer(11, 0);
    let call = |method: &str| {
        json!({ "jsonrpc": "2.0", "id": -1, "method": method, "params": [raw] }).to_string()
    };
    for method in ["eth_sendRawTransaction", "eth_sendRawTransactionSync"] {
        let answer = node.post(call(method)).await;
        assert_eq!(answer.status(), 403, "{method}");
        let answer: Value = answer.json().await.unwrap();
        let error = json!({ "code": -32601, "message": "not leader - reads only" });
        assert_eq!((&answer["id"], &answer["error"]), (&json!(-1), &error), "{method}");
    }
    assert_eq!(node.call("eth_chainId", json!([])).await.unwrap(), "0x181e");
    // Clients must see what they read in the same batch.
    let batch = format!("[{},{}]", call("eth_sendRawTransaction"), call("web3_sha3"));
    let answer = node.post(batch).await;
    assert_eq!(answer.status(), 200);
    let answer: Value = answer.json().await.unwrap();
    assert_eq!(answer[0]["error"]["code"], -32601);
    assert!(answer[1]["result"].is_string(), "{answer}");
    assert!(node.pool.order.lock().unwrap().is_empty());
}

#[tokio::test]
async fn tools_learn_that_this_is_no_test_chain() {
    let node = Node::start_evm().await;
    for method in [
        "anvil_nodeInfo",
        "hardhat_metadata",
        "eth_getAccountInfo",
        "eth_protocolVersion",
        "evm_mine",
    ] {
        let error = node.call(method, json!([])).await.unwrap_err();
        assert_eq!(error["code"], -32601, "{method}");
        let text = format!("the method {method} does not exist/is not available");
        assert_eq!(error["message"], text);
    }
    // Without an executor there is no state to ask for.
    let node = Node::start().await;
    for method in
        ["eth_getBalance", "eth_call", "eth_getLogs", "eth_getTransactionReceipt", "eth_newFilter"]
    {
        assert_eq!(node.call(method, json!([])).await.unwrap_err()["code"], -32601, "{method}");
    }
    assert!(node.call("eth_newBlockFilter", json!([])).await.is_ok());
}
