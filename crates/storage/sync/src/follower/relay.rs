//! Relays the transactions of this node's clients to validators.

use std::{
    cmp::Reverse,
    collections::{HashMap, HashSet},
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};

use alloy_primitives::{Address, B256, keccak256};
use ande_consensus_api::{
    IngressClosed, ListIngress, PoolStatus, PooledEntry, SubmitError, TransactionIngress,
};
use ande_net::{
    http_client::{json_rpc, json_rpc::CallError},
    peer::{EndpointPolicy, MemberWeights, PeerError, PeerTarget},
};
use ande_primitives::NodeId;
use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use reqwest::header::CONNECTION;
use tokio::sync::{broadcast, watch};
use tracing::debug;
use url::Url;

use crate::follower::sources::CONNECT_TIMEOUT;

/// Timeout for one validator to acknowledge a relayed transaction.
const ACK_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum time that a transaction waits while another copy of it is being relayed.
const DUPLICATE_WAIT: Duration = Duration::from_secs(2);
/// Maximum size of a response, which holds only a hash or an error message.
const MAX_RESPONSE_BYTES: usize = 64 << 10;
/// Delay before a retry when no validator responds to a transaction from the local mempool.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// Interval after which an executable transaction that is still pending goes to another validator.
const RESEND_INTERVAL: Duration = Duration::from_secs(10);
/// Time for which a draining validator, which closes its clients' connections, is tried last.
const DRAIN_BACKOFF: Duration = Duration::from_secs(60);
/// Time for which the relay counts as closed after no validator has responded. Only a later
/// transaction could show that the validators are back, and none may come.
const SILENCE_MEMORY: Duration = Duration::from_secs(15);
/// JSON-RPC error codes that reject a transaction permanently. After any other error, another
/// validator may accept the transaction.
const REJECTION_CODES: [i64; 2] = [-32_000, -32_602];

/// A [`TransactionIngress`] that acknowledges a transaction only after a validator has done so.
pub struct Relay {
    http: reqwest::Client,
    validators: watch::Receiver<Vec<PeerTarget>>,
    weights: watch::Receiver<MemberWeights>,
    /// Index of the validator to try first: the last one that accepted a transaction. This avoids
    /// waiting for an unresponsive validator again.
    first: AtomicUsize,
    /// When each draining validator last sent `Connection: close`.
    draining: Mutex<HashMap<Url, Instant>>,
    /// When a transaction last got no response from any validator, unless one has responded since.
    unanswered: Mutex<Option<Instant>>,
    /// Hashes of the transactions that are being relayed.
    in_flight: watch::Sender<HashSet<B256>>,
    /// The local mempool, which keeps relayed transactions so that clients can query them here.
    pool: Arc<dyn TransactionIngress>,
    me: NodeId,
    /// False while this node has a seat: its own mempool then takes the transactions and gossips
    /// them.
    is_needed: watch::Receiver<bool>,
}

impl core::fmt::Debug for Relay {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Relay").field("validators", &self.validators).finish_non_exhaustive()
    }
}

/// Marks a transaction as being relayed until the guard is dropped.
struct InFlight<'a>(&'a Relay, B256);

impl Drop for InFlight<'_> {
    fn drop(&mut self) {
        self.0.in_flight.send_if_modified(|in_flight| in_flight.remove(&self.1));
    }
}

/// Why no validator accepted a transaction.
enum RelayFailure {
    /// More stake than may be Byzantine rejected the transaction permanently, for this reason.
    Rejected(String),
    /// A validator responded and may accept the transaction later.
    Unavailable,
    /// Likewise, and the validator gave this reason, such as a tip below the floor.
    Postponed(String),
    /// No validator responded.
    NoResponse,
}

