//! Bodies that no honest client sends.

use std::time::Duration;

use alloy_primitives::TxKind;
use ande_rpc::{RpcApis, RpcLimits};
use ande_util::telemetry::MethodLabels;
use futures::{SinkExt as _, StreamExt as _};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream, connect_async, tungstenite::Message};

use crate::{
    fixture::{Node, invoke, transfer},
    http::until,
};

/// Longer than any test: calls that take it stay where they are.
pub(crate) const FOR_EVER: Duration = Duration::from_secs(3600);

pub(crate) fn call(id: u64, method: &str, params: Value) -> Value {
    json!({"jsonrpc": "2.0", "id": id, "method": method, "params": params})
}

/// Pings come in between.
pub(crate) async fn next_answer(socket: &mut WebSocketStream<MaybeTlsStream<TcpStream>>) -> Value {
    loop {
        if let Message::Text(text) = socket.next().await.unwrap().unwrap() {
            return serde_json::from_str(&text).unwrap();
        }
    }
}

#[tokio::test]
async fn without_a_place_whole_requests_are_refused_with_429() {
    let limits = RpcLimits { calls_waiting: 2, call_timeout: FOR_EVER, ..RpcLimits::default() };
    let node = Node::start_with(limits).await;
    *node.pool.delay.lock().unwrap() = Some(FOR_EVER);
    let slow = |nonce| {
        let body = call(1, "eth_sendRawTransaction", json!([transfer(11, nonce)])).to_string();
        let request = reqwest::Client::new().post(node.url());
        let request = request.header("content-type", "application/json").body(body);
        tokio::spawn(request.send())
    };
    let waiting = [slow(0), slow(1)];
    until(|| node.pool.order.lock().unwrap().len() == 2).await;
    let refused = node.post(call(7, "eth_chainId", json!([])).to_string()).await;
    assert_eq!(refused.status(), 429);
    assert_eq!(refused.headers()["retry-after"], "1");
    let answer: Value = refused.json().await.unwrap();
    assert_eq!(answer["error"]["code"], -32005, "{answer}");
    assert_eq!(answer["error"]["message"], "too many requests at the same time");
    // What the load balancer asks is not a call.
    assert_eq!(node.get("/healthz").await.status(), 200);
    waiting.iter().for_each(tokio::task::JoinHandle::abort);
    let free = async || node.call("eth_chainId", json!([])).await.is_ok();
    tokio::time::timeout(Duration::from_secs(60), async {
        while !free().await {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    })
    .await
    .expect("clients that went away still have their places");
}

#[tokio::test]
async fn one_socket_cannot_take_the_places_of_all() {
    let limits = RpcLimits { calls_per_socket: 2, call_timeout: FOR_EVER, ..RpcLimits::default() };
    let node = Node::start_with(limits).await;
    *node.pool.delay.lock().unwrap() = Some(FOR_EVER);
    let open = async || connect_async(format!("ws://{}", node.ws)).await.unwrap().0;
    let (mut greedy, mut honest) = (open().await, open().await);
    for id in 0..2 {
        let slow = call(id, "eth_sendRawTransaction", json!([transfer(11, id)]));
        greedy.send(Message::text(slow.to_string())).await.unwrap();
    }
    until(|| node.pool.order.lock().unwrap().len() == 2).await;
    for (socket, expected) in [(&mut greedy, json!(-32005)), (&mut honest, Value::Null)] {
        let quick = call(9, "eth_chainId", json!([]));
        socket.send(Message::text(quick.to_string())).await.unwrap();
        let answer = next_answer(socket).await;
        assert_eq!((&answer["id"], &answer["error"]["code"]), (&json!(9), &expected), "{answer}");
    }
}

/// A node with room for one large answer, a call whose answer is one, and a batch whose answer is more than a
/// connection holds.
async fn with_large_answers() -> (Node, Value, Value) {
    let limits = RpcLimits {
        unsent_bytes: 1,
        call_timeout: FOR_EVER,
        slow_client: FOR_EVER,
        ..RpcLimits::default()
    };
    let mut node = Node::start_with(limits).await;
    node.block(vec![invoke(11, 0, TxKind::Create, vec![7; 120_000].into(), 1)]).await;
    let large = call(1, "eth_getBlockByNumber", json!(["0x1", true]));
    let huge = json!(vec![&large; 60]);
    (node, large, huge)
}

async fn ask(node: &Node, call: &Value) -> Value {
    node.post(call.to_string()).await.json().await.unwrap()
}

fn is_refused(answer: &Value) -> bool {
    answer["error"]["code"] == -32005
}

/// The first answer to a call over HTTP that is not refused.
async fn until_served(node: &Node, call: &Value) -> Value {
    let served = async {
        loop {
            let answer = ask(node, call).await;
            if !is_refused(&answer) {
                return answer;
            }
        }
    };
    tokio::time::timeout(Duration::from_secs(30), served).await.expect("it stays refused")
}

/// A client that takes only the first byte of an answer.
async fn slow_client(node: &Node, call: &Value) -> TcpStream {
    let mut slow = TcpStream::connect(node.rpc).await.unwrap();
    let (head, body) =
        ("POST / HTTP/1.1\r\nhost: x\r\ncontent-type: application/json", call.to_string());
    let request = format!("{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len());
    slow.write_all(request.as_bytes()).await.unwrap();
    slow.read_u8().await.unwrap();
    slow
}

#[tokio::test]
async fn an_answer_that_nobody_takes_has_large_ones_refused_until_its_client_is_gone() {
    let (node, large, huge) = with_large_answers().await;
    let slow = slow_client(&node, &huge).await;
    assert!(is_refused(&ask(&node, &large).await));
    let both = ask(&node, &json!([large, call(2, "eth_chainId", json!([]))])).await;
    assert!(is_refused(&both[0]) && both[0]["id"] == 1 && both[1]["result"] == "0x181e", "{both}");
    drop(slow);
    until_served(&node, &large).await;
}

/// A node, and a filter that was made before the block with the logs.
async fn with_250_untold_logs(limits: RpcLimits) -> (Node, Value) {
    let mut node = Node::start_evm_with(limits, RpcApis::default()).await;
    let filter = node.call("eth_newFilter", json!([{}])).await.unwrap();
    // PUSH0 PUSH0 LOG0
    node.block(vec![invoke(11, 0, TxKind::Create, [0x5f, 0x5f, 0xa0].repeat(250).into(), 1)]).await;
    (node, filter)
}

#[tokio::test]
async fn a_filter_tells_later_what_had_no_room() {
    let limits = RpcLimits { unsent_bytes: 1, slow_client: FOR_EVER, ..RpcLimits::default() };
    let (node, filter) = with_250_untold_logs(limits).await;
    let logs = call(1, "eth_getLogs", json!([{"fromBlock": "0x1"}]));
    let slow = slow_client(&node, &json!(vec![&logs; 200])).await;
    let poll = call(1, "eth_getFilterChanges", json!([filter]));
    assert!(
        is_refused(&ask(&node, &poll).await) && is_refused(&ask(&node, &json!([poll])).await[0])
    );
    drop(slow);
    for told in [250, 0] {
        assert_eq!(until_served(&node, &poll).await["result"].as_array().unwrap().len(), told);
    }
}

#[tokio::test]
async fn a_filter_tells_each_log_once_whatever_is_in_the_batch_of_its_poll() {
    let limits = RpcLimits { answer_bytes: 200_000, ..RpcLimits::default() };
    let (node, filter) = with_250_untold_logs(limits).await;
    let logs = call(2, "eth_getLogs", json!([{"fromBlock": "0x1"}]));
    let poll = call(1, "eth_getFilterChanges", json!([filter]));
    let too_large = ask(&node, &json!([poll, logs, logs, logs])).await;
    assert!(too_large["error"].is_object(), "{too_large}");
    let both = ask(&node, &json!([poll, poll])).await;
    let told = [0, 1].map(|place| both[place]["result"].as_array().unwrap().len());
    assert_eq!(told[0] + told[1], 250);
}

#[tokio::test]
async fn answers_count_while_they_wait_for_the_rest_of_their_batch() {
    let (node, large, _) = with_large_answers().await;
    *node.pool.delay.lock().unwrap() = Some(FOR_EVER);
    let stuck = call(0, "eth_sendRawTransaction", json!([transfer(12, 0)]));
    let batch = node.post(json!([stuck, large]).to_string());
    let refused = async {
        let calls = MethodLabels { method: "eth_getBlockByNumber" };
        until(|| node.metrics.rpc_requests.get(&calls) == 1).await;
        ask(&node, &large).await
    };
    tokio::select! {
        _ = batch => panic!("the batch has ended"),
        answer = refused => assert!(is_refused(&answer)),
    }
}

#[tokio::test]
async fn answers_that_a_socket_does_not_take_count_until_it_does_or_ends() {
    let (node, large, huge) = with_large_answers().await;
    let open = async || connect_async(format!("ws://{}", node.ws)).await.unwrap().0;
    let mut other = open().await;
    let calls = MethodLabels { method: "eth_getBlockByNumber" };
    for takes_it in [true, false] {
        let (mut slow, before) = (open().await, node.metrics.rpc_requests.get(&calls));
        slow.send(Message::text(huge.to_string())).await.unwrap();
        until(|| node.metrics.rpc_requests.get(&calls) == before + 60).await;
        for (asked, place) in [(large.clone(), ""), (json!([large]), "/0")] {
            other.send(Message::text(asked.to_string())).await.unwrap();
            let answer = next_answer(&mut other).await;
            assert!(answer.pointer(place).is_some_and(|it| is_refused(it) && it["id"] == 1));
        }
        if takes_it {
            assert_eq!(next_answer(&mut slow).await[59]["result"]["number"], "0x1");
        } else {
            drop(slow);
        }
        until_served(&node, &large).await;
    }
}

#[tokio::test]
async fn unknown_methods_are_not_found() {
    let node = Node::start().await;
    for method in
        ["eth_call", "debug_traceTransaction", "anvil_nodeInfo", "admin_peers", "", "eth_chainid"]
    {
        let error = node.call(method, json!([])).await.unwrap_err();
        assert_eq!(error["code"], -32601, "{method}");
        let expected = format!("the method {method} does not exist/is not available");
        assert_eq!(error["message"], expected);
    }
}

#[tokio::test]
async fn malformed_bodies_are_answered_as_the_protocol_says() {
    let node = Node::start().await;
    let mut deep = "[".repeat(100_000);
    deep.push_str(&"]".repeat(100_000));
    let cases: Vec<(Vec<u8>, i64)> = vec![
        (b"".to_vec(), -32700),
        (b"{".to_vec(), -32700),
        (b"nonsense".to_vec(), -32700),
        (vec![0xff, 0xfe, 0x00], -32700),
        // A batch of one thing that is no call.
        (deep.into_bytes(), -32600),
        (b"{}".to_vec(), -32600),
        (b"5".to_vec(), -32600),
        (b"{\"jsonrpc\":\"1.0\",\"id\":1,\"method\":\"eth_chainId\"}".to_vec(), -32600),
        (b"{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":5}".to_vec(), -32600),
        (b"[]".to_vec(), -32600),
    ];
    for (body, code) in cases {
        let shown = String::from_utf8_lossy(&body[..body.len().min(60)]).into_owned();
        let answer = node.post(body).await;
        let text = answer.text().await.unwrap();
        let answer: Value =
            serde_json::from_str(&text).unwrap_or_else(|_| panic!("{shown}: {text}"));
        let answer = answer.get(0).unwrap_or(&answer);
        let got = answer["error"]["code"].as_i64().unwrap();
        // JSON that is no request may be called either.
        assert!(got == code || (code == -32600 && got == -32700), "{shown}: {answer}");
    }
    assert_eq!(node.call("eth_chainId", json!([])).await.unwrap(), "0x181e");
}

#[tokio::test]
async fn wrong_types_and_sizes_are_refused_by_http() {
    let node = Node::start_with(RpcLimits { body_bytes: 1000, ..RpcLimits::default() }).await;
    let call = "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"eth_chainId\"}";
    let plain = reqwest::Client::new().post(node.url()).body(call).send().await.unwrap();
    assert_eq!(plain.status(), 415);
    assert_eq!(node.get("/").await.status(), 405);
    let put = reqwest::Client::new().put(node.url()).body(call).send().await.unwrap();
    assert_eq!(put.status(), 405);
    // The last one is more than the buffers of a connection hold.
    for size in [1001, 7000, 6_000_000] {
        let call = reqwest::Client::new().post(node.url()).body(" ".repeat(size));
        let sent = call.header("content-type", "application/json").send().await;
        match sent {
            Ok(answer) => {
                assert_eq!(answer.status(), 413, "{size}");
                let answer: Value = answer.json().await.unwrap();
                assert_eq!(answer["error"]["code"], -32007, "{size}");
            }
            Err(error) => assert!(size > 8000, "{size}: {error}"),
        }
    }
    let delete =
        reqwest::Client::new().delete(format!("{}/tx/0x00", node.url())).send().await.unwrap();
    assert_eq!(delete.status(), 405);
}

#[tokio::test]
async fn batches_keep_their_order_and_their_limits() {
    let node = Node::start_with(RpcLimits { batch_calls: 70, ..RpcLimits::default() }).await;
    let mut batch: Vec<Value> = vec![
        call(0, "eth_chainId", json!([])),
        call(1, "debug_secret", json!([])),
        json!({"jsonrpc": "2.0", "method": "eth_chainId"}),
        json!(5),
    ];
    let txs: Vec<_> = (0..60).map(|nonce| transfer(11, nonce)).collect();
    for (index, raw) in txs.iter().enumerate() {
        batch.push(call(index as u64 + 4, "eth_sendRawTransaction", json!([raw])));
    }
    let answers: Vec<Value> = node.post(json!(batch).to_string()).await.json().await.unwrap();
    assert_eq!(answers.len(), 63, "a notification has no answer");
    assert_eq!(answers[0]["result"], "0x181e");
    assert_eq!(answers[1]["error"]["code"], -32601, "also inside a batch");
    assert_eq!(answers[2]["error"]["code"], -32600);
    for (index, raw) in txs.iter().enumerate() {
        let hash = alloy_primitives::keccak256(raw);
        assert_eq!(answers[index + 3]["id"], index as u64 + 4);
        assert_eq!(answers[index + 3]["result"], json!(hash));
        assert_eq!(node.pool.order.lock().unwrap()[index], hash, "started in order");
    }
    let many: Vec<Value> = (0..71).map(|id| call(id, "eth_chainId", json!([]))).collect();
    let answer: Value = node.post(json!(many).to_string()).await.json().await.unwrap();
    assert_eq!(answer["error"]["code"], -32010, "{answer}");
    let notifications = json!([{"jsonrpc": "2.0", "method": "eth_chainId"}]);
    let answer = node.post(notifications.to_string()).await;
    assert_eq!(answer.status(), 200);
    assert_eq!(answer.text().await.unwrap(), "null", "acknowledged without an answer");
}

#[tokio::test]
async fn answers_have_a_limit_too() {
    let mut node = Node::start_with(RpcLimits { answer_bytes: 2000, ..RpcLimits::default() }).await;
    node.block((0..40).map(|nonce| transfer(11, nonce)).collect()).await;
    let error = node.call("eth_getBlockByNumber", json!(["latest", true])).await.unwrap_err();
    assert_eq!(error["code"], -32008);
    let batch: Vec<Value> = (0..50)
        .map(|id| json!({"jsonrpc": "2.0", "id": id, "method": "web3_clientVersion"}))
        .collect();
    let answer: Value = node.post(json!(batch).to_string()).await.json().await.unwrap();
    assert_eq!(answer["error"]["code"], -32011, "{answer}");
}
