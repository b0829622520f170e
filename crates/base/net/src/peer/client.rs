//! The client, which signs requests and verifies responses.

use std::{
    collections::HashSet,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use alloy_primitives::{B256, Bytes};
use ande_primitives::{BatchHeader, Canonical, NodeId, NodeKey, Signature, SignedAcceptance};
use ande_util::clock::now_ms;
use parking_lot::Mutex;
use reqwest::{Method, Response, header::HeaderMap};
use tracing::warn;
use url::Url;

use crate::{
    http_client::{self, BodyError},
    peer::{
        CLOCK_WINDOW_MS, CheckpointRequest, EndpointPolicy, HEADER_PEER, HEADER_PROTOCOL, Hello,
        InclusionList, MAX_ANSWER_BYTES, MAX_BODY_BYTES, MAX_TRANSACTIONS_PER_MESSAGE,
        PATH_ACCEPTANCE, PATH_BATCH, PATH_CHECKPOINT, PATH_HELLO, PATH_INCLUSION, PATH_SHARE,
        PATH_TRANSACTIONS, PeerError, PeerRefusal, RequestHead, Subject, TransactionList, Witness,
        answer_message, body_hash, hello_digest,
        wire::{check_version_header, hex_header, signature_header},
        witness::Report,
    },
};

/// Bytes of transactions put into one message.
const MESSAGE_BYTES: usize = 2 << 20;

/// A peer as the contract registers it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PeerTarget {
    /// The peer's node id.
    pub node_id: NodeId,
    /// The peer's public endpoint.
    pub url: Url,
}

impl PeerTarget {
    /// Takes an endpoint as written in the contract.
    ///
    /// # Errors
    /// [`PeerError::Endpoint`] unless it is an http or https URL with a host.
    pub fn new(node_id: NodeId, endpoint: &str) -> Result<Self, PeerError> {
        Url::parse(endpoint)
            .ok()
            .filter(|url| matches!(url.scheme(), "http" | "https") && url.has_host())
            .map(|url| Self { node_id, url })
            .ok_or_else(|| PeerError::Endpoint(endpoint.to_owned()))
    }
}

/// Timeouts of the client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerTimeouts {
    /// Timeout for opening a connection, including TLS. The addresses of one host name share it.
    pub connect: Duration,
    /// Timeout of a small request, including its response.
    pub request: Duration,
    /// Timeout of a checkpoint request, for which the peer has to verify a batch.
    pub checkpoint: Duration,
}

impl Default for PeerTimeouts {
    fn default() -> Self {
        Self {
            connect: Duration::from_secs(3),
            request: Duration::from_secs(5),
            checkpoint: Duration::from_secs(15),
        }
    }
}

/// Creates a client for node endpoints that the operator named. `connect` is the connection
/// timeout.
///
/// # Errors
/// [`PeerError::Setup`] if the system provides no randomness or no root certificates.
pub fn http_client(connect: Duration) -> Result<reqwest::Client, PeerError> {
    EndpointPolicy::default().http_client(connect)
}

/// Shortens a peer's text to one line for the log.
fn one_line(text: &[u8], chars: usize) -> String {
    let text = String::from_utf8_lossy(text);
    text.chars().take(chars).map(|c| if c.is_control() { ' ' } else { c }).collect()
}

/// Sends signed requests to other nodes. Cheap to clone; keeps connections open.
#[derive(Clone, Debug)]
pub struct PeerClient {
    key: NodeKey,
    l2_chain_id: u64,
    timeouts: PeerTimeouts,
    policy: EndpointPolicy,
    http: reqwest::Client,
    sent: Arc<AtomicU64>,
    /// The peers whose wrong protocol version has been logged.
    incompatible: Arc<Mutex<HashSet<NodeId>>>,
}

impl PeerClient {
    /// A client that signs with `key`.
    ///
    /// # Errors
    /// [`PeerError::Setup`] when the HTTP client cannot be set up.
    pub fn new(key: NodeKey, l2_chain_id: u64, timeouts: PeerTimeouts) -> Result<Self, PeerError> {
        let policy = EndpointPolicy::default();
        let http = policy.http_client(timeouts.connect)?;
        let (sent, incompatible) = (Arc::default(), Arc::default());
        Ok(Self { key, l2_chain_id, timeouts, policy, http, sent, incompatible })
    }

