//! The collection of signatures from honest, faulty and hostile attesters.

use alloy::{
    primitives::{Address, B256},
    sol_types::SolCall as _,
};
use ande_contracts::AndeAttesters::attestCall;
use ande_l1::{Attestation, AttesterCommittee, RootClaim, RootRecord};
use ande_primitives::ValidatorKey;
use axum::{Router, response::Redirect, routing::post};
use futures::StreamExt as _;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::{AttestError, AttesterClient};

const VERIFIER: Address = Address::repeat_byte(0xa7);
const CLAIM: RootClaim = RootClaim {
    batch_hash: B256::repeat_byte(1),
    state_root: B256::repeat_byte(2),
    message_root: B256::repeat_byte(3),
};

fn key(number: u8) -> ValidatorKey {
    ValidatorKey::from_bytes(&[number; 32]).unwrap()
}

fn batch() -> RootRecord {
    RootRecord { batch_index: 7, height: 70, claim: CLAIM, record: <_>::default() }
}

fn signed(number: u8, claim: RootClaim, verifier: Address) -> Value {
    let signature = key(number).sign_digest(claim.digest(1, verifier)).unwrap();
    let attester = key(number).address();
    json!({ "result": Attestation { claim, verifier: VERIFIER, attester, signature } })
}

/// A client for members with these key numbers, whose endpoints are these paths of one server.
async fn committee(members: &[(u8, &str)], threshold: usize) -> AttesterClient {
    let mut large = signed(1, CLAIM, VERIFIER);
    large["padding"] = " ".repeat(1 << 20).into();
    let mut router = Router::new()
        .route("/silent", post(std::future::pending::<()>))
        .route("/redirect", post(async || Redirect::temporary("/one")));
    for (path, response) in [
        ("/one", signed(1, CLAIM, VERIFIER)),
        ("/two", signed(2, CLAIM, VERIFIER)),
        ("/other-root", signed(1, RootClaim { message_root: B256::ZERO, ..CLAIM }, VERIFIER)),
        ("/other-verifier", signed(1, CLAIM, Address::ZERO)),
        ("/late", json!({ "result": null })),
        (
            "/alarm",
            json!({ "error": { "code": -32_000, "message": "forgery detected: a deposit" } }),
        ),
        ("/large", large),
    ] {
        router = router.route(path, post(move || std::future::ready(response.to_string())));
    }
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(axum::serve(listener, router).into_future());
    let url = |path: &str| match path {
        "ftp" => format!("ftp://{address}/one"),
        path => format!("http://{address}/{path}"),
    };
    let (keys, endpoints) =
        members.iter().map(|(it, path)| (key(*it).address(), url(path))).unzip();
    AttesterClient::new(1, VERIFIER, AttesterCommittee { keys, endpoints, threshold }).unwrap()
}

#[tokio::test]
async fn only_a_members_own_signature_of_the_same_claim_counts() {
    for (path, words) in [
        ("two", "another key or verifier"),
        ("other-verifier", "another key or verifier"),
        ("other-root", "disagrees: it signed"),
        ("alarm", "disagrees: forgery detected"),
        ("late", "has not settled"),
        ("large", "too large"),
        ("redirect", "HTTP status 307"),
        ("ftp", "not an http or https URL"),
    ] {
        let (client, batch) = (committee(&[(1, path)], 1).await, batch());
        let reason = client.request_all(&batch).next().await.unwrap().1.unwrap_err().to_string();
        assert!(reason.contains(words), "{path}: {reason}");
    }
}

#[tokio::test]
async fn a_silent_or_lying_member_delays_neither_success_nor_failure() {
    let started = std::time::Instant::now();
    let client = committee(&[(3, "silent"), (4, "one"), (1, "one"), (2, "two")], 2).await;
    let call = attestCall::abi_decode(&client.collect(&batch()).await.unwrap().input).unwrap();
    assert_eq!((call.signatures.len(), call.claim.stateRoot), (2, CLAIM.state_root));

    let client = committee(&[(3, "silent"), (1, "late"), (2, "alarm")], 2).await;
    let error = client.collect(&batch()).await.unwrap_err();
    assert!(matches!(&error, AttestError::TooFew { missing, .. } if missing.len() == 2), "{error}");
    assert!(started.elapsed().as_secs() < 5, "a request has timed out");
}
