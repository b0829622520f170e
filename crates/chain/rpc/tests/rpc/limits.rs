//! The resources that clients can hold together, and the capacity that remains for validators.

use std::time::Duration;

use ande_net::{
    http_server::Shed,
    peer::{
        HEADER_NONCE, HEADER_PEER, HEADER_PROTOCOL, PATH_HELLO, PATH_TRANSACTIONS,
        PROTOCOL_VERSION, PeerClient, PeerTarget, PeerTimeouts,
    },
};
use ande_rpc::{RpcApis, RpcLimits, Threads};
use futures::{SinkExt as _, StreamExt as _, future::join_all};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    runtime::{Builder, Handle},
};
use tokio_tungstenite::{connect_async, tungstenite::Message};

use crate::{
    fixture::{CHAIN, Node, node_key, transfer},
    hostile::{FOR_EVER, call, next_answer},
    http::until,
};

const BODY: usize = 200_000;

/// A request budget of four bodies, and calls that stay where they are.
fn small_budget() -> RpcLimits {
    let (call_timeout, request_timeout) = (FOR_EVER, FOR_EVER);
    let limits = RpcLimits { call_timeout, request_timeout, ..RpcLimits::default() };
    RpcLimits { body_bytes: BODY as u32, request_bytes: 4 * BODY, ..limits }
}

/// A node for which loopback is an ordinary address.
async fn without_proxies(limits: RpcLimits, clients: Handle) -> Node {
    Node::assemble_on(limits, RpcApis::default(), None, Vec::new(), clients).await
}

/// A call of the maximum size.
fn padded(method: &str, params: Value) -> String {
    let call = call(1, method, params).to_string();
    format!("{}{}}}", &call[..call.len() - 1], " ".repeat(BODY - call.len()))
}

fn padded_transaction(nonce: u64) -> String {
    padded("eth_sendRawTransaction", json!([transfer(11, nonce)]))
}

fn post_as(node: &Node, client: &str, body: String) -> reqwest::RequestBuilder {
    let request = reqwest::Client::new().post(node.url()).header("x-forwarded-for", client);
    request.header("content-type", "application/json").body(body)
}

async fn large_status(node: &Node, client: &str) -> u16 {
    let request = post_as(node, client, padded("eth_chainId", json!([])));
    request.send().await.unwrap().status().as_u16()
}

fn shed(node: &Node, reason: Shed) -> u64 {
    node.metrics.rpc_shed.get(&reason.labels())
}

/// Sends bytes on a new connection, and reads until the node closes it.
async fn exchange(node: &Node, request: &[u8]) -> String {
    let mut stream = TcpStream::connect(node.rpc).await.unwrap();
    stream.write_all(request).await.unwrap();
    let mut response = String::new();
    let read = tokio::time::timeout(Duration::from_secs(30), stream.read_to_string(&mut response));
    read.await.expect("the connection stays open").unwrap();
    response
}

/// Requests of a validator, on new connections.
async fn validator_is_served(node: &Node) {
    let client = PeerClient::new(node_key(2), CHAIN, PeerTimeouts::default()).unwrap();
    let target = PeerTarget::new(node_key(1).id(), &node.url()).unwrap();
    client.hello(&target.url, target.node_id).await.unwrap();
    client.send_transactions(&target, &vec![vec![7; 100_000].into(); 10]).await.unwrap();
}

#[tokio::test]
async fn bodies_and_websocket_messages_share_a_budget_until_they_are_answered() {
    let node = Node::start_with(small_budget()).await;
    *node.pool.delay.lock().unwrap() = Some(FOR_EVER);
    let posts =
        [0, 1].map(|nonce| tokio::spawn(post_as(&node, "", padded_transaction(nonce)).send()));
    let (mut socket, _) = connect_async(format!("ws://{}", node.ws)).await.unwrap();
    for nonce in [2, 3] {
        socket.send(Message::text(padded_transaction(nonce))).await.unwrap();
    }
    until(|| node.pool.order.lock().unwrap().len() == 4).await;

    assert_eq!(large_status(&node, "").await, 429);
    assert_eq!(shed(&node, Shed::RequestBytes), 1);
    node.call("eth_chainId", json!([])).await.expect("small calls need no budget");
    validator_is_served(&node).await;

    drop(socket);
    let free = async { while large_status(&node, "").await != 200 {} };
    tokio::time::timeout(Duration::from_secs(30), free).await.expect("the budget stays used up");
    posts.iter().for_each(tokio::task::JoinHandle::abort);
}