    /// The addresses that this client and its clones may contact.
    #[must_use]
    pub const fn policy(&self) -> &EndpointPolicy {
        &self.policy
    }

    /// Number of transactions that peers accepted from this client and its clones, counted per
    /// peer.
    #[must_use]
    pub fn transactions_sent(&self) -> u64 {
        self.sent.load(Ordering::Relaxed)
    }

    /// Requests the [`Hello`] of the node at `url`, which must be signed by `expected`.
    ///
    /// # Errors
    /// Any [`PeerError`]. [`PeerError::WrongPeer`] and [`PeerError::WrongChain`] name both values.
    pub async fn hello(&self, url: &Url, expected: NodeId) -> Result<Hello, PeerError> {
        Ok(self.greet(url, expected, None).await?.0)
    }

    /// Requests a node's [`Hello`] together with what the node has seen of `subject`.
    ///
    /// # Errors
    /// The same errors as [`hello`](Self::hello).
    pub async fn witness(
        &self,
        url: &Url,
        expected: NodeId,
        subject: Subject,
    ) -> Result<(Hello, Witness), PeerError> {
        let query = format!("signer={}&node={}", subject.signer, subject.node);
        let (hello, witness) = self.greet(url, expected, Some(&query)).await?;
        let missing = || PeerError::Malformed("the report on the validator is missing".into());
        Ok((hello, witness.ok_or_else(missing)?))
    }

    async fn greet(
        &self,
        url: &Url,
        expected: NodeId,
        query: Option<&str>,
    ) -> Result<(Hello, Option<Witness>), PeerError> {
        self.policy.check(url)?;
        let nonce = rand::random();
        // The signature gets a validator past the rate limit that all other callers share.
        let head = RequestHead {
            sender: self.key.id(),
            recipient: expected,
            l2_chain_id: self.l2_chain_id,
            method: "GET",
            path: PATH_HELLO,
            content: body_hash(&[]),
            time_ms: now_ms(),
            nonce,
        };
        let mut target = join(url, PATH_HELLO);
        target.set_query(query);
        let mut request = self.http.get(target).timeout(self.timeouts.request);
        for (name, value) in head.headers(&self.key) {
            request = request.header(name, value);
        }
        let response = request.send().await.map_err(|source| unreachable(url, source))?;
        let body = self.read(url, expected, hello_digest(&nonce), response).await?;
        let malformed = |error: serde_json::Error| PeerError::Malformed(error.to_string());
        let hello: Hello = serde_json::from_slice(&body).map_err(malformed)?;
        let Report { witness } = serde_json::from_slice(&body).map_err(malformed)?;
        if hello.node_id != expected {
            return Err(PeerError::WrongPeer {
                url: url.to_string(),
                expected,
                got: hello.node_id.to_string(),
            });
        }
        if hello.l2_chain_id != self.l2_chain_id {
            return Err(PeerError::WrongChain {
                url: url.to_string(),
                expected: self.l2_chain_id,
                got: hello.l2_chain_id,
            });
        }
        let clock_differs = hello.time_ms.abs_diff(now_ms()) > CLOCK_WINDOW_MS;
        Ok((Hello { clock_differs, ..hello }, witness))
    }

    /// Sends transactions in order, split into as many messages as their size needs.
    ///
    /// # Errors
    /// The first failure. Earlier messages were accepted.
    pub async fn send_transactions(
        &self,
        peer: &PeerTarget,
        transactions: &[Bytes],
    ) -> Result<(), PeerError> {
        let mut rest = transactions;
        while !rest.is_empty() {
            let (now, later) = rest.split_at(message_length(rest));
            let body = TransactionList(now.to_vec()).to_canonical();
            self.post(peer, PATH_TRANSACTIONS, body, self.timeouts.request).await?;
            self.sent.fetch_add(now.len() as u64, Ordering::Relaxed);
            rest = later;
        }
        Ok(())
    }

