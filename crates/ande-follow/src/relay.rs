//! Transactions of clients, handed to validators.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use alloy_primitives::{Address, B256, keccak256};
use ande_consensus::{PoolStatus, PooledEntry, SubmitError, TransactionIngress};
use ande_peer::{PeerError, PeerTarget};
use ande_primitives::NodeId;
use async_trait::async_trait;
use bytes::Bytes;
use serde::Deserialize;
use serde_json::json;
use tokio::sync::{broadcast, watch};
use tracing::debug;
use url::Url;

use crate::sources::CONNECT;

/// Longest wait for the acknowledgement of one validator.
const ANSWER: Duration = Duration::from_secs(5);
/// Pause after no validator took a transaction that this node has acknowledged.
const AGAIN: Duration = Duration::from_secs(1);
/// Codes of JSON-RPC with which a transaction is refused for good. With others another node may take it.
const REFUSED: [i64; 2] = [-32_000, -32_602];

/// Acknowledges what a validator has acknowledged.
pub struct Relay {
    http: reqwest::Client,
    validators: watch::Receiver<Vec<PeerTarget>>,
    /// Place of the one that took the last transaction, so that nobody waits for a silent one again.
    first: AtomicUsize,
    /// Keeps what is on its way, for those who ask for it here.
    pool: Arc<dyn TransactionIngress>,
    me: NodeId,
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

impl Relay {
    /// Hands transactions to one of `validators` after the other, until one has it.
    ///
    /// # Errors
    /// The HTTP client cannot be set up.
    pub fn new(
        validators: watch::Receiver<Vec<PeerTarget>>,
        pool: Arc<dyn TransactionIngress>,
        me: NodeId,
    ) -> Result<Self, PeerError> {
        let http = ande_peer::http_client(CONNECT)?;
        Ok(Self { http, validators, first: AtomicUsize::new(0), pool, me })
    }

    /// Hands on what the pool had before: a node that was a validator may be the only one that has it.
    pub async fn pass_on_pooled(&self) {
        for entry in self.pool.content(None) {
            let hash = keccak256(&entry.raw);
            while self.pool.pending(hash).is_some()
                && let Err(SubmitError::Unavailable(_)) = self.pass_on(&entry.raw).await
            {
                tokio::time::sleep(AGAIN).await;
            }
        }
    }

    async fn ask(&self, validator: Url, request: &serde_json::Value) -> reqwest::Result<Answer> {
        let request = self.http.post(validator).json(request).timeout(ANSWER);
        request.send().await?.json().await
    }

    async fn pass_on(&self, raw: &Bytes) -> Result<B256, SubmitError> {
        let hash = keccak256(raw);
        let params = [alloy_primitives::hex::encode_prefixed(raw)];
        let request = json!({ "jsonrpc": "2.0", "id": 1, "method": "eth_sendRawTransaction", "params": params });
        let validators = self.validators.borrow().clone();
        let first = self.first.load(Ordering::Relaxed);
        for place in (0..validators.len()).map(|step| (first + step) % validators.len()) {
            let validator = &validators[place].url;
            match self.ask(validator.clone(), &request).await {
                Ok(Answer { result: Some(taken), .. }) if taken == hash => {
                    self.first.store(place, Ordering::Relaxed);
                    return Ok(hash);
                }
                Ok(Answer { error: Some(error), .. }) if REFUSED.contains(&error.code) => {
                    return Err(SubmitError::Rejected(error.message));
                }
                Ok(Answer { error, .. }) => {
                    let reason = error.map(|error| error.message);
                    debug!(%validator, ?reason, "this validator does not take the transaction");
                }
                Err(error) => debug!(%validator, %error, "this validator does not answer"),
            }
        }
        Err(SubmitError::Unavailable(
            "no validator acknowledged the transaction; send it again".to_owned(),
        ))
    }
}

#[async_trait]
impl TransactionIngress for Relay {
    async fn submit(&self, raw: Bytes) -> Result<B256, SubmitError> {
        let hash = self.pass_on(&raw).await?;
        // A validator has it: whether it finds a place here too changes nothing.
        drop(self.pool.submit_from(self.me, vec![raw]).await);
        Ok(hash)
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
