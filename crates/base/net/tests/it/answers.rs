//! Responses that do not come from the requested peer.

use alloy_primitives::{B256, Bytes};
use ande_net::peer::{
    HEADER_PEER, HEADER_PROTOCOL, HEADER_SIGNATURE, PATH_HELLO, PROTOCOL_VERSION, PeerError,
    PeerLimits, PeerTarget, answer_message, body_hash,
};
use axum::{Router, response::IntoResponse};

use crate::fixture::{CHAIN, Node, batch, client, key, listen, serve, serve_with};

#[tokio::test]
async fn the_introduction_must_come_from_the_registered_node() {
    let server = serve().await;
    let wrong = client(2).hello(&server.target.url, key(5).id()).await.unwrap_err();
    assert!(matches!(wrong, PeerError::WrongPeer { .. }), "{wrong}");
    let other = serve_with(Node { chain: Some(1), ..Node::default() }, PeerLimits::default()).await;
    let wrong = client(2).hello(&other.target.url, key(1).id()).await.unwrap_err();
    assert!(matches!(wrong, PeerError::WrongChain { expected: CHAIN, got: 1, .. }), "{wrong}");
    let response = reqwest::get(server.target.url.join(PATH_HELLO).unwrap()).await.unwrap();
    assert_eq!(response.status(), 400, "no nonce");
}

/// A server that sends the same response to every request.
pub async fn impostor(
    status: u16,
    headers: Vec<(&'static str, String)>,
    body: Vec<u8>,
) -> PeerTarget {
    let app = Router::new().fallback(move || {
        let (headers, body) = (headers.clone(), body.clone());
        async move {
            let mut response = axum::response::Response::builder().status(status);
            for (name, value) in headers {
                response = response.header(name, value);
            }
            response.body(axum::body::Body::from(body)).unwrap().into_response()
        }
    });
    let address = listen(app).await;
    PeerTarget::new(key(1).id(), &format!("http://{address}")).unwrap()
}

#[tokio::test]
async fn only_a_signed_success_counts_as_agreement_on_a_batch() {
    let (peer, header) = (client(2), batch(1).header);
    for status in [200, 404, 503] {
        assert!(
            peer.compare_batch(&impostor(status, vec![], vec![]).await, &header).await.is_err()
        );
    }
    let without_batches = serve().await;
    let refused = peer.compare_batch(&without_batches.target, &header).await.unwrap_err();
    assert!(matches!(refused, PeerError::Refused(_)), "{refused}");
}

#[tokio::test]
async fn forged_answers_are_not_believed() {
    let peer = client(2);
    let list = [Bytes::from_static(b"tx")];
    let silent = impostor(200, vec![], vec![]).await;
    let refused = peer.send_transactions(&silent, &list).await.unwrap_err();
    assert!(matches!(refused, PeerError::Unsigned { status: 200, .. }), "{refused}");

    // Signed by the right node, but for another request.
    let message = answer_message(key(1).id(), B256::ZERO, 200, body_hash(&[]));
    let replayed = vec![
        (HEADER_PROTOCOL, PROTOCOL_VERSION.to_string()),
        (HEADER_PEER, hex::encode(key(1).id().0)),
        (HEADER_SIGNATURE, hex::encode(key(1).sign(&message).0)),
    ];
    let target = impostor(200, replayed, vec![]).await;
    let refused = peer.send_transactions(&target, &list).await.unwrap_err();
    assert!(matches!(refused, PeerError::BadSignature { .. }), "{refused}");

    let foreign = vec![
        (HEADER_PROTOCOL, PROTOCOL_VERSION.to_string()),
        (HEADER_PEER, hex::encode(key(8).id().0)),
        (HEADER_SIGNATURE, hex::encode(key(8).sign(&message).0)),
    ];
    let target = impostor(200, foreign, vec![]).await;
    let refused = peer.send_transactions(&target, &list).await.unwrap_err();
    assert!(matches!(refused, PeerError::WrongPeer { .. }), "{refused}");

    let endless = impostor(200, vec![], vec![0; 1 << 20]).await;
    let refused = peer.send_transactions(&endless, &list).await.unwrap_err();
    assert!(matches!(refused, PeerError::Malformed(_)), "{refused}");

    let redirect = impostor(307, vec![("location", "http://127.0.0.1:1/".into())], vec![]).await;
    let refused = peer.send_transactions(&redirect, &list).await.unwrap_err();
    assert!(matches!(refused, PeerError::Unsigned { status: 307, .. }), "{refused}");

    let free = ande_test_ports::reserve().unwrap();
    let nobody = PeerTarget::new(key(1).id(), &format!("http://127.0.0.1:{free}")).unwrap();
    let refused = peer.send_transactions(&nobody, &list).await.unwrap_err();
    assert!(matches!(refused, PeerError::Unreachable { .. }), "{refused}");
}

#[tokio::test]
async fn a_man_in_the_middle_cannot_change_status_or_body() {
    let server = serve().await;
    let origin = server.target.url.clone();
    // Forwards everything, turns refusals into successes and signatures into other bytes.
    let app = Router::new().fallback(move |request: axum::extract::Request| {
        let origin = origin.clone();
        async move {
            let (parts, body) = request.into_parts();
            let body = axum::body::to_bytes(body, 1 << 20).await.unwrap();
            let mut forward = reqwest::Client::new().post(origin.join(parts.uri.path()).unwrap());
            for (name, value) in &parts.headers {
                if name.as_str().starts_with("x-ande") {
                    forward = forward.header(name, value);
                }
            }
            let answer = forward.body(body).send().await.unwrap();
            let mut response = axum::response::Response::builder();
            for (name, value) in answer.headers() {
                if name.as_str().starts_with("x-ande") {
                    response = response.header(name, value);
                }
            }
            let refused = answer.status() != 200;
            let mut bytes = answer.bytes().await.unwrap().to_vec();
            if !refused && let Some(byte) = bytes.first_mut() {
                *byte ^= 1;
            }
            response.status(200).body(axum::body::Body::from(bytes)).unwrap()
        }
    });
    let target = PeerTarget::new(key(1).id(), &format!("http://{}", listen(app).await)).unwrap();
    let peer = client(2);
    // An empty success passes unchanged through the proxy.
    peer.send_transactions(&target, &[Bytes::from_static(b"tx")]).await.unwrap();
    let refused = peer.send_transactions(&target, &[Bytes::from_static(b"full")]).await;
    std::assert_matches!(refused, Err(PeerError::BadSignature { .. }));
    let refused = peer.request_checkpoint(&target, &batch(1)).await;
    std::assert_matches!(refused, Err(PeerError::BadSignature { .. }));
}
