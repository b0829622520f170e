use ande_primitives::{
    Committee, Epoch, EpochSet, Era, Member, QuorumFraction, ScheduleMode, ScheduleRules,
};
use axum::{Json, Router, routing::post};
use serde_json::{Value, json};
use tokio::sync::mpsc;

use super::*;

const RAW: Bytes = Bytes::from_static(b"a transaction");

/// A mempool that never drops a transaction.
#[derive(Default)]
struct Pool(Mutex<Vec<Bytes>>, Option<IngressClosed>);

#[async_trait]
impl TransactionIngress for Pool {
    async fn submit(&self, raw: Bytes) -> Result<B256, SubmitError> {
        self.0.lock().push(raw.clone());
        Ok(keccak256(raw))
    }

    async fn submit_from(&self, _: NodeId, raws: Vec<Bytes>) -> Vec<Result<B256, SubmitError>> {
        futures::future::join_all(raws.into_iter().map(|raw| self.submit(raw))).await
    }

    fn closed(&self) -> Option<IngressClosed> {
        self.1
    }

    fn pending(&self, hash: B256) -> Option<Bytes> {
        self.0.lock().iter().find(|raw| keccak256(raw) == hash).cloned()
    }

    fn status(&self) -> PoolStatus {
        PoolStatus::default()
    }

    fn content(&self, _: Option<Address>) -> Vec<PooledEntry> {
        let entry = |raw| PooledEntry { sender: Address::ZERO, nonce: 0, raw, executable: true };
        self.0.lock().iter().cloned().map(entry).collect()
    }
}

/// Returns a relay to mock validators with fixed responses, and a channel of the requests that
/// they receive, each with the validator's index. A response may name its validator's `weight`.
async fn relay(answers: &[&Value]) -> (Relay, mpsc::UnboundedReceiver<(usize, String)>) {
    let (note, asked) = mpsc::unbounded_channel();
    let id = ande_primitives::NodeKey::from_seed(&[1; 32]).id();
    let mut targets = Vec::new();
    for (index, answer) in answers.iter().map(|&answer| answer.clone()).enumerate() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        targets.push(PeerTarget::new(id, &url).unwrap());
        let note = note.clone();
        let answer = post(async move |request: String| {
            note.send((index, request)).unwrap();
            let connection = if answer["draining"] == true { "close" } else { "keep-alive" };
            ([(CONNECTION, connection)], Json(answer))
        });
        tokio::spawn(axum::serve(listener, Router::new().route("/", answer)).into_future());
    }
    let member = |(id, answer): (u8, &&Value)| Member {
        signer: Address::with_last_byte(id + 1),
        weight: answer["weight"].as_u64().unwrap_or(1),
        id: id.into(),
    };
    let committee = Committee::new((0..).zip(answers).map(member).collect()).unwrap();
    let set = EpochSet {
        era: Era(0),
        epoch: Epoch(0),
        set_id: 1,
        seed: B256::ZERO,
        rules: ScheduleRules::new(ScheduleMode::RoundRobin, 10, 10, 10).unwrap(),
        quorum: QuorumFraction::TWO_THIRDS,
        committee,
        l1_block: 1,
    };
    let weights = MemberWeights::new(&set, |member| targets.get(member.id as usize).cloned());
    let weights = watch::channel(weights).1;
    let (targets, pool) = (watch::channel(targets).1, Arc::new(Pool::default()));
    let is_needed = watch::channel(true).1;
    (Relay::new(targets, weights, pool, id, is_needed, &EndpointPolicy::default()).unwrap(), asked)
}

#[tokio::test]
async fn a_validator_relays_only_while_it_has_no_seat() {
    let (mut relay, mut asked) = relay(&[&json!({ "result": keccak256(RAW) })]).await;
    let unseated = watch::Sender::new(false);
    relay.is_needed = unseated.subscribe();
    relay.submit(RAW).await.unwrap();
    assert!(relay.is_pooled(&RAW) && asked.is_empty());
    unseated.send_replace(true);
    relay.submit(RAW).await.unwrap();
    assert!(asked.try_recv().is_ok());
}

#[tokio::test]
async fn a_relay_is_closed_by_stalled_posting_but_not_by_its_own_mempool() {
    let (mut relay, _asked) = relay(&[&not_now()]).await;
    let stalled = |reads_l1| IngressClosed::PostingStalled { minutes: 800, reads_l1 };
    for (own, counts) in
        [(stalled(true), true), (stalled(false), false), (IngressClosed::Unregistered, false)]
    {
        relay.pool = Arc::new(Pool(Mutex::default(), Some(own)));
        relay.is_needed = watch::channel(true).1;
        assert_eq!(relay.closed(), counts.then_some(own));
        relay.is_needed = watch::channel(false).1;
        assert_eq!(relay.closed(), Some(own), "a node with a seat");
    }
}

#[tokio::test]
async fn a_relay_is_closed_while_no_validator_responds() {
    let (mut relay, _asked) = relay(&[&not_now()]).await;
    let (garbled, _requests) = self::relay(&[&json!("no JSON-RPC response")]).await;
    let responding = std::mem::replace(&mut relay.validators, garbled.validators);
    relay.submit(RAW).await.unwrap_err();
    assert_eq!(relay.closed(), Some(IngressClosed::NoValidator));
    relay.validators = responding;
    relay.submit(RAW).await.unwrap_err();
    assert_eq!(relay.closed(), None, "one rejected transaction closes nothing");
    relay.validators = watch::channel(Vec::new()).1;
    assert_eq!(relay.closed(), Some(IngressClosed::NoValidator));
}