    /// Sends this validator's inclusion list to a proposer.
    ///
    /// # Errors
    /// Any [`PeerError`].
    pub async fn send_inclusion_list(
        &self,
        peer: &PeerTarget,
        list: &InclusionList,
    ) -> Result<(), PeerError> {
        self.post(peer, PATH_INCLUSION, list.to_canonical(), self.timeouts.request).await.map(drop)
    }

    /// Sends a block share for the peer's consensus engine to publish.
    ///
    /// # Errors
    /// Any [`PeerError`].
    pub async fn send_share(&self, peer: &PeerTarget, share: Vec<u8>) -> Result<(), PeerError> {
        self.post(peer, PATH_SHARE, share, self.timeouts.request).await.map(drop)
    }

    /// Asks whether the peer has cut the same batch.
    ///
    /// # Errors
    /// Any [`PeerError`]. [`PeerError::Refused`] says what differs.
    pub async fn compare_batch(
        &self,
        peer: &PeerTarget,
        header: &BatchHeader,
    ) -> Result<(), PeerError> {
        self.post(peer, PATH_BATCH, header.to_canonical(), self.timeouts.checkpoint).await.map(drop)
    }

    /// Requests a checkpoint signature. The caller, which knows the validator set, must check the
    /// signer.
    ///
    /// # Errors
    /// Any [`PeerError`]. [`PeerError::Refused`] carries the peer's reason.
    pub async fn request_checkpoint(
        &self,
        peer: &PeerTarget,
        request: &CheckpointRequest,
    ) -> Result<Signature, PeerError> {
        let body = request.to_canonical();
        let answer = self.post(peer, PATH_CHECKPOINT, body, self.timeouts.checkpoint).await?;
        <[u8; 65]>::try_from(answer.as_slice()).map(Signature::from_bytes).map_err(|_| {
            PeerError::Malformed(format!("a signature cannot have {} bytes", answer.len()))
        })
    }

    /// Requests the peer's acceptance of a pending transaction. The caller must verify it.
    ///
    /// # Errors
    /// Any [`PeerError`].
    pub async fn request_acceptance(
        &self,
        peer: &PeerTarget,
        tx_hash: B256,
    ) -> Result<Option<SignedAcceptance>, PeerError> {
        let body =
            self.post(peer, PATH_ACCEPTANCE, tx_hash.to_vec(), self.timeouts.request).await?;
        Ok((!body.is_empty()).then(|| SignedAcceptance::from_canonical(&body)).transpose()?)
    }

    async fn post(
        &self,
        peer: &PeerTarget,
        path: &'static str,
        body: Vec<u8>,
        timeout: Duration,
    ) -> Result<Vec<u8>, PeerError> {
        self.policy.check(&peer.url)?;
        if body.len() > MAX_BODY_BYTES {
            return Err(PeerError::TooLarge { bytes: body.len(), limit: MAX_BODY_BYTES });
        }
        let head = RequestHead {
            sender: self.key.id(),
            recipient: peer.node_id,
            l2_chain_id: self.l2_chain_id,
            method: "POST",
            path,
            content: body_hash(&body),
            time_ms: now_ms(),
            nonce: rand::random(),
        };
        let mut request = self.http.request(Method::POST, join(&peer.url, path)).timeout(timeout);
        for (name, value) in head.headers(&self.key) {
            request = request.header(name, value);
        }
        let response =
            request.body(body).send().await.map_err(|source| unreachable(&peer.url, source))?;
        self.read(&peer.url, peer.node_id, head.digest(), response).await
    }