#[tokio::test]
async fn answered_messages_and_open_subscriptions_hold_no_budget() {
    let node = Node::start_with(small_budget()).await;
    let (mut socket, _) = connect_async(format!("ws://{}", node.ws)).await.unwrap();
    for _ in 0..10 {
        socket.send(Message::text(padded("eth_subscribe", json!(["newHeads"])))).await.unwrap();
        assert!(next_answer(&mut socket).await["result"].is_string());
    }
}

#[tokio::test]
async fn only_a_trusted_proxy_names_the_client_whose_share_a_request_uses() {
    let untrusted = without_proxies(small_budget(), Handle::current()).await;
    for (node, of_other) in [(Node::start_with(small_budget()).await, 200), (untrusted, 429)] {
        *node.pool.delay.lock().unwrap() = Some(FOR_EVER);
        let waiting = tokio::spawn(post_as(&node, "192.0.2.1", padded_transaction(0)).send());
        until(|| node.pool.order.lock().unwrap().len() == 1).await;
        assert_eq!(large_status(&node, "192.0.2.1").await, 429);
        assert_eq!(large_status(&node, "192.0.2.2").await, of_other);
        waiting.abort();
    }
}

#[tokio::test]
async fn unfinished_uploads_get_429_and_leave_half_of_the_budget() {
    let node = Node::start_with(small_budget()).await;
    let head = format!("POST / HTTP/1.1\r\nhost: x\r\ncontent-length: {BODY}\r\n\r\n");
    let request = [head.into_bytes(), vec![b' '; BODY - 1]].concat();
    let uploads: futures::stream::FuturesUnordered<_> =
        (0..10).map(|_| exchange(&node, &request)).collect();
    let mut rejected = uploads.take(8);
    while let Some(response) = rejected.next().await {
        assert!(response.starts_with("HTTP/1.1 429"), "{response}");
    }
    assert_eq!(large_status(&node, "").await, 200);
}

#[tokio::test]
async fn frames_cannot_bypass_the_budget_behind_a_handshake() {
    let node = Node::start().await;
    let handshake = "GET / HTTP/1.1\r\nhost: x\r\nconnection: upgrade\r\n\
                     sec-websocket-version: 13\r\nsec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\n";
    // A frame that declares 5 MiB.
    let frame = [0x81, 0xff, 0, 0, 0, 0, 0, 0x50, 0, 0, 0, 0, 0, 0];
    for request in [
        [handshake.as_bytes(), b"upgrade: websocket\r\n\r\n", &frame].concat(),
        [handshake.as_bytes(), b"upgrade: other, websocket\r\n\r\n"].concat(),
    ] {
        let response = exchange(&node, &request).await;
        assert!(response.starts_with("HTTP/1.1 400"), "{response}");
    }
}

#[tokio::test]
async fn validators_connect_while_clients_of_their_address_hold_all_connections() {
    let all = RpcLimits { connections: 2, ..RpcLimits::default() };
    let of_address = RpcLimits { connections_per_address: 2, ..RpcLimits::default() };
    for (limits, reason) in [(all, Shed::Connections), (of_address, Shed::AddressConnections)] {
        let node = without_proxies(limits, Handle::current()).await;
        let _clients = join_all((0..20).map(|_| TcpStream::connect(node.rpc))).await;
        until(|| node.metrics.rpc_connections.get() == 20).await;
        let response = exchange(&node, b"GET /readyz HTTP/1.1\r\nhost: x\r\n\r\n").await;
        assert!(response.starts_with("HTTP/1.1 429"), "{response}");
        assert_eq!(shed(&node, reason), 1);

        // The name of a validator without its signature reserves nothing.
        let name = alloy_primitives::hex::encode(node_key(2).id().0);
        let forged = format!(
            "POST {PATH_TRANSACTIONS} HTTP/1.1\r\nhost: x\r\n{HEADER_PEER}: {name}\r\n\
             x-ande-time: {}\r\nx-ande-nonce: {:032}\r\n{}: {:064}\r\n{}: {:0128}\r\n\
             {}: {}\r\n\r\n",
            ande_util::clock::now_ms(),
            0,
            ande_net::peer::HEADER_CONTENT,
            0,
            ande_net::peer::HEADER_SIGNATURE,
            0,
            ande_net::peer::HEADER_PROTOCOL,
            ande_net::peer::PROTOCOL_VERSION
        );
        let response = exchange(&node, forged.as_bytes()).await;
        assert!(response.contains("the signature is not valid for this request"), "{response}");

        validator_is_served(&node).await;
    }
}

