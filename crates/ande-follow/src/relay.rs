//! Transactions of clients, handed to validators.

use std::{
    collections::{HashMap, HashSet},
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};

use alloy_primitives::{Address, B256, keccak256};
use ande_consensus::{ListIngress, PoolStatus, PooledEntry, SubmitError, TransactionIngress};
use ande_peer::{EndpointPolicy, PeerError, PeerTarget};
use ande_primitives::NodeId;
use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use reqwest::header::CONNECTION;
use serde::Deserialize;
use serde_json::json;
use tokio::sync::{broadcast, watch};
use tracing::debug;
use url::Url;

use crate::sources::CONNECT;

/// Longest wait for the acknowledgement of one validator.
const ANSWER: Duration = Duration::from_secs(5);
/// Longest wait of a transaction that is on its way already.
const TWICE: Duration = Duration::from_secs(2);
/// Most bytes of an answer, which is a hash or a reason.
const MAX_ANSWER_BYTES: usize = 64 << 10;
/// Pause after no validator took a transaction that this node has acknowledged.
const AGAIN: Duration = Duration::from_secs(1);
/// How long a transaction that could be in a block waits before another validator gets it.
const RESEND: Duration = Duration::from_secs(10);
/// How long a validator that asks its clients to leave is asked last.
const LEFT_ALONE: Duration = Duration::from_secs(60);
/// Codes of JSON-RPC with which a transaction is refused for good. With others another node may take it.
const REFUSED: [i64; 2] = [-32_000, -32_602];

/// Acknowledges what a validator has acknowledged.
pub struct Relay {
    http: reqwest::Client,
    validators: watch::Receiver<Vec<PeerTarget>>,
    /// Place of the one that took the last transaction, so that nobody waits for a silent one again.
    first: AtomicUsize,
    /// When validators last asked their clients to leave.
    draining: Mutex<HashMap<Url, Instant>>,
    /// Transactions that a validator is being asked to take.
    passing: watch::Sender<HashSet<B256>>,
    /// Keeps what is on its way, for those who ask for it here.
    pool: Arc<dyn TransactionIngress>,
    me: NodeId,
    /// False while this node has a seat: its own mempool then takes the transactions and gossips them.
    is_needed: watch::Receiver<bool>,
}

impl core::fmt::Debug for Relay {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Relay").field("validators", &self.validators).finish_non_exhaustive()
    }
}

#[derive(Deserialize)]
struct Answer {
    result: Option<B256>,
    error: Option<AnswerError>,
}

#[derive(Deserialize)]
struct AnswerError {
    code: i64,
    message: String,
}

/// The right to pass a transaction on.
struct Turn<'a>(&'a Relay, B256);

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        self.0.passing.send_if_modified(|passing| passing.remove(&self.1));
    }
}

/// Why no validator has a transaction.
enum NotTaken {
    /// For good, with this reason.
    Refused(String),
    /// Some answer, and may take it later.
    NotNow,
    /// None answers.
    Silence,
}

impl Relay {
    /// Hands transactions to one of `validators` after the other, until one has it, while the relay `is_needed`.
    ///
    /// # Errors
    /// The HTTP client cannot be set up.
    pub fn new(
        validators: watch::Receiver<Vec<PeerTarget>>,
        pool: Arc<dyn TransactionIngress>,
        me: NodeId,
        is_needed: watch::Receiver<bool>,
        policy: &EndpointPolicy,
    ) -> Result<Self, PeerError> {
        let http = policy.http_client(CONNECT)?;
        Ok(Self {
            http,
            validators,
            first: AtomicUsize::new(0),
            draining: Mutex::default(),
            passing: watch::Sender::default(),
            pool,
            me,
            is_needed,
        })
    }

