//! What honest peers say to each other.

use std::time::Duration;

use alloy_primitives::{B256, Bytes, U256};
use ande_net::peer::{CheckpointRequest, PeerError, PeerLimits, PeerRefusal};
use ande_primitives::{Canonical, Height};

use crate::fixture::{Node, batch, client, domain, key, serve, serve_with, validator};

#[tokio::test]
async fn peers_introduce_themselves_exchange_transactions_and_signatures() {
    let server = serve().await;
    let peer = client(2);
    let hello = peer.hello(&server.target.url, key(1).id()).await.unwrap();
    assert_eq!((hello.height, hello.p2p_address.as_str()), (Height(7), "127.0.0.1:30303"));
    assert!(hello.clock_differs, "its clock stands at 1970");

    let list: Vec<Bytes> = (0..5000u32).map(|n| Bytes::from(n.to_be_bytes().to_vec())).collect();
    peer.send_transactions(&server.target, &list).await.unwrap();
    assert_eq!(peer.transactions_sent(), 5000);
    let taken = server.node.taken.lock().unwrap().clone();
    assert!(taken.len() > 1, "more than one message");
    assert!(taken.iter().all(|(from, _)| *from == key(2).id()));
    assert_eq!(taken.into_iter().flat_map(|(_, list)| list).collect::<Vec<_>>(), list);

    let request = batch(1);
    let signature = peer.request_checkpoint(&server.target, &request).await.unwrap();
    let digest = domain().checkpoint_digest(&request.checkpoint);
    assert_eq!(signature.recover(digest), Ok(validator().address()));
}

#[tokio::test]
async fn refusals_arrive_with_their_reason() {
    let server = serve().await;
    let peer = client(2);
    let full = peer.send_transactions(&server.target, &[Bytes::from_static(b"full")]).await;
    let full = full.unwrap_err();
    assert!(
        matches!(&full, PeerError::Refused(PeerRefusal::Unavailable(why)) if why == "txpool is full"),
        "{full}"
    );
    let conflict = peer.request_checkpoint(&server.target, &batch(2)).await.unwrap_err();
    assert!(matches!(conflict, PeerError::Refused(PeerRefusal::Conflict(_))), "{conflict}");
    let wrong = peer.request_checkpoint(&server.target, &batch(3)).await.unwrap_err();
    assert!(matches!(wrong, PeerError::Refused(PeerRefusal::Invalid(_))), "{wrong}");
}

#[tokio::test]
async fn checkpoint_parts_must_hash_to_what_is_signed() {
    let server = serve().await;
    let peer = client(2);
    let mutations: [fn(&mut CheckpointRequest); 6] = [
        |r| r.header.state_root = B256::ZERO,
        |r| r.da.commitment = B256::ZERO,
        |r| r.checkpoint.batch_index = 9,
        |r| r.skips = Bytes::from_static(b"x"),
        |r| r.data = [&r.data[..], b"longer"].concat().into(),
        |r| r.checkpoint.parent_batch_hash = B256::from(U256::from(5)),
    ];
    for (index, mutate) in mutations.into_iter().enumerate() {
        let mut request = batch(1);
        mutate(&mut request);
        let refused = peer.request_checkpoint(&server.target, &request).await.unwrap_err();
        assert!(
            matches!(refused, PeerError::Refused(PeerRefusal::Invalid(_))),
            "mutation {index}: {refused}"
        );
    }
}

#[test]
fn damaged_checkpoint_requests_are_refused_or_something_else() {
    let request = batch(1);
    assert_eq!(request.check_hashes(), Ok(()));
    let bytes = request.to_canonical();
    for cut in 0..bytes.len() {
        assert!(CheckpointRequest::from_canonical(&bytes[..cut]).is_err(), "cut at {cut}");
    }
    for bit in 0..bytes.len() * 8 {
        let mut flipped = bytes.clone();
        flipped[bit / 8] ^= 1 << (bit % 8);
        if let Ok(other) = CheckpointRequest::from_canonical(&flipped) {
            assert_ne!(other, request, "bit {bit}");
            assert_eq!(other.to_canonical(), flipped, "bit {bit} has two encodings");
        }
    }
}

#[tokio::test]
async fn a_slow_handler_does_not_hold_the_answer_and_is_not_cancelled() {
    let limits = PeerLimits { answer_timeout: Duration::from_millis(50), ..PeerLimits::default() };
    let slow = Node { slow: Some(Duration::from_millis(300)), ..Node::default() };
    let server = serve_with(slow, limits).await;
    let list = [Bytes::from_static(b"tx")];
    let refused = client(2).send_transactions(&server.target, &list).await.unwrap_err();
    assert!(matches!(refused, PeerError::Refused(PeerRefusal::Unavailable(_))), "{refused}");
    let deadline = tokio::time::Instant::now() + Duration::from_secs(30);
    while server.node.count() == 0 {
        assert!(tokio::time::Instant::now() < deadline, "the work was cancelled");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::test]
async fn a_restricted_client_sends_nothing_to_a_private_address() {
    let server = serve().await;
    let mut by_name = server.target.clone();
    by_name.url.set_host(Some("localhost")).unwrap();
    let list = [Bytes::from_static(b"transaction")];
    for target in [&server.target, &by_name] {
        let peer = client(2);
        peer.policy().restrict();
        let greeted = peer.hello(&target.url, target.node_id).await.map(drop);
        for rejected in [greeted, peer.send_transactions(target, &list).await] {
            let error = ande_primitives::with_causes(&rejected.unwrap_err());
            assert!(error.contains("is a private address"), "{error}");
        }
        assert!(server.node.taken.lock().unwrap().is_empty());
        peer.policy().adapt(Some(&target.url), &[]).await;
        peer.hello(&target.url, target.node_id).await.unwrap();
    }
}