fn not_now() -> Value {
    json!({ "error": { "code": -32_002, "message": "not now" } })
}

#[tokio::test]
async fn a_transaction_that_no_validator_accepts_does_not_block_others() {
    let (relay, mut asked) = relay(&[&not_now()]).await;
    relay.pool.submit(RAW).await.unwrap();
    relay.pool.submit(Bytes::from_static(b"another one")).await.unwrap();
    let mut sent = Vec::new();
    let both = async {
        while sent.len() < 2 {
            sent.push(asked.recv().await.unwrap().1);
        }
    };
    tokio::select! {
        () = relay.run() => unreachable!("it never ends"),
        () = both => assert_ne!(sent[0], sent[1]),
    }
}

#[tokio::test]
async fn an_endpoint_that_loops_back_to_this_node_is_skipped() {
    let (mut relay, mut asked) = relay(&[&json!({ "result": keccak256(&RAW) })]).await;
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let back = PeerTarget::new(relay.me, &format!("http://{}", listener.local_addr().unwrap()));
    let targets = vec![back.unwrap(), relay.validators.borrow()[0].clone()];
    relay.validators = watch::channel(targets).1;
    let relay = Arc::new(relay);
    let (inner, rounds) = (relay.clone(), Arc::new(AtomicUsize::new(0)));
    let counted = rounds.clone();
    let answer = post(async move || {
        counted.fetch_add(1, Ordering::Relaxed);
        Json(inner.submit(RAW).await.map_or_else(|_| not_now(), |hash| json!({ "result": hash })))
    });
    tokio::spawn(axum::serve(listener, Router::new().route("/", answer)).into_future());

    relay.submit(RAW).await.unwrap();
    asked.recv().await.unwrap();
    // Duplicates from clients only wait for each other.
    tokio::try_join!(relay.submit(RAW), relay.submit(RAW)).unwrap();
    assert_eq!(rounds.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn a_validator_that_drains_gets_no_further_transaction() {
    let answer = |draining: bool| json!({ "result": keccak256(&RAW), "draining": draining });
    let (relay, mut asked) = relay(&[&answer(true), &answer(false)]).await;
    for index in [0, 1, 1] {
        relay.submit(RAW).await.unwrap();
        assert_eq!(asked.recv().await.unwrap().0, index);
    }
}

#[tokio::test]
async fn a_validator_that_drains_is_not_asked_for_a_second_opinion() {
    let no =
        |draining| json!({ "error": { "code": -32_000, "message": "no" }, "draining": draining });
    let (relay, mut asked) = relay(&[&no(false), &no(true), &no(false)]).await;
    for indices in [[0, 1], [0, 2]] {
        relay.submit(RAW).await.unwrap_err();
        assert_eq!([(); 2].map(|()| asked.try_recv().unwrap().0), indices);
    }
}

#[tokio::test]
async fn a_rejection_needs_more_than_a_third_of_the_stake() {
    let yes = json!({ "result": keccak256(&RAW), "weight": 4 });
    let no = |weight: u64| json!({ "error": { "code": -32_000, "message": weight.to_string() }, "weight": weight });
    let busy = json!({ "error": not_now()["error"], "weight": 4 });
    let submit = async |answers: &[&Value]| {
        let (relay, asked) = relay(answers).await;
        (relay.submit(RAW).await, asked.len())
    };
    assert_eq!(submit(&[&no(1), &no(1), &yes]).await, (Ok(keccak256(&RAW)), 3));
    let undecided = submit(&[&no(1), &no(1), &busy]).await.0;
    std::assert_matches!(undecided, Err(SubmitError::Unavailable(_)));
    let rejected = || Err(SubmitError::Rejected("3".into()));
    assert_eq!(submit(&[&no(1), &no(1), &no(3), &yes]).await, (rejected(), 3));
    assert_eq!(submit(&[&no(3), &busy]).await, (rejected(), 2));
}

#[tokio::test]
async fn no_single_validator_decides_what_becomes_of_a_transaction() {
    let yes = json!({ "result": keccak256(&RAW) });
    let no = json!({ "error": { "code": -32_000, "message": "no" } });
    let (refused, _asked) = relay(&[&no, &no, &yes]).await;
    assert!(matches!(refused.submit(RAW).await, Err(SubmitError::Rejected(_))));

    let without_end = json!({ "result": keccak256(&RAW), "more": " ".repeat(MAX_RESPONSE_BYTES) });
    let (patient, mut asked) = relay(&[&no, &not_now(), &without_end, &yes]).await;
    patient.submit(RAW).await.unwrap();
    assert_eq!(std::iter::from_fn(|| asked.try_recv().ok()).count(), 4);

    let (relay, mut asked) = relay(&[&no, &yes, &yes]).await;
    relay.submit(RAW).await.unwrap();
    let third = async { while asked.recv().await.unwrap().0 != 2 {} };
    tokio::select! {
        () = relay.run() => unreachable!("it never ends"),
        got = tokio::time::timeout(3 * RESEND_INTERVAL, third) => got.expect("another one gets it"),
    }
}