#[tokio::test]
async fn a_signed_request_keeps_its_connection_beyond_the_limit() {
    let node = Node::start_with(RpcLimits { connections: 0, ..RpcLimits::default() }).await;
    let head = ande_net::peer::RequestHead {
        sender: node_key(2).id(),
        recipient: node_key(1).id(),
        l2_chain_id: CHAIN,
        method: "POST",
        path: PATH_TRANSACTIONS,
        content: ande_net::peer::body_hash(&[]),
        time_ms: ande_util::clock::now_ms(),
        nonce: [1; 16],
    };
    let mut request = reqwest::Client::new().post(format!("{}{PATH_TRANSACTIONS}", node.url()));
    for (name, value) in head.headers(&node_key(2)) {
        request = request.header(name, value);
    }
    assert_eq!(request.send().await.unwrap().headers().get("connection"), None);
    assert_eq!(node.get(PATH_HELLO).await.headers()["connection"], "close");
}

#[tokio::test]
async fn clients_cannot_use_up_the_hellos_of_validators() {
    let node = Node::start().await;
    assert_eq!(node.get(PATH_HELLO).await.status(), 400, "it has no nonce");
    let flood = async { while node.get(PATH_HELLO).await.status() != 429 {} };
    tokio::time::timeout(Duration::from_secs(30), flood).await.unwrap();
    for _ in 0..2 * crate::fixture::HELLOS_PER_SECOND {
        validator_is_served(&node).await;
    }
}

#[tokio::test]
async fn validators_and_liveness_probes_do_not_wait_for_the_threads_of_clients() {
    // Nobody drives this runtime, as if its threads were all busy.
    let busy = Builder::new_current_thread().enable_all().build().unwrap();
    let clients = busy.handle().clone();
    std::mem::forget(busy);
    let node = without_proxies(RpcLimits::default(), clients).await;
    let others = async {
        validator_is_served(&node).await;
        assert_eq!(node.get("/healthz").await.status(), 200);
    };
    tokio::select! {
        _ = node.call("eth_chainId", json!([])) => panic!("a call ran on the listener's threads"),
        _ = node.get("/tx/0x00") => panic!("a route ran on the listener's threads"),
        () = others => {}
    }
}

#[tokio::test]
async fn calls_and_websockets_work_on_the_threads_of_clients() {
    let threads = Threads::start().unwrap();
    let node = without_proxies(RpcLimits::default(), threads.clients.clone()).await;
    assert_eq!(large_status(&node, "").await, 200);
    let (mut socket, _) = connect_async(format!("ws://{}", node.ws)).await.unwrap();
    socket.send(Message::text(padded("eth_chainId", json!([])))).await.unwrap();
    assert_eq!(next_answer(&mut socket).await["result"], "0x181e");
}

#[tokio::test]
async fn a_connection_leaves_the_threads_of_peers_unless_a_proxy_shares_connections() {
    let threads = Threads::start().unwrap();
    let node = without_proxies(RpcLimits::default(), threads.clients.clone()).await;
    let hello = format!("http://{}{PATH_HELLO}", node.rpc);
    // The node closes a connection that has moved after the response to a hello.
    let is_moved = async || {
        let client = reqwest::Client::new();
        let request = client.post(node.url()).json(&call(1, "eth_chainId", json!([])));
        let answer: Value = request.send().await.unwrap().json().await.unwrap();
        assert_eq!(answer["result"], "0x181e");
        let request = client
            .get(&hello)
            .header(HEADER_NONCE, "00".repeat(16))
            .header(HEADER_PROTOCOL, PROTOCOL_VERSION);
        let response = request.send().await.unwrap().error_for_status().unwrap();
        response.headers().contains_key("connection")
    };
    assert!(is_moved().await);
    assert!(is_moved().await, "an anonymous client has changed the node");

    let (proxy, upstream) = (tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap(), node.rpc);
    let endpoint = format!("http://{}", proxy.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((mut peer, _)) = proxy.accept().await {
            let mut shared = TcpStream::connect(upstream).await.unwrap();
            let body = call(1, "eth_chainId", json!([])).to_string();
            let head = "POST / HTTP/1.1\r\nhost: x\r\ncontent-type: application/json";
            let request = format!("{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len());
            shared.write_all(request.as_bytes()).await.unwrap();
            while shared.read_u8().await.unwrap() != b'}' {}
            let _ = tokio::io::copy_bidirectional(&mut peer, &mut shared).await;
        }
    });
    let peer = PeerClient::new(node_key(2), CHAIN, PeerTimeouts::default()).unwrap();
    let target = PeerTarget::new(node_key(1).id(), &endpoint).unwrap();
    peer.send_transactions(&target, &[vec![7; 100].into()]).await.unwrap();
    assert!(!is_moved().await);
}

