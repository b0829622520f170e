//! Requests that are not what a registered peer would send.

use std::{collections::HashSet, sync::Arc, time::Duration};

use alloy_primitives::Bytes;
use ande_net::peer::{
    CLOCK_WINDOW_MS, CheckpointRequest, HEADER_CONTENT, HEADER_NONCE, HEADER_PEER,
    HEADER_SIGNATURE, HEADER_TIME, MAX_BODY_BYTES, PATH_CHECKPOINT, PATH_TRANSACTIONS, PeerError,
    PeerLimits, RequestHead, TransactionList,
};
use ande_primitives::Canonical;
use ande_util::clock::now_ms;
use reqwest::StatusCode;

use crate::fixture::{Node, Server, batch, body, client, head, key, raw, serve, serve_with};

#[tokio::test]
async fn only_registered_nodes_are_served_and_the_list_changes_at_runtime() {
    let server = serve().await;
    let stranger = client(3);
    let list = [Bytes::from_static(b"tx")];
    let refused = stranger.send_transactions(&server.target, &list).await.unwrap_err();
    assert!(matches!(refused, PeerError::Unsigned { status: 403, .. }), "{refused}");
    server.allowed.send(Arc::new(HashSet::from([key(3).id()]))).unwrap();
    stranger.send_transactions(&server.target, &list).await.unwrap();
    let refused = client(2).send_transactions(&server.target, &list).await.unwrap_err();
    assert!(matches!(refused, PeerError::Unsigned { status: 403, .. }), "{refused}");
    // An introduction is for everybody: a node must be able to find its peers first.
    client(4).hello(&server.target.url, key(1).id()).await.unwrap();
}

#[tokio::test]
async fn shares_of_blocks_arrive_with_their_sender_unless_they_are_too_long() {
    let server = serve().await;
    client(2).send_share(&server.target, vec![1; 128 << 10]).await.unwrap();
    let refused = client(2).send_share(&server.target, vec![1; 161 << 10]).await.unwrap_err();
    assert!(refused.to_string().contains("the share is too large"), "{refused}");
    assert!(*server.node.taken.lock().unwrap() == [(key(2).id(), vec![vec![1; 128 << 10].into()])]);
}

#[tokio::test]
async fn a_good_request_made_by_hand_is_accepted_once() {
    let limits = PeerLimits { requests_per_second: 0, burst: 2, ..PeerLimits::default() };
    let server = serve_with(Node::default(), limits).await;
    let body = body();
    let headers = head(&body).headers(&key(2));
    let (status, text) = raw(&server, PATH_TRANSACTIONS, headers.clone(), body.clone()).await;
    assert_eq!((status, text.as_str()), (StatusCode::OK, ""));
    for _ in 0..3 {
        let (status, text) = raw(&server, PATH_TRANSACTIONS, headers.clone(), body.clone()).await;
        assert_eq!(status, 401);
        assert_eq!(text, "the request was already received");
    }
    assert_eq!(server.node.count(), 1);
    // The copies have cost its signer nothing.
    client(2).send_transactions(&server.target, &[Bytes::from_static(b"tx")]).await.unwrap();
}

#[tokio::test]
async fn signatures_of_other_keys_nodes_chains_and_contents_are_refused() {
    let server = serve().await;
    let body = body();
    let good = head(&body);
    let cases = [
        ("signed by another key", good, key(3)),
        ("for another node", RequestHead { recipient: key(5).id(), ..good }, key(2)),
        ("for another chain", RequestHead { l2_chain_id: 1, ..good }, key(2)),
        ("for another path", RequestHead { path: PATH_CHECKPOINT, ..good }, key(2)),
        ("for another method", RequestHead { method: "PUT", ..good }, key(2)),
    ];
    for (what, head, signer) in cases {
        let (status, text) =
            raw(&server, PATH_TRANSACTIONS, head.headers(&signer), body.clone()).await;
        assert_eq!(status, 401, "{what}: {text}");
    }
    // Good signature, other body.
    let other = TransactionList(vec![Bytes::from_static(b"other")]).to_canonical();
    let (status, _) = raw(&server, PATH_TRANSACTIONS, good.headers(&key(2)), other).await;
    assert_eq!(status, 401);
    // Good request, brought to another route.
    let (status, _) =
        raw(&server, PATH_CHECKPOINT, head(&body).headers(&key(2)), body.clone()).await;
    assert_eq!(status, 401);
    // Each header altered after signing.
    for name in [HEADER_PEER, HEADER_TIME, HEADER_NONCE, HEADER_CONTENT, HEADER_SIGNATURE] {
        let mut headers = head(&body).headers(&key(2));
        for (header, value) in &mut headers {
            if *header == name {
                let last = value.pop().unwrap();
                value.push(if last == '1' { '2' } else { '1' });
            }
        }
        let (status, text) = raw(&server, PATH_TRANSACTIONS, headers, body.clone()).await;
        assert!(status == 401 || status == 403, "{name}: {status} {text}");
    }
    assert_eq!(server.node.count(), 0);
}