impl Relay {
    /// Creates a relay that tries `validators` in turn until one accepts a transaction. While
    /// `is_needed` is false, transactions go straight to `pool`.
    ///
    /// # Errors
    /// The HTTP client cannot be set up.
    pub fn new(
        validators: watch::Receiver<Vec<PeerTarget>>,
        weights: watch::Receiver<MemberWeights>,
        pool: Arc<dyn TransactionIngress>,
        me: NodeId,
        is_needed: watch::Receiver<bool>,
        policy: &EndpointPolicy,
    ) -> Result<Self, PeerError> {
        let http = policy.http_client(CONNECT_TIMEOUT)?;
        Ok(Self {
            http,
            validators,
            weights,
            first: AtomicUsize::new(0),
            draining: Mutex::default(),
            unanswered: Mutex::default(),
            in_flight: watch::Sender::default(),
            pool,
            me,
            is_needed,
        })
    }

    /// Relays the mempool's initial content, of which a former validator may hold the only copy.
    /// Then periodically resends pending transactions to another validator, in case the validator
    /// that acknowledged them withholds them. Never returns.
    pub async fn run(&self) {
        for entry in self.pool.content(None) {
            while self.is_pooled(&entry.raw)
                && let Err(RelayFailure::NoResponse) = self.pass_on(&entry.raw, self.first()).await
            {
                tokio::time::sleep(RETRY_DELAY).await;
            }
        }
        loop {
            let mut waiting = self.pool.content(None);
            waiting.retain(|entry| entry.executable);
            tokio::time::sleep(RESEND_INTERVAL).await;
            let mut next = Some(self.first() + 1);
            for entry in waiting.iter().filter(|entry| self.is_pooled(&entry.raw)) {
                let index = next.take().unwrap_or_else(|| self.first());
                if let Err(RelayFailure::NoResponse) = self.pass_on(&entry.raw, index).await {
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

    async fn send(&self, validator: &Url, raw: &str) -> Result<B256, CallError> {
        let post = self.http.post(validator.clone()).timeout(ACK_TIMEOUT);
        let response = json_rpc::send(post, "eth_sendRawTransaction", [raw]).await?;
        if response.headers().get(CONNECTION).is_some_and(|value| value == "close") {
            self.draining.lock().insert(validator.clone(), Instant::now());
        }
        json_rpc::result(response, MAX_RESPONSE_BYTES).await
    }

    /// Returns the indices of all validators, starting at `first`, with draining validators last.
    fn order(&self, validators: &[PeerTarget], first: usize) -> Vec<usize> {
        let mut draining = self.draining.lock();
        draining.retain(|_, since| since.elapsed() < DRAIN_BACKOFF);
        let mut indices: Vec<_> =
            (0..validators.len()).map(|step| (first + step) % validators.len()).collect();
        indices.sort_by_key(|index| draining.contains_key(&validators[*index].url));
        indices
    }

    /// Waits until no other copy of the transaction is being relayed. A registered endpoint may
    /// lead back to this node, and the transaction would otherwise loop.
    async fn begin_relay(&self, hash: B256) -> Result<InFlight<'_>, RelayFailure> {
        let take = || {
            let mut is_taken = false;
            // Waiters care only about removals, so an insertion notifies nobody.
            self.in_flight.send_if_modified(|in_flight| {
                is_taken = in_flight.insert(hash);
                false
            });
            is_taken
        };
        let taken = async {
            let mut in_flight = self.in_flight.subscribe();
            while !take() {
                // This cannot fail, because `self` owns the sender.
                let _ = in_flight.changed().await;
            }
            InFlight(self, hash)
        };
        tokio::time::timeout(DUPLICATE_WAIT, taken).await.map_err(|_| RelayFailure::Unavailable)
    }

    /// Tries the validators, starting at index `first`. A validator that rejects the transaction
    /// may be behind, so another one is always asked. It may also be Byzantine, so rejections count
    /// by stake, and the heaviest validator gives the reason.
    async fn pass_on(&self, raw: &Bytes, first: usize) -> Result<B256, RelayFailure> {
        let hash = keccak256(raw);
        let _in_flight = self.begin_relay(hash).await?;
        let raw = alloy_primitives::hex::encode_prefixed(raw);
        let validators = self.validators.borrow().clone();
        let weights = self.weights.borrow().clone();
        let mut rejections: Vec<(u64, String)> = Vec::new();
        let is_rejected = |rejections: &[(u64, String)]| {
            weights.includes_honest(rejections.iter().map(|(weight, _)| weight).sum())
        };
        let mut outcome = RelayFailure::NoResponse;
        for index in self.order(&validators, first) {
            let validator = &validators[index].url;
            let response = self.send(validator, &raw).await;
            if matches!(response, Ok(_) | Err(CallError::Server { .. })) {
                *self.unanswered.lock() = None;
            }
            match response {
                Ok(taken) if taken == hash => {
                    self.first.store(index, Ordering::Relaxed);
                    return Ok(hash);
                }
                Err(CallError::Server { code, message }) if REJECTION_CODES.contains(&code) => {
                    outcome = RelayFailure::Unavailable;
                    rejections.push((weights.weight(&validators[index]), message));
                    if rejections.len() > 1 && is_rejected(&rejections) {
                        break;
                    }
                }
                Err(CallError::Server { message, .. }) => {
                    outcome = RelayFailure::Postponed(message)
                }
                Ok(_) => {
                    debug!(%validator, ?response, "the validator did not accept the transaction");
                    outcome = RelayFailure::Unavailable;
                }
                Err(error) => {
                    debug!(%validator, %error, "the validator does not respond");
                    // Advance `first` now: the client may give up before any validator responds,
                    // and the next transaction should not wait for this validator again.
                    let next = (index + 1) % validators.len();
                    let is_first = |first| self.order(&validators, first).first() == Some(&index);
                    let _ = self.first.try_update(Ordering::Relaxed, Ordering::Relaxed, |first| {
                        is_first(first).then_some(next)
                    });
                }
            }
        }
        if matches!(outcome, RelayFailure::NoResponse) && !validators.is_empty() {
            *self.unanswered.lock() = Some(Instant::now());
        }
        let heaviest = rejections.iter().min_by_key(|(weight, _)| Reverse(*weight));
        Err(match heaviest {
            Some((_, reason)) if is_rejected(&rejections) => RelayFailure::Rejected(reason.clone()),
            _ => outcome,
        })
    }
}

#[async_trait]
impl TransactionIngress for Relay {
    async fn submit(&self, raw: Bytes) -> Result<B256, SubmitError> {
        if !*self.is_needed.borrow() {
            return self.pool.submit(raw).await;
        }
        let hash = self.pass_on(&raw, self.first()).await.map_err(|outcome| match outcome {
            RelayFailure::Rejected(reason) => SubmitError::Rejected(reason),
            RelayFailure::Postponed(reason) => SubmitError::Unavailable(format!(
                "no validator acknowledged the transaction, and one responded: {reason}"
            )),
            RelayFailure::Unavailable | RelayFailure::NoResponse => SubmitError::Unavailable(
                "no validator acknowledged the transaction; send it again".to_owned(),
            ),
        })?;
        // A validator has the transaction, so it does not matter whether the local mempool accepts
        // it.
        drop(self.pool.submit_from(self.me, vec![raw]).await);
        Ok(hash)
    }

    fn closed(&self) -> Option<IngressClosed> {
        let own = self.pool.closed();
        if !*self.is_needed.borrow() {
            return own;
        }
        let is_silent = self.unanswered.lock().is_some_and(|at| at.elapsed() < SILENCE_MEMORY);
        if is_silent || self.validators.borrow().is_empty() {
            return Some(IngressClosed::NoValidator);
        }
        // The validators read the same L1, and apply the same rule.
        own.filter(|own| matches!(own, IngressClosed::PostingStalled { reads_l1: true, .. }))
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
mod tests;
