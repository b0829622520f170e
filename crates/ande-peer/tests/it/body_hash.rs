//! Which hash of its body a request has.

use std::sync::{Arc, Mutex};

use alloy_primitives::{B256, b256};
use ande_peer::{HEADER_CONTENT, PATH_SHARE, PeerTarget, RequestHead};
use axum::{Router, http::HeaderMap};

use crate::fixture::{client, head, key, listen, raw, serve};

/// Both of `abc`.
const SHA_256: B256 = b256!("ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
const BLAKE3: B256 = b256!("6437b3ac38465133ffb63b75273a8db548c558465d79db03fd359c6cd5bd9d85");

#[tokio::test]
async fn a_node_takes_either_hash_of_the_true_body() {
    let server = serve().await;
    for content in [SHA_256, BLAKE3] {
        for (body, status) in [(b"abc", 200), (b"abd", 401)] {
            let headers = RequestHead { path: PATH_SHARE, content, ..head(body) }.headers(&key(2));
            assert_eq!(raw(&server, PATH_SHARE, headers, body.into()).await.0, status);
        }
    }
}

#[tokio::test]
async fn a_peer_gets_blake3_until_the_first_release_answers_in_its_place() {
    let seen = Arc::new(Mutex::new(Vec::<B256>::new()));
    let note = seen.clone();
    let first_release = Router::new().fallback(async move |headers: HeaderMap| {
        note.lock().unwrap().push(headers[HEADER_CONTENT].to_str().unwrap().parse().unwrap());
    });
    let url = format!("http://{}", listen(first_release).await);
    let (peer, new, old) = (client(2), serve().await, PeerTarget::new(key(1).id(), &url).unwrap());
    for target in [&old, &new.target, &old, &old] {
        let is_taken = peer.send_share(target, b"abc".into()).await.is_ok();
        assert_eq!(is_taken, *target == new.target);
    }
    assert_eq!(*seen.lock().unwrap(), [SHA_256, BLAKE3, SHA_256]);
}