#[tokio::test]
async fn an_unread_block_counts_and_its_client_is_closed_when_others_need_the_memory() {
    for (slow_client, is_closed) in [(FOR_EVER, false), (Duration::ZERO, true)] {
        let limits = RpcLimits { unsent_bytes: 1 << 20, slow_client, ..RpcLimits::default() };
        let node = Node::start_with(limits).await;
        let mut slow = TcpStream::connect(node.rpc).await.unwrap();
        slow.write_all(b"GET /large HTTP/1.1\r\nhost: x\r\n\r\n").await.unwrap();
        slow.read_u8().await.unwrap();
        if is_closed {
            until(|| node.metrics.rpc_connections.get() == 0).await;
            assert_eq!(shed(&node, Shed::SlowResponse), 1);
        } else {
            assert_eq!(node.get("/large").await.status(), 429);
        }
    }
}

#[tokio::test]
async fn subscriptions_of_all_clients_have_a_limit_in_which_large_filters_count_more() {
    let limits = RpcLimits { total_subscriptions: 3, ..RpcLimits::default() };
    let node = Node::start_evm_with(limits, RpcApis::default()).await;
    let addresses: Vec<_> = (0..32).map(alloy_primitives::Address::repeat_byte).collect();
    let (wide, heads) = (json!(["logs", { "address": addresses }]), json!(["newHeads"]));
    let mut sockets = Vec::new();
    for (params, error) in
        [(&wide, None), (&wide, Some(-32005)), (&heads, None), (&heads, Some(-32005))]
    {
        let (mut socket, _) = connect_async(format!("ws://{}", node.ws)).await.unwrap();
        let subscribe = call(1, "eth_subscribe", params.clone());
        socket.send(Message::text(subscribe.to_string())).await.unwrap();
        assert_eq!(next_answer(&mut socket).await["error"]["code"].as_i64(), error);
        sockets.push(socket);
    }
}

#[tokio::test]
async fn calls_with_large_parsed_parameters_wait_for_each_other() {
    let node = Node::start_with(small_budget()).await;
    *node.pool.delay.lock().unwrap() = Some(FOR_EVER);
    let (mut socket, _) = connect_async(format!("ws://{}", node.ws)).await.unwrap();
    // Trailing nulls are valid, and are parsed into far more memory than their text takes.
    let heavy = |first: Value| json!([vec![first], vec![Value::Null; 10_000]].concat());
    let stuck = call(1, "eth_sendRawTransaction", heavy(json!(transfer(11, 0))));
    socket.send(Message::text(stuck.to_string())).await.unwrap();
    until(|| node.pool.order.lock().unwrap().len() == 1).await;
    for call in [call(2, "eth_chainId", heavy(Value::Null)), call(3, "eth_chainId", json!([]))] {
        socket.send(Message::text(call.to_string())).await.unwrap();
    }
    assert_eq!(next_answer(&mut socket).await["id"], 3);
}

#[tokio::test]
async fn a_mempool_that_no_response_can_hold_is_not_converted() {
    let node = Node::start_with(RpcLimits { answer_bytes: 1024, ..RpcLimits::default() }).await;
    // The encoded transactions would fit, but not their fields in JSON.
    for nonce in 0..3 {
        node.call("eth_sendRawTransaction", json!([transfer(11, nonce)])).await.unwrap();
    }
    let error = node.call_ops("txpool_content", json!([])).await.unwrap_err();
    assert!(error["message"].as_str().unwrap().contains("txpool_contentFrom"), "{error}");
}