#[tokio::test]
async fn missing_doubled_and_malformed_headers_are_refused() {
    let server = serve().await;
    let body = body();
    for skip in 0..5 {
        let mut headers = head(&body).headers(&key(2)).to_vec();
        headers.remove(skip);
        let (status, _) = raw(&server, PATH_TRANSACTIONS, headers, body.clone()).await;
        assert_eq!(status, 401, "without header {skip}");
        let mut headers = head(&body).headers(&key(2)).to_vec();
        headers.push(headers[skip].clone());
        let (status, _) = raw(&server, PATH_TRANSACTIONS, headers, body.clone()).await;
        assert_eq!(status, 401, "header {skip} twice");
        for bad in ["", "0", "zz", "-1", "0xff", "1e3"] {
            let mut headers = head(&body).headers(&key(2)).to_vec();
            headers[skip].1 = bad.into();
            let (status, _) = raw(&server, PATH_TRANSACTIONS, headers, body.clone()).await;
            assert_eq!(status, 401, "header {skip} = {bad:?}");
        }
    }
    let (status, _) =
        raw(&server, "/peer/v1/transactions?x=1", head(&body).headers(&key(2)), body).await;
    assert_eq!(status, 400);
    assert_eq!(server.node.count(), 0);
}

#[tokio::test]
async fn stale_future_and_earlier_requests_are_refused() {
    let started = now_ms();
    let server = serve().await;
    let body = body();
    let now = now_ms();
    let times =
        [0, now - CLOCK_WINDOW_MS - 1000, now + CLOCK_WINDOW_MS + 5000, u64::MAX, started - 1];
    for time_ms in times {
        let head = RequestHead { time_ms, ..head(&body) };
        let (status, text) =
            raw(&server, PATH_TRANSACTIONS, head.headers(&key(2)), body.clone()).await;
        assert_eq!(status, 401, "{time_ms}: {text}");
    }
    // A clock that is ahead within the window is fine.
    let ahead = RequestHead { time_ms: now_ms() + CLOCK_WINDOW_MS / 2, ..head(&body) };
    let (status, _) = raw(&server, PATH_TRANSACTIONS, ahead.headers(&key(2)), body).await;
    assert_eq!(status, 200);
}

#[tokio::test]
async fn oversized_and_damaged_bodies_are_refused() {
    let server = serve().await;
    let large = vec![1u8; MAX_BODY_BYTES + 1];
    let send = reqwest::Client::new()
        .post(server.target.url.join(PATH_TRANSACTIONS).unwrap())
        .headers(
            head(&large)
                .headers(&key(2))
                .into_iter()
                .map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap()))
                .collect(),
        )
        .body(large)
        .send()
        .await;
    // The server answers without reading; the client may see the answer or the closed connection.
    assert!(send.is_err() || send.unwrap().status() == 413);

    let good = body();
    for cut in 0..good.len() {
        let damaged = good[..cut].to_vec();
        let (status, _) = raw_signed(&server, damaged).await;
        assert_eq!(status, 422, "cut at {cut}");
    }
    let mut trailing = good.clone();
    trailing.push(0);
    assert_eq!(raw_signed(&server, trailing).await.0, 422);
    let refused = client(2)
        .request_checkpoint(
            &server.target,
            &CheckpointRequest { data: Bytes::from(vec![0; MAX_BODY_BYTES]), ..batch(1) },
        )
        .await
        .unwrap_err();
    assert!(matches!(refused, PeerError::TooLarge { .. }), "{refused}");
    assert_eq!(server.node.count(), 0);
}

/// A well-signed request with any body; refusals of the content are signed.
async fn raw_signed(server: &Server, body: Vec<u8>) -> (StatusCode, String) {
    let mut request =
        reqwest::Client::new().post(server.target.url.join(PATH_TRANSACTIONS).unwrap());
    for (name, value) in head(&body).headers(&key(2)) {
        request = request.header(name, value);
    }
    let response = request.body(body).send().await.unwrap();
    assert!(response.headers().get(HEADER_SIGNATURE).is_some());
    (response.status(), response.text().await.unwrap())
}

#[tokio::test]
async fn a_body_without_length_is_refused() {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    let server = serve().await;
    let host = server.target.url.host_str().unwrap();
    let address = format!("{host}:{}", server.target.url.port().unwrap());
    let mut stream = tokio::net::TcpStream::connect(address).await.unwrap();
    let body = body();
    let mut text = format!("POST {PATH_TRANSACTIONS} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n");
    for (name, value) in head(&body).headers(&key(2)) {
        text += &format!("{name}: {value}\r\n");
    }
    text += "transfer-encoding: chunked\r\n\r\n0\r\n\r\n";
    stream.write_all(text.as_bytes()).await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    assert!(answer.starts_with("HTTP/1.1 411"), "{answer}");
}

#[tokio::test]
async fn rate_and_concurrency_are_limited_per_peer() {
    let limits = PeerLimits { requests_per_second: 0, burst: 3, ..PeerLimits::default() };
    let server = serve_with(Node::default(), limits).await;
    server.allowed.send(Arc::new(HashSet::from([key(2).id(), key(3).id()]))).unwrap();
    let list = [Bytes::from_static(b"tx")];
    let peer = client(2);
    for _ in 0..3 {
        peer.send_transactions(&server.target, &list).await.unwrap();
    }
    let refused = peer.send_transactions(&server.target, &list).await.unwrap_err();
    assert!(matches!(refused, PeerError::Unsigned { status: 429, .. }), "{refused}");
    client(3).send_transactions(&server.target, &list).await.unwrap();

    let limits = PeerLimits { in_flight_per_peer: 1, ..PeerLimits::default() };
    let slow = Node { slow: Some(Duration::from_secs(3)), ..Node::default() };
    let server = serve_with(slow, limits).await;
    let both = tokio::join!(
        peer.send_transactions(&server.target, &list),
        peer.send_transactions(&server.target, &list),
    );
    assert!(both.0.is_ok() != both.1.is_ok(), "{both:?}");
}
