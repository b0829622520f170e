//! One address gets a share of each pool, and its work stops when nobody waits for it.

use std::time::Duration;

use alloy_primitives::{Address, TxKind, keccak256};
use ande_rpc::{RpcApis, RpcLimits};
use futures::SinkExt as _;
use serde_json::{Value, json};
use tokio::time::timeout;
use tokio_tungstenite::{
    connect_async,
    tungstenite::{Message, client::IntoClientRequest as _},
};

use crate::{
    fixture::{LOGGER, LOOP, Node, invoke, log},
    hostile::{FOR_EVER, call, next_answer},
};

const GREEDY: &str = "192.0.2.1";
const OTHER: &str = "192.0.2.2";
const DEADLINE: Duration = Duration::from_secs(60);

async fn ask(node: &Node, address: &str, body: &Value) -> Value {
    let request = reqwest::Client::new().post(node.url()).header("x-forwarded-for", address);
    request.json(body).send().await.unwrap().json().await.unwrap()
}

/// A node with two threads for heavy reads, and gas for hours of execution.
async fn node_with(call_timeout: Duration) -> Node {
    let limits = RpcLimits {
        call_timeout,
        request_timeout: FOR_EVER,
        heavy_reads: 2,
        calls_at_once: 16,
        call_gas: 1 << 50,
        ..RpcLimits::default()
    };
    Node::start_evm_with(limits, RpcApis::default()).await
}

/// A batch with more simulations than the node runs calls at once. Each takes many minutes.
fn endless_batch() -> Value {
    let calls = vec![json!({ "to": LOOP, "gas": "0x1000000" }); 3_000];
    let block = json!({ "blockOverrides": { "gasLimit": "0x4000000000000" }, "calls": calls });
    (0..20).map(|id| call(id, "eth_simulateV1", json!([{ "blockStateCalls": [block] }]))).collect()
}

fn estimate() -> Value {
    call(1, "eth_estimateGas", json!([{ "to": Address::repeat_byte(0xff) }]))
}

#[tokio::test]
async fn others_are_served_beside_endless_reads_which_stop_when_their_client_leaves() {
    let (node, batch, estimate) = (node_with(FOR_EVER).await, endless_batch(), estimate());
    let beside = async {
        // The batch has started once the address's own estimate has to wait.
        while timeout(Duration::from_secs(1), ask(&node, GREEDY, &estimate)).await.is_ok() {}
        assert_eq!(ask(&node, OTHER, &estimate).await["result"], "0x5208");
    };
    tokio::select! {
        response = ask(&node, GREEDY, &batch) => panic!("{response}"),
        served = timeout(DEADLINE, beside) => served.expect("one address has every thread"),
    }
    let response = timeout(DEADLINE, ask(&node, GREEDY, &estimate)).await;
    assert_eq!(response.expect("the work has outlived its client")["result"], "0x5208");
}

#[tokio::test]
async fn a_read_stops_after_its_timeout() {
    let node = node_with(Duration::from_secs(1)).await;
    let response = ask(&node, GREEDY, &endless_batch()[0]).await;
    assert_eq!(response["error"]["message"], "request timed out");
    let served = async { while ask(&node, GREEDY, &estimate()).await["result"] != "0x5208" {} };
    timeout(DEADLINE, served).await.expect("the work has outlived its timeout");
}

#[tokio::test]
async fn one_address_gets_a_quarter_of_the_filters() {
    let node = Node::start_with(RpcLimits { filters: 8, ..RpcLimits::default() }).await;
    let install = call(1, "eth_newBlockFilter", json!([]));
    let responses = ask(&node, GREEDY, &json!([install, install, install])).await;
    assert_eq!(responses[2]["error"]["message"], "too many filters", "{responses}");
    assert!(ask(&node, OTHER, &install).await["result"].is_string());
    let remove = call(1, "eth_uninstallFilter", json!([responses[1]["result"]]));
    assert_eq!(ask(&node, GREEDY, &remove).await["result"], true);
    assert!(ask(&node, GREEDY, &install).await["result"].is_string());
}

#[tokio::test]
async fn all_sockets_of_one_address_get_a_quarter_of_the_subscriptions() {
    let node = Node::start_with(RpcLimits { total_subscriptions: 8, ..RpcLimits::default() }).await;
    let mut open = Vec::new();
    for (address, is_accepted) in [(GREEDY, true), (GREEDY, true), (GREEDY, false), (OTHER, true)] {
        let mut request = format!("ws://{}", node.ws).into_client_request().unwrap();
        request.headers_mut().insert("x-forwarded-for", address.parse().unwrap());
        let (mut socket, _) = connect_async(request).await.unwrap();
        let subscribe = call(1, "eth_subscribe", json!(["newHeads"]));
        socket.send(Message::text(subscribe.to_string())).await.unwrap();
        let response = next_answer(&mut socket).await;
        assert_eq!(response["result"].is_string(), is_accepted, "{response}");
        open.push(socket);
    }
}

#[tokio::test]
async fn a_receipt_and_a_notification_behind_many_logs_have_their_index_in_the_block() {
    let mut node = Node::start_evm().await;
    let (mut socket, _) = connect_async(format!("ws://{}", node.ws)).await.unwrap();
    let subscribe = call(1, "eth_subscribe", json!(["logs", { "address": LOGGER }]));
    socket.send(Message::text(subscribe.to_string())).await.unwrap();
    assert!(next_answer(&mut socket).await["result"].is_string());
    // PUSH0 PUSH0 LOG0
    let noisy = |nonce| invoke(11, nonce, TxKind::Create, [0x5f, 0x5f, 0xa0].repeat(200).into(), 1);
    let quiet = log(12, 0, 1);
    node.block((0..10).map(noisy).chain([quiet.clone()]).collect()).await;
    let receipt = node.call("eth_getTransactionReceipt", json!([keccak256(quiet)])).await.unwrap();
    let all = node.call("eth_getBlockReceipts", json!(["latest"])).await.unwrap();
    assert_eq!((&receipt, &receipt["logs"][0]["logIndex"]), (&all[10], &json!("0x7d0")));
    let notification = next_answer(&mut socket).await;
    for member in ["logIndex", "transactionIndex", "transactionHash", "data"] {
        assert_eq!(notification["params"]["result"][member], receipt["logs"][0][member]);
    }
}