    /// Hands on what the pool had before, of which a node that was a validator may have the only copy. Then, for ever,
    /// what waits for long goes to another validator: the one that acknowledged it may keep it to itself.
    pub async fn run(&self) {
        for entry in self.pool.content(None) {
            while self.is_pooled(&entry.raw)
                && let Err(NotTaken::Silence) = self.pass_on(&entry.raw, self.first()).await
            {
                tokio::time::sleep(AGAIN).await;
            }
        }
        loop {
            let mut waiting = self.pool.content(None);
            waiting.retain(|entry| entry.executable);
            tokio::time::sleep(RESEND).await;
            let mut next = Some(self.first() + 1);
            for entry in waiting.iter().filter(|entry| self.is_pooled(&entry.raw)) {
                let place = next.take().unwrap_or_else(|| self.first());
                if let Err(NotTaken::Silence) = self.pass_on(&entry.raw, place).await {
                    break;
                }
            }
        }
    }

    fn is_pooled(&self, raw: &Bytes) -> bool {
        self.pool.pending(keccak256(raw)).is_some()
    }

    fn first(&self) -> usize {
        self.first.load(Ordering::Relaxed)
    }

    async fn ask(&self, validator: Url, request: &serde_json::Value) -> Result<Answer, String> {
        let sent = self.http.post(validator.clone()).json(request).timeout(ANSWER).send().await;
        let response = sent.map_err(|error| error.to_string())?;
        if response.headers().get(CONNECTION).is_some_and(|it| it == "close") {
            self.draining.lock().insert(validator, Instant::now());
        }
        let body = ande_http_client::body(response, MAX_ANSWER_BYTES).await;
        let body = body.map_err(|error| error.to_string())?.ok_or("the answer does not end")?;
        serde_json::from_slice(&body).map_err(|error| error.to_string())
    }

    /// The places of all validators from one on, those that drain last.
    fn order(&self, validators: &[PeerTarget], first: usize) -> Vec<usize> {
        let mut draining = self.draining.lock();
        draining.retain(|_, since| since.elapsed() < LEFT_ALONE);
        let mut places: Vec<_> =
            (0..validators.len()).map(|step| (first + step) % validators.len()).collect();
        places.sort_by_key(|place| draining.contains_key(&validators[*place].url));
        places
    }

    /// Waits until no other copy is on its way. A registered endpoint may lead back to this node, where the copy would go round.
    async fn turn(&self, hash: B256) -> Result<Turn<'_>, NotTaken> {
        let take = || {
            let mut is_taken = false;
            // Nobody waits for one more.
            self.passing.send_if_modified(|passing| {
                is_taken = passing.insert(hash);
                false
            });
            is_taken
        };
        let taken = async {
            let mut passing = self.passing.subscribe();
            while !take() {
                // The sender is here.
                let _ = passing.changed().await;
            }
            Turn(self, hash)
        };
        tokio::time::timeout(TWICE, taken).await.map_err(|_| NotTaken::NotNow)
    }

    /// Asks the validators from a place on. One that refuses may be behind, or lie: the next one that decides has the last word.
    async fn pass_on(&self, raw: &Bytes, first: usize) -> Result<B256, NotTaken> {
        let hash = keccak256(raw);
        let _turn = self.turn(hash).await?;
        let params = [alloy_primitives::hex::encode_prefixed(raw)];
        let request = json!({ "jsonrpc": "2.0", "id": 1, "method": "eth_sendRawTransaction", "params": params });
        let validators = self.validators.borrow().clone();
        let mut outcome = NotTaken::Silence;
        for place in self.order(&validators, first) {
            let validator = &validators[place].url;
            match self.ask(validator.clone(), &request).await {
                Ok(Answer { result: Some(taken), .. }) if taken == hash => {
                    self.first.store(place, Ordering::Relaxed);
                    return Ok(hash);
                }
                Ok(Answer { error: Some(error), .. }) if REFUSED.contains(&error.code) => {
                    if matches!(outcome, NotTaken::Refused(_)) {
                        break;
                    }
                    outcome = NotTaken::Refused(error.message);
                }
                Ok(Answer { error, .. }) => {
                    let reason = error.map(|error| error.message);
                    debug!(%validator, ?reason, "this validator does not take the transaction");
                    if matches!(outcome, NotTaken::Silence) {
                        outcome = NotTaken::NotNow;
                    }
                }
                Err(error) => {
                    debug!(%validator, %error, "this validator does not answer");
                    // The client may give up before one answers. The next one shall not wait here again.
                    let next = (place + 1) % validators.len();
                    let is_first = |first| self.order(&validators, first).first() == Some(&place);
                    let _ =
                        self.first.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |first| {
                            is_first(first).then_some(next)
                        });
                }
            }
        }
        Err(outcome)
    }
}

