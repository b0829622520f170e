//! Public requests cause a bounded number of signatures and of requests to other nodes.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use alloy_primitives::{Address, B256, U256};
use ande_consensus_api::SignError;
use ande_net::peer::PeerTarget;
use ande_primitives::{Acceptance, Domain, Era, NodeId, Signature, SignedAcceptance, ValidatorKey};
use ande_rpc::delay::{AcceptanceError, Collector, Issuer, Mempool, Validators};
use ande_signing::remote_signer::{Statement, StatementSigner};
use ande_util::telemetry::Metrics;
use async_trait::async_trait;
use futures::future::join_all;
use tokio::time::advance;

const SECOND: Duration = Duration::from_secs(1);

fn domain() -> Domain {
    Domain::new(1, Address::repeat_byte(1), 6174)
}

fn key(byte: u8) -> ValidatorKey {
    ValidatorKey::from_bytes(&[byte; 32]).unwrap()
}

fn held(number: u64) -> B256 {
    U256::from(number).into()
}

fn unknown(number: u64) -> B256 {
    !held(number)
}

/// Holds the transactions whose hash begins with a zero byte. Its clock ticks at every request.
#[derive(Debug, Default)]
struct Pool(AtomicU64);

impl Mempool for Pool {
    fn accept(&self, tx_hash: B256) -> Option<Acceptance> {
        let timestamp_ms = self.0.fetch_add(1, Ordering::Relaxed);
        (tx_hash[0] == 0).then(|| Acceptance { tx_hash, timestamp_ms, ..Acceptance::default() })
    }
}

/// The response of a validator, which never arrives if it is `None`.
type Behaviour = fn(B256) -> Option<SignedAcceptance>;

#[derive(Debug)]
struct Others {
    behaviours: Vec<Behaviour>,
    requests: Arc<AtomicU64>,
}

#[async_trait]
impl Validators for Others {
    fn targets(&self) -> Vec<PeerTarget> {
        // The endpoint is never contacted.
        let target = |index| PeerTarget::new(NodeId(held(index)), "http://127.0.0.1").unwrap();
        (0..self.behaviours.len() as u64).map(target).collect()
    }

    async fn request(&self, target: &PeerTarget, tx_hash: B256) -> Option<SignedAcceptance> {
        self.requests.fetch_add(1, Ordering::Relaxed);
        match self.behaviours[usize::from(target.node_id.0[31])](tx_hash) {
            None => std::future::pending().await,
            response => response,
        }
    }
}

fn signed(byte: u8, tx_hash: B256, era: u32) -> Option<SignedAcceptance> {
    let acceptance = Acceptance { tx_hash, era: Era(era), ..Acceptance::default() };
    let signature = key(byte).sign_digest(acceptance.digest(&domain())).unwrap();
    Some(SignedAcceptance { l2_chain_id: 6174, acceptance, signer: key(byte).address(), signature })
}

/// Returns the collector of validator 1, and the number of its requests to the others.
fn node(behaviours: Vec<Behaviour>) -> (Collector, impl Fn() -> u64) {
    let (pool, requests) = (Arc::new(Pool::default()), Arc::<AtomicU64>::default());
    let issuer = Issuer::new(Arc::new(key(1)), domain(), pool.clone(), Metrics::new());
    let others = Box::new(Others { behaviours, requests: requests.clone() });
    let collector = Collector::new(Some(issuer), others, pool, domain(), Era(0));
    (collector, move || requests.load(Ordering::Relaxed))
}

#[tokio::test(start_paused = true)]
async fn a_validator_signs_held_transactions_once_and_within_its_rate() {
    let (node, requests) = node(vec![|_| None]);
    assert_eq!(node.own(unknown(0)).await, Ok(None));
    let first = node.own(held(0)).await.unwrap().unwrap();
    assert!(first.is_authentic(&domain()) && first.signer == key(1).address());
    for number in 1..50 {
        assert!(node.own(held(number)).await.unwrap().is_some());
    }
    assert_eq!(node.own(held(100)).await, Err(AcceptanceError::RateLimited));
    assert_eq!(node.own(held(0)).await, Ok(Some(first)));
    advance(SECOND).await;
    assert!(node.own(held(100)).await.unwrap().is_some());
    assert_eq!(requests(), 0);
}

#[tokio::test(start_paused = true)]
async fn few_requests_wait_for_a_key_that_does_not_respond() {
    #[derive(Debug)]
    struct Frozen;
    #[async_trait]
    impl StatementSigner for Frozen {
        fn validator(&self) -> Address {
            Address::ZERO
        }
        async fn sign(&self, _: &Domain, _: Statement) -> Result<Signature, SignError> {
            std::future::pending().await
        }
    }
    let issuer = Issuer::new(Arc::new(Frozen), domain(), Arc::new(Pool::default()), Metrics::new());
    let outcomes = join_all((0..100).map(|number| issuer.issue(held(number)))).await;
    let count = |error| outcomes.iter().filter(|it| it.as_ref().err() == Some(error)).count();
    assert_eq!(count(&AcceptanceError::KeyUnavailable), 16);
    assert_eq!(count(&AcceptanceError::RateLimited), 84);
}

#[tokio::test(start_paused = true)]
async fn faulty_validators_add_nothing_and_hold_nothing_up() {
    let (node, _) = node(vec![
        |hash| signed(2, hash, 0),
        |hash| signed(2, hash, 0),
        |hash| signed(3, !hash, 0),
        |hash| signed(4, hash, 1),
        |hash| Some(SignedAcceptance { signer: key(6).address(), ..signed(5, hash, 0)? }),
        |_| None,
    ]);
    let signers: Vec<_> = node.all(held(0)).await.unwrap().iter().map(|it| it.signer).collect();
    let mut expected = [key(1).address(), key(2).address()];
    expected.sort();
    assert_eq!(signers, expected);
}

#[tokio::test(start_paused = true)]
async fn requests_for_one_transaction_share_a_fan_out() {
    let (node, requests) = node(vec![|hash| signed(2, hash, 0), |_| None]);
    let responses = join_all((0..100).map(|_| node.all(held(0)))).await;
    assert!(responses.iter().all(|it| it.as_ref().unwrap().len() == 2));
    assert_eq!(requests(), 2);
    advance(SECOND).await;
    node.all(held(0)).await.unwrap();
    assert_eq!(requests(), 4);
}

#[tokio::test(start_paused = true)]
async fn a_flood_of_unknown_hashes_is_bounded_and_leaves_capacity_for_held_ones() {
    let (slow, requests) = node(vec![|_| None]);
    join_all((0..100).map(|number| slow.all(unknown(number)))).await;
    assert_eq!(requests(), 2);

    let (fast, requests) = node(vec![|hash| signed(2, hash, 0); 4]);
    for number in 0..100 {
        assert_eq!(fast.all(unknown(number)).await.is_ok(), number < 64, "{number}");
    }
    assert_eq!(requests(), 256);
    assert_eq!(fast.all(held(0)).await.unwrap().len(), 2);
}