    /// Reads a response and verifies that `expected` signed it for this request.
    async fn read(
        &self,
        url: &Url,
        expected: NodeId,
        request: B256,
        response: Response,
    ) -> Result<Vec<u8>, PeerError> {
        let status = response.status().as_u16();
        let responder = hex_header::<32>(response.headers(), HEADER_PEER);
        let signature = signature_header(response.headers());
        // A response with neither header may come from a proxy, which has no protocol version.
        if signature.is_some() || response.headers().contains_key(HEADER_PROTOCOL) {
            self.check_version(url, expected, response.headers())?;
        }
        let body = http_client::body(response, MAX_ANSWER_BYTES).await;
        let body = body.map_err(|error| match error {
            BodyError::Connection(source) => unreachable(url, source),
            BodyError::TooLarge(error) => PeerError::Malformed(error.to_string()),
        })?;
        let Some(signature) = signature else {
            let text = one_line(&body, 200);
            return Err(PeerError::Unsigned { url: url.to_string(), status, text });
        };
        if let Some(responder) = responder.filter(|id| *id != expected.0.0) {
            return Err(PeerError::WrongPeer {
                url: url.to_string(),
                expected,
                got: format!("0x{}", hex::encode(responder)),
            });
        }
        let message = answer_message(expected, request, status, body_hash(&body));
        if expected.verify(&message, &signature).is_err() {
            return Err(PeerError::BadSignature { url: url.to_string() });
        }
        if status == 200 {
            return Ok(body);
        }
        let reason = one_line(&body, 500);
        Err(PeerError::Refused(PeerRefusal::from_status(status, reason)))
    }

    /// Checks the protocol version of a response. Callers retry failed requests quietly, but a
    /// mismatch needs the operator, so it is logged here, once per peer.
    fn check_version(&self, url: &Url, peer: NodeId, headers: &HeaderMap) -> Result<(), PeerError> {
        let Err(mismatch) = check_version_header(headers) else {
            self.incompatible.lock().remove(&peer);
            return Ok(());
        };
        if self.incompatible.lock().insert(peer) {
            warn!(%peer, host = url.host_str(), reason = %mismatch, "rejecting a peer");
        }
        Err(PeerError::WrongVersion { url: url.to_string(), mismatch })
    }
}

fn unreachable(url: &Url, source: reqwest::Error) -> PeerError {
    PeerError::Unreachable { url: url.to_string(), source: source.without_url() }
}

/// Appends `path` to an endpoint, which may have a path prefix of its own.
#[must_use]
pub fn join(endpoint: &Url, path: &str) -> Url {
    let mut url = endpoint.clone();
    url.set_query(None);
    url.set_fragment(None);
    url.set_path(&format!("{}{path}", endpoint.path().trim_end_matches('/')));
    url
}

/// Number of transactions that fit into the next message, at least one.
fn message_length(transactions: &[Bytes]) -> usize {
    let mut bytes = 0;
    transactions
        .iter()
        .take(MAX_TRANSACTIONS_PER_MESSAGE)
        .take_while(|raw| {
            bytes += raw.len() + 4;
            bytes <= MESSAGE_BYTES
        })
        .count()
        .max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoints_are_checked_and_joined() {
        let id = NodeId(B256::ZERO);
        for bad in ["", "localhost:8545", "ftp://host/", "http://", "file:///etc", "ws://host"] {
            assert!(PeerTarget::new(id, bad).is_err(), "{bad:?}");
        }
        for (endpoint, joined) in [
            ("http://h:1", "http://h:1/peer/v1/hello"),
            ("https://h/", "https://h/peer/v1/hello"),
            ("https://h/node/?q=1#f", "https://h/node/peer/v1/hello"),
        ] {
            let url = PeerTarget::new(id, endpoint).map(|peer| join(&peer.url, PATH_HELLO));
            assert_eq!(url.ok().map(String::from).as_deref(), Some(joined));
        }
    }

    #[test]
    fn messages_are_cut_by_count_and_size() {
        let small = vec![Bytes::from_static(b"x"); MAX_TRANSACTIONS_PER_MESSAGE + 5];
        assert_eq!(message_length(&small), MAX_TRANSACTIONS_PER_MESSAGE);
        let large = vec![Bytes::from(vec![0; 128 << 10]); 40];
        assert_eq!(message_length(&large), 15);
        assert_eq!(message_length(&[Bytes::from(vec![0; MESSAGE_BYTES * 2])]), 1);
    }
}