#[async_trait]
impl TransactionIngress for Relay {
    async fn submit(&self, raw: Bytes) -> Result<B256, SubmitError> {
        if !*self.is_needed.borrow() {
            return self.pool.submit(raw).await;
        }
        let hash = self.pass_on(&raw, self.first()).await.map_err(|outcome| match outcome {
            NotTaken::Refused(reason) => SubmitError::Rejected(reason),
            NotTaken::NotNow | NotTaken::Silence => SubmitError::Unavailable(
                "no validator acknowledged the transaction; send it again".to_owned(),
            ),
        })?;
        // A validator has it: whether it finds a place here too changes nothing.
        drop(self.pool.submit_from(self.me, vec![raw]).await);
        Ok(hash)
    }

    fn lists(&self) -> Option<&dyn ListIngress> {
        self.pool.lists().filter(|_| !*self.is_needed.borrow())
    }

    async fn submit_from(&self, peer: NodeId, raws: Vec<Bytes>) -> Vec<Result<B256, SubmitError>> {
        self.pool.submit_from(peer, raws).await
    }

    fn pending(&self, hash: B256) -> Option<Bytes> {
        self.pool.pending(hash)
    }

    fn status(&self) -> PoolStatus {
        self.pool.status()
    }

    fn content(&self, sender: Option<Address>) -> Vec<PooledEntry> {
        self.pool.content(sender)
    }

    fn next_nonce(&self, sender: Address, nonce: u64) -> u64 {
        self.pool.next_nonce(sender, nonce)
    }

    fn arrivals(&self) -> Option<broadcast::Receiver<B256>> {
        self.pool.arrivals()
    }
}

#[cfg(test)]
mod tests {
    use axum::{Json, Router, routing::post};
    use serde_json::Value;
    use tokio::sync::mpsc;

    use super::*;

    const RAW: Bytes = Bytes::from_static(b"a transaction");

    /// Keeps everything for ever.
    #[derive(Default)]
    struct Pool(Mutex<Vec<Bytes>>);

    #[async_trait]
    impl TransactionIngress for Pool {
        async fn submit(&self, raw: Bytes) -> Result<B256, SubmitError> {
            self.0.lock().push(raw.clone());
            Ok(keccak256(raw))
        }

        async fn submit_from(&self, _: NodeId, raws: Vec<Bytes>) -> Vec<Result<B256, SubmitError>> {
            futures::future::join_all(raws.into_iter().map(|raw| self.submit(raw))).await
        }

        fn pending(&self, hash: B256) -> Option<Bytes> {
            self.0.lock().iter().find(|raw| keccak256(raw) == hash).cloned()
        }

        fn status(&self) -> PoolStatus {
            PoolStatus::default()
        }

        fn content(&self, _: Option<Address>) -> Vec<PooledEntry> {
            let entry =
                |raw| PooledEntry { sender: Address::ZERO, nonce: 0, raw, executable: true };
            self.0.lock().iter().cloned().map(entry).collect()
        }
    }

