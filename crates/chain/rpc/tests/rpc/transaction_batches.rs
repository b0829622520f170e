//! Batches of nothing but transactions reach the pool in lists, and are answered as if call by call.

use std::time::Duration;

use ande_consensus_api::SubmitError;
use ande_primitives::MAX_TRANSACTION_BYTES;
use ande_rpc::{RpcApis, RpcLimits};
use futures::SinkExt as _;
use serde_json::{Value, json};
use tokio_tungstenite::{connect_async, tungstenite::Message};

use crate::{
    fixture::{Node, transfer},
    hostile::{FOR_EVER, next_answer},
    http::until,
};

fn call(id: impl Into<Value>, params: &Value) -> Value {
    json!({"jsonrpc": "2.0", "id": id.into(), "method": "eth_sendRawTransaction", "params": params})
}

fn transfers(count: u64) -> Vec<Value> {
    (0..count).map(|nonce| call(nonce, &json!([transfer(11, nonce)]))).collect()
}

async fn send(node: &Node, calls: &[Value]) -> String {
    node.post(json!(calls).to_string()).await.text().await.unwrap()
}

fn lists(node: &Node) -> Vec<usize> {
    node.pool.lists.lock().unwrap().clone().unwrap()
}

/// A node whose pool takes lists, and one whose pool does not.
async fn both(limits: RpcLimits, apis: RpcApis) -> [Node; 2] {
    let call_by_call = Node::start_evm_with(limits, apis.clone()).await;
    *call_by_call.pool.lists.lock().unwrap() = None;
    [Node::start_evm_with(limits, apis).await, call_by_call]
}

async fn same_answer([one, other]: &[Node; 2], calls: &[Value]) -> String {
    let answer = send(one, calls).await;
    assert_eq!(answer, send(other, calls).await);
    answer
}

/// The metrics that count calls and transactions.
async fn counts(node: &Node) -> Vec<String> {
    let text = node.ops("/metrics").await.text().await.unwrap();
    let names = [
        "eth_sendRawTransaction",
        "tx_submitted",
        "tx_rejected",
        "rpc_request_duration_seconds_count",
    ];
    let lines = text.lines().filter(|line| !line.starts_with('#'));
    lines.filter(|line| names.iter().any(|name| line.contains(name))).map(Into::into).collect()
}

#[tokio::test]
async fn answers_and_metrics_are_those_of_single_calls() {
    let (nodes, raw) = (both(RpcLimits::default(), RpcApis::default()).await, transfer(12, 0));
    let text = raw.to_string();
    let usual = [
        call("a \" text", &json!([raw])),
        call(-1.5, &json!([text[2..]])),
        call(Value::Null, &json!([format!("0x{}", text[2..].to_uppercase())])),
        call(0, &json!(["0x"])),
        call(0, &json!([format!("0x{}", "00".repeat(MAX_TRANSACTION_BYTES))])),
    ];
    let unusual = [
        call(7, &json!([format!("0x{}", "00".repeat(MAX_TRANSACTION_BYTES + 1))])),
        call(7, &json!(["0x123"])),
        call(7, &json!([raw, null])),
        call(7, &json!([raw, raw])),
        call(7, &json!([raw.to_vec()])),
        call(7, &json!({"raw": raw})),
        call(7, &json!([])),
        json!({"jsonrpc": "2.0", "method": "eth_sendRawTransaction", "params": [raw]}),
        json!({"jsonrpc": "2.0", "id": 7, "method": "web3_sha3", "params": [raw]}),
        json!(7),
    ];
    for odd in usual.iter().chain(&unusual) {
        let mut calls = transfers(2);
        calls.insert(1, odd.clone());
        same_answer(&nodes, &calls).await;
    }
    same_answer(&nodes, &[]).await;
    for node in &nodes {
        *node.pool.refuse.lock().unwrap() = Some(SubmitError::Unavailable("not now".into()));
    }
    assert_eq!(same_answer(&nodes, &transfers(3)).await.matches("not now").count(), 3);
    assert_eq!(lists(&nodes[0]), vec![3; usual.len() + 1]);
    let counted = counts(&nodes[0]).await;
    assert_eq!((counted.len(), &counted), (5, &counts(&nodes[1]).await));
}

#[tokio::test]
async fn a_websocket_takes_lists_too() {
    let ([node, call_by_call], calls) =
        (both(RpcLimits::default(), RpcApis::default()).await, transfers(3));
    let mut socket = connect_async(format!("ws://{}", node.ws)).await.unwrap().0;
    socket.send(Message::text(json!(calls).to_string())).await.unwrap();
    let expected: Value = send(&call_by_call, &calls).await.parse().unwrap();
    assert_eq!(next_answer(&mut socket).await, expected);
    assert_eq!(lists(&node), [3]);
}

#[tokio::test]
async fn a_node_that_takes_no_transaction_takes_no_list() {
    let for_reads = RpcApis { read_only: true, ..RpcApis::default() };
    for apis in [for_reads, RpcApis { public: [].into(), ..RpcApis::default() }] {
        let nodes = both(RpcLimits::default(), apis).await;
        assert_eq!(same_answer(&nodes, &transfers(2)).await.matches("-32601").count(), 2);
        assert!(nodes[0].pool.order.lock().unwrap().is_empty());
    }
}

#[tokio::test]
async fn size_and_time_of_answers_are_limited() {
    let limits = RpcLimits { answer_bytes: 1_000, ..RpcLimits::default() };
    let nodes = both(limits, RpcApis::default()).await;
    assert!(same_answer(&nodes, &transfers(20)).await.contains("too large"));

    let limits = RpcLimits { call_timeout: Duration::from_millis(50), ..RpcLimits::default() };
    let nodes = both(limits, RpcApis::default()).await;
    for node in &nodes {
        *node.pool.delay.lock().unwrap() = Some(FOR_EVER);
    }
    assert_eq!(same_answer(&nodes, &transfers(3)).await.matches("timed out").count(), 3);
}

#[tokio::test]
async fn lists_get_shorter_as_the_node_gets_busy() {
    let (batch_concurrency, calls_at_once, calls_waiting) = (6, 40, 24);
    let limits =
        RpcLimits { batch_concurrency, calls_at_once, calls_waiting, ..RpcLimits::default() };
    let (node, calls) = (Node::start_with(limits).await, transfers(25));
    assert_eq!(send(&node, &calls).await.matches("result").count(), 25);
    assert_eq!(lists(&node), [10, 10, 5]);

    *node.pool.delay.lock().unwrap() = Some(FOR_EVER);
    for count in 4..8 {
        tokio::spawn(reqwest::Client::new().post(node.url()).json(&calls).send());
        until(|| lists(&node).len() == count).await;
    }
    assert_eq!(lists(&node)[3..], [10, 7, 6, 6]);
    assert_eq!(node.post(json!(calls).to_string()).await.status(), 429);
}
