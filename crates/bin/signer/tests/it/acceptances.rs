//! A node's requests for acceptances, to the real signer and to a scripted one.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use ande_consensus_api::{ConsensusSigner as _, SignError};
use ande_primitives::{Acceptance, NodeId, NodeKey, Signature};
use ande_signing::remote_signer::{
    Call, Channel, Endpoint, Identity, Listener, Position, RemoteSigner, Request, Response,
    SignerConfig, Statement, StatementSigner as _,
};
use tokio::task::JoinHandle;

use crate::harness::{Signer, domain, node_key, prevote, validator_key};

fn statement() -> Statement {
    Statement::Acceptance(Acceptance { nonce: 7, ..Acceptance::default() })
}

fn node(id: NodeId, address: String) -> Arc<RemoteSigner> {
    let (validator, endpoint) = (validator_key().address(), Endpoint::Dial(address));
    let config = SignerConfig { validator, id, endpoint };
    Arc::new(RemoteSigner::new(&config, &node_key(), "node".into(), domain()).unwrap())
}

/// Connects a node to a scripted signer, which grants it the lease.
async fn scripted() -> (Arc<RemoteSigner>, Channel) {
    let key = NodeKey::from_seed(&[5; 32]);
    let address = ([127, 0, 0, 1], ande_test_ports::reserve().unwrap()).into();
    let identity = Identity::new(&key, vec![node_key().id()]).unwrap();
    let mut listener = Listener::bind(address, identity).await.unwrap();
    let node = node(key.id(), address.to_string());
    let grant = async {
        let mut channel = listener.accept().await.unwrap();
        next_call(&mut channel).await;
        channel.send(&Response::Done).await.unwrap();
        channel
    };
    let ((), channel) = tokio::join!(node.acquire(Position::default), grant);
    (node, channel)
}

async fn next_call(channel: &mut Channel) -> Call {
    channel.receive::<Request>().await.unwrap().call
}

/// Starts a request, and lets it reach the connection's queue.
async fn start(
    node: &Arc<RemoteSigner>,
    is_vote: bool,
) -> JoinHandle<Result<Signature, SignError>> {
    let node = node.clone();
    let request = tokio::spawn(async move {
        if is_vote {
            node.sign_vote(&prevote(1, 1)).await
        } else {
            node.sign(&domain(), statement()).await
        }
    });
    for _ in 0..10 {
        tokio::task::yield_now().await;
    }
    request
}

fn rejection() -> Response {
    Response::Rejected { what: "a request".into(), reason: "the test has no key".into() }
}

#[tokio::test]
async fn the_signer_signs_acceptances_only_for_the_lease_holder() {
    let signer = Signer::with_key(Vec::new()).await;
    let node = node(signer.id, signer.address.clone());
    node.acquire(Position::default).await;
    let signature = node.sign(&domain(), statement()).await.unwrap();
    assert_eq!(signature.recover(statement().digest(&domain())), Ok(signer.validator));
    let other = signer.client().await.call(Call::Statement(statement())).await;
    std::assert_matches!(other, Response::Standby(_));
}

#[tokio::test]
async fn votes_overtake_acceptances_which_use_a_tenth_of_the_time() {
    const SIGNING_TIME: Duration = Duration::from_millis(20);
    let (node, mut signer) = scripted().await;
    for is_vote in [true, false, false, true] {
        start(&node, is_vote).await;
    }
    let mut calls = Vec::new();
    for _ in 0..4 {
        calls.push((matches!(next_call(&mut signer).await, Call::Vote(_)), Instant::now()));
        tokio::time::sleep(SIGNING_TIME).await;
        signer.send(&rejection()).await.unwrap();
    }
    assert!(calls.iter().map(|(is_vote, _)| *is_vote).eq([true, true, false, false]), "{calls:?}");
    assert!(calls[3].1 - calls[2].1 >= 10 * SIGNING_TIME);
}