    /// A relay to validators that always answer the same, and the places of those that it asks, with the requests.
    async fn relay(answers: &[&Value]) -> (Relay, mpsc::UnboundedReceiver<(usize, String)>) {
        let (note, asked) = mpsc::unbounded_channel();
        let id = ande_primitives::NodeKey::from_seed(&[1; 32]).id();
        let mut targets = Vec::new();
        for (place, answer) in answers.iter().map(|&answer| answer.clone()).enumerate() {
            let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
            let url = format!("http://{}", listener.local_addr().unwrap());
            targets.push(PeerTarget::new(id, &url).unwrap());
            let note = note.clone();
            let answer = post(async move |request: String| {
                note.send((place, request)).unwrap();
                let connection = if answer["draining"] == true { "close" } else { "keep-alive" };
                ([(CONNECTION, connection)], Json(answer))
            });
            tokio::spawn(axum::serve(listener, Router::new().route("/", answer)).into_future());
        }
        let (targets, pool) = (watch::channel(targets).1, Arc::new(Pool::default()));
        let is_needed = watch::channel(true).1;
        (Relay::new(targets, pool, id, is_needed, &EndpointPolicy::default()).unwrap(), asked)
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

    fn not_now() -> Value {
        json!({ "error": { "code": -32_002, "message": "not now" } })
    }

    #[tokio::test]
    async fn a_transaction_that_nobody_takes_holds_back_no_other() {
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
    async fn an_endpoint_that_leads_back_here_is_passed_over() {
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
            Json(
                inner
                    .submit(RAW)
                    .await
                    .map_or_else(|_| not_now(), |hash| json!({ "result": hash })),
            )
        });
        tokio::spawn(axum::serve(listener, Router::new().route("/", answer)).into_future());

        relay.submit(RAW).await.unwrap();
        asked.recv().await.unwrap();
        // Copies of clients only wait for each other.
        tokio::try_join!(relay.submit(RAW), relay.submit(RAW)).unwrap();
        assert_eq!(rounds.load(Ordering::Relaxed), 1);
    }

    #[tokio::test]
    async fn a_validator_that_drains_gets_no_further_transaction() {
        let answer = |draining: bool| json!({ "result": keccak256(&RAW), "draining": draining });
        let (relay, mut asked) = relay(&[&answer(true), &answer(false)]).await;
        for place in [0, 1, 1] {
            relay.submit(RAW).await.unwrap();
            assert_eq!(asked.recv().await.unwrap().0, place);
        }
    }

    #[tokio::test]
    async fn a_validator_that_drains_is_not_asked_for_a_second_opinion() {
        let no = |draining| json!({ "error": { "code": -32_000, "message": "no" }, "draining": draining });
        let (relay, mut asked) = relay(&[&no(false), &no(true), &no(false)]).await;
        for places in [[0, 1], [0, 2]] {
            relay.submit(RAW).await.unwrap_err();
            assert_eq!([(); 2].map(|()| asked.try_recv().unwrap().0), places);
        }
    }

    #[tokio::test]
    async fn no_single_validator_decides_what_becomes_of_a_transaction() {
        let yes = json!({ "result": keccak256(&RAW) });
        let no = json!({ "error": { "code": -32_000, "message": "no" } });
        let (refused, _asked) = relay(&[&no, &no, &yes]).await;
        assert!(matches!(refused.submit(RAW).await, Err(SubmitError::Rejected(_))));

        let without_end =
            json!({ "result": keccak256(&RAW), "more": " ".repeat(MAX_ANSWER_BYTES) });
        let (patient, mut asked) = relay(&[&no, &not_now(), &without_end, &yes]).await;
        patient.submit(RAW).await.unwrap();
        assert_eq!(std::iter::from_fn(|| asked.try_recv().ok()).count(), 4);

        let (relay, mut asked) = relay(&[&no, &yes, &yes]).await;
        relay.submit(RAW).await.unwrap();
        let third = async { while asked.recv().await.unwrap().0 != 2 {} };
        tokio::select! {
            () = relay.run() => unreachable!("it never ends"),
            got = tokio::time::timeout(3 * RESEND, third) => got.expect("another one gets it"),
        }
    }
}
