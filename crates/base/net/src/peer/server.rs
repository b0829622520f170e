//! The server, which authenticates requests and signs responses.

use std::{
    collections::{HashMap, HashSet},
    future::Future,
    sync::Arc,
    time::Instant,
};

use alloy_primitives::{B256, Bytes};
use ande_primitives::{BatchHeader, Canonical, NodeId, NodeKey, Signature, SignedAcceptance};
use ande_util::clock::{TokenBucket, now_ms};
use async_trait::async_trait;
use axum::{
    Router,
    body::{Body, HttpBody as _},
    extract::{Query, Request, State},
    http::Response,
    routing::{get, post},
};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};

use crate::peer::{
    CLOCK_WINDOW_MS, CheckpointRequest, HEADER_CONTENT, HEADER_NONCE, HEADER_PEER, HEADER_PROTOCOL,
    HEADER_SIGNATURE, HEADER_TIME, Hello, InclusionList, MAX_BODY_BYTES, PATH_ACCEPTANCE,
    PATH_BATCH, PATH_CHECKPOINT, PATH_HELLO, PATH_INCLUSION, PATH_SHARE, PATH_TRANSACTIONS,
    PROTOCOL_VERSION, PeerLimits, PeerRefusal, RequestHead, Subject, TransactionList, Witness,
    answer_message,
    body_budget::BodyBudget,
    body_hash, hello_digest,
    replay::{Fresh, ReplayCache},
    wire::{check_version_header, hex_header, node_id_header, number_header, signature_header},
    witness::{Greeting, Report},
};

/// Nodes whose requests are served: the members of the validator sets in use. Updated while
/// running.
pub type AllowedPeers = watch::Receiver<Arc<HashSet<NodeId>>>;

/// Maximum size of a share with its proof. Shares wait for the engine outside the body budget.
const MAX_SHARE_MESSAGE_BYTES: usize = 160 << 10;
/// Number of peer states at which those of peers that are not allowed any more are dropped.
const STATES_BEFORE_CLEANING: usize = 1024;

/// What the node does for its peers.
#[async_trait]
pub trait PeerHandler: Send + Sync + 'static {
    /// Returns this node's [`Hello`], which anybody may request.
    async fn hello(&self) -> Hello;

    /// Returns what this node has seen of a validator. Anybody may request it with the hello.
    fn witness(&self, _subject: Subject) -> Witness {
        Witness::default()
    }

    /// Takes transactions that `from` already acknowledged to its clients.
    async fn transactions(&self, from: NodeId, transactions: Vec<Bytes>)
    -> Result<(), PeerRefusal>;

    /// Keeps the inclusion list of `from` for this node's proposals.
    async fn inclusion_list(&self, _from: NodeId, _list: InclusionList) -> Result<(), PeerRefusal> {
        Err(invalid("this node builds no blocks"))
    }

    /// Passes a block share to the consensus engine. Only a node whose [`Hello`] says so accepts
    /// shares.
    async fn share(&self, _from: NodeId, _share: bytes::Bytes) -> Result<(), PeerRefusal> {
        Err(invalid("this node does not accept shares"))
    }

    /// Checks whether this node has cut the same batch, without signing anything.
    async fn compare_batch(&self, _from: NodeId, _header: BatchHeader) -> Result<(), PeerRefusal> {
        Err(invalid("this node has no batches"))
    }

    /// Returns this validator's acceptance of a pending transaction, if it signs one.
    async fn acceptance(&self, _tx_hash: B256) -> Result<Option<SignedAcceptance>, PeerRefusal> {
        Ok(None)
    }

    /// Checks a batch against this node's own chain and signs its checkpoint.
    async fn checkpoint(
        &self,
        from: NodeId,
        request: CheckpointRequest,
    ) -> Result<Signature, PeerRefusal>;
}

/// The server's identity and access policy.
#[derive(Clone, Debug)]
pub struct PeerAuth {
    /// The node key, which signs responses.
    pub key: NodeKey,
    /// Chain id of the L2.
    pub l2_chain_id: u64,
    /// The nodes that may send requests.
    pub allowed: AllowedPeers,
    /// Limits on their requests.
    pub limits: PeerLimits,
}

impl PeerAuth {
    /// With default limits.
    #[must_use]
    pub fn new(key: NodeKey, l2_chain_id: u64, allowed: AllowedPeers) -> Self {
        Self { key, l2_chain_id, allowed, limits: PeerLimits::default() }
    }
}

/// The routes under `/peer/v1/`, to be merged into the public router.
pub fn router(auth: PeerAuth, handler: Arc<dyn PeerHandler>) -> Router {
    let limits = auth.limits;
    let server = Arc::new(Server {
        me: auth.key.id(),
        started: Start { ms: now_ms(), at: Instant::now() },
        peers: Mutex::default(),
        bodies: Arc::new(Semaphore::new(limits.body_bytes)),
        hellos: Mutex::new(TokenBucket::new(
            limits.hellos_per_second,
            limits.hellos_per_second,
            Instant::now(),
        )),
        auth,
        handler,
    });
    Router::new()
        .route(PATH_HELLO, get(hello))
        .route(PATH_TRANSACTIONS, post(transactions))
        .route(PATH_INCLUSION, post(inclusion_list))
        .route(PATH_SHARE, post(share))
        .route(PATH_BATCH, post(batch))
        .route(PATH_CHECKPOINT, post(checkpoint))
        .route(PATH_ACCEPTANCE, post(acceptance))
        .with_state(server)
}

/// The time at which the server started.
struct Start {
    ms: u64,
    at: Instant,
}

impl Start {
    /// Returns the start time by the current clock. If the clock has been set back, the recorded
    /// start time would lie in the future.
    fn by_clock(&self, now_ms: u64) -> u64 {
        let running = u64::try_from(self.at.elapsed().as_millis()).unwrap_or(u64::MAX);
        self.ms.min(now_ms.saturating_sub(running))
    }
}

struct Server {
    auth: PeerAuth,
    me: NodeId,
    /// The nonces of requests made before the start are unknown, so those requests are rejected.
    started: Start,
    handler: Arc<dyn PeerHandler>,
    peers: Mutex<HashMap<NodeId, PeerState>>,
    bodies: Arc<Semaphore>,
    hellos: Mutex<TokenBucket>,
}

struct PeerState {
    replay: ReplayCache,
    bucket: TokenBucket,
    in_flight: Arc<Semaphore>,
    bodies: BodyBudget,
}

/// An authenticated request. The permits are held until the response is ready.
struct Accepted {
    from: NodeId,
    digest: B256,
    body: bytes::Bytes,
    permits: Vec<OwnedSemaphorePermit>,
}

/// A request that is rejected before it is handled. Its response is not signed.
struct Rejection(u16, &'static str);

/// The response to a request with another protocol version. The client shows this text.
const WRONG_VERSION: Rejection = Rejection(
    400,
    "the two nodes have different protocol versions; run the same release on all nodes \
     (docs/operators/upgrading.md)",
);

/// Status and body of a response.
type Answer = (u16, Vec<u8>);

async fn hello(State(server): State<Arc<Server>>, request: Request) -> Response<Body> {
    let nonce = hex_header::<16>(request.headers(), HEADER_NONCE);
    let version = check_version_header(request.headers());
    let subject = Query::<Subject>::try_from_uri(request.uri()).ok();
    // Anybody can use up the shared limit. An allowed peer then gets through with its signature.
    let has_token = server.hellos.lock().take(Instant::now());
    if !has_token && server.accept(PATH_HELLO, request).await.is_err() {
        return unsigned(&Rejection(429, "too many hello requests, try again in a second"));
    }
    let Some(nonce) = nonce else {
        return unsigned(&Rejection(400, "a hello request needs a nonce of 16 bytes in hex"));
    };
    if version.is_err() {
        return unsigned(&WRONG_VERSION);
    }
    let hello = server.handler.hello().await;
    let report = Report { witness: subject.map(|subject| server.handler.witness(subject.0)) };
    match serde_json::to_vec(&Greeting { hello, report }) {
        Ok(body) => server.signed(hello_digest(&nonce), (200, body)),
        Err(_) => unsigned(&Rejection(500, "the hello response cannot be encoded")),
    }
}

async fn transactions(State(server): State<Arc<Server>>, request: Request) -> Response<Body> {
    server
        .serve(PATH_TRANSACTIONS, request, |handler, from, body| async move {
            let list = TransactionList::from_canonical(&body).map_err(invalid)?;
            handler.transactions(from, list.0).await.map(|()| Vec::new())
        })
        .await
}

async fn inclusion_list(State(server): State<Arc<Server>>, request: Request) -> Response<Body> {
    server
        .serve(PATH_INCLUSION, request, |handler, from, body| async move {
            let list = InclusionList::from_canonical(&body).map_err(invalid)?;
            handler.inclusion_list(from, list).await.map(|()| Vec::new())
        })
        .await
}

async fn share(State(server): State<Arc<Server>>, request: Request) -> Response<Body> {
    server
        .serve(PATH_SHARE, request, |handler, from, body| async move {
            if body.len() > MAX_SHARE_MESSAGE_BYTES {
                return Err(invalid("the share is too large"));
            }
            handler.share(from, body).await.map(|()| Vec::new())
        })
        .await
}

async fn batch(State(server): State<Arc<Server>>, request: Request) -> Response<Body> {
    server
        .serve(PATH_BATCH, request, |handler, from, body| async move {
            let header = BatchHeader::from_canonical(&body).map_err(invalid)?;
            handler.compare_batch(from, header).await.map(|()| Vec::new())
        })
        .await
}

async fn checkpoint(State(server): State<Arc<Server>>, request: Request) -> Response<Body> {
    server
        .serve(PATH_CHECKPOINT, request, |handler, from, body| async move {
            let request = CheckpointRequest::from_canonical(&body).map_err(invalid)?;
            request.check_hashes().map_err(invalid)?;
            handler.checkpoint(from, request).await.map(|signature| signature.as_bytes().to_vec())
        })
        .await
}

async fn acceptance(State(server): State<Arc<Server>>, request: Request) -> Response<Body> {
    server
        .serve(PATH_ACCEPTANCE, request, |handler, _, body| async move {
            let signed = handler.acceptance(B256::try_from(&*body).map_err(invalid)?).await?;
            Ok(signed.map(|signed| signed.to_canonical()).unwrap_or_default())
        })
        .await
}

fn invalid(reason: impl std::fmt::Display) -> PeerRefusal {
    PeerRefusal::Invalid(reason.to_string())
}

impl Server {
    async fn serve<F, Fut>(&self, path: &'static str, request: Request, act: F) -> Response<Body>
    where
        F: FnOnce(Arc<dyn PeerHandler>, NodeId, bytes::Bytes) -> Fut,
        Fut: Future<Output = Result<Vec<u8>, PeerRefusal>> + Send + 'static,
    {
        let accepted = match self.accept(path, request).await {
            Ok(accepted) => accepted,
            Err(refused) => {
                tracing::debug!(
                    path,
                    status = refused.0,
                    reason = refused.1,
                    "peer request rejected before it was handled"
                );
                return unsigned(&refused);
            }
        };
        let Accepted { from, digest, body, permits } = accepted;
        let work = act(self.handler.clone(), from, body);
        // The work runs in its own task, so that a peer that disconnects cannot cancel it halfway.
        let task = tokio::spawn(async move {
            let result = work.await;
            drop(permits);
            result
        });
        let answer = match tokio::time::timeout(self.auth.limits.answer_timeout, task).await {
            Ok(Ok(Ok(body))) => (200, body),
            Ok(Ok(Err(refusal))) => {
                tracing::debug!(path, peer = %from, reason = %refusal, "peer request rejected");
                (refusal.status(), refusal.to_string().into_bytes())
            }
            Ok(Err(_)) => (500, b"the request could not be handled".to_vec()),
            Err(_) => (503, b"the request took too long".to_vec()),
        };
        self.signed(digest, answer)
    }

    /// Authenticates a request. Everything that costs memory or time comes after the signature
    /// check.
    async fn accept(&self, path: &'static str, request: Request) -> Result<Accepted, Rejection> {
        let (parts, body) = request.into_parts();
        let headers = &parts.headers;
        let malformed = Rejection(401, "the peer headers are missing or malformed");
        let (Some(sender), Some(time_ms), Some(nonce), Some(content), Some(signature)) = (
            node_id_header(headers),
            number_header(headers, HEADER_TIME),
            hex_header::<16>(headers, HEADER_NONCE),
            hex_header::<32>(headers, HEADER_CONTENT),
            signature_header(headers),
        ) else {
            return Err(malformed);
        };
        check_version_header(headers).map_err(|_| WRONG_VERSION)?;
        if parts.uri.query().is_some() {
            return Err(Rejection(400, "peer routes do not accept a query string"));
        }
        if !self.auth.allowed.borrow().contains(&sender) {
            return Err(Rejection(403, "not the node of a registered validator with a seat"));
        }
        let now = now_ms();
        if time_ms.abs_diff(now) > CLOCK_WINDOW_MS {
            return Err(Rejection(
                401,
                "the request's timestamp differs from this node's clock by more than 30 s",
            ));
        }
        if time_ms < self.started.by_clock(now) {
            return Err(Rejection(401, "the request was made before this node started"));
        }
        // Exact when the length was announced or there is no body; unknown when chunked.
        let length = body
            .size_hint()
            .exact()
            .and_then(|length| usize::try_from(length).ok())
            .ok_or(Rejection(411, "the length of the body must be given"))?;
        if length > MAX_BODY_BYTES {
            return Err(Rejection(413, "the body is larger than 8 MiB"));
        }
        let head = RequestHead {
            sender,
            recipient: self.me,
            l2_chain_id: self.auth.l2_chain_id,
            method: parts.method.as_str(),
            path,
            content: B256::from(content),
            time_ms,
            nonce,
        };
        if sender.verify(&head.message(), &signature).is_err() {
            return Err(Rejection(
                401,
                "the signature is not valid for this request and this node",
            ));
        }
        let (slot, bodies) = self.admit(sender, nonce, time_ms, now)?;
        let full = Rejection(503, "too many large requests at the same time");
        let mut permits = bodies.acquire(length).await.ok_or(full)?;
        permits.push(slot);
        let body = self.read_body(body, length, B256::from(content)).await?;
        Ok(Accepted { from: sender, digest: head.digest(), body, permits })
    }

    /// Applies the rate limit, replay protection and concurrency limit to an authenticated request.
    fn admit(
        &self,
        sender: NodeId,
        nonce: [u8; 16],
        time_ms: u64,
        now: u64,
    ) -> Result<(OwnedSemaphorePermit, BodyBudget), Rejection> {
        let limits = &self.auth.limits;
        let mut peers = self.peers.lock();
        if peers.len() > STATES_BEFORE_CLEANING {
            let allowed = self.auth.allowed.borrow();
            peers.retain(|id, _| allowed.contains(id));
        }
        let state = peers.entry(sender).or_insert_with(|| PeerState {
            replay: ReplayCache::default(),
            bucket: TokenBucket::new(limits.requests_per_second, limits.burst, Instant::now()),
            in_flight: Arc::new(Semaphore::new(limits.in_flight_per_peer)),
            bodies: BodyBudget::new(self.bodies.clone()),
        });
        // Anyone who has seen a request can replay it, so a replay must not use up the signer's
        // rate limit.
        if !state.replay.knows(&nonce) && !state.bucket.take(Instant::now()) {
            return Err(Rejection(429, "too many requests"));
        }
        match state.replay.take(nonce, time_ms, now) {
            Fresh::Yes => {}
            Fresh::Replayed => return Err(Rejection(401, "the request was already received")),
            Fresh::Full => return Err(Rejection(429, "too many requests")),
        }
        state
            .in_flight
            .clone()
            .try_acquire_owned()
            .map(|slot| (slot, state.bodies.clone()))
            .map_err(|_| Rejection(429, "too many requests at the same time"))
    }

    async fn read_body(
        &self,
        body: Body,
        length: usize,
        content: B256,
    ) -> Result<bytes::Bytes, Rejection> {
        let body =
            tokio::time::timeout(self.auth.limits.body_timeout, axum::body::to_bytes(body, length))
                .await
                .map_err(|_| Rejection(408, "the body did not arrive in time"))?
                .map_err(|_| Rejection(400, "the body cannot be read"))?;
        if body_hash(&body) != content {
            return Err(Rejection(401, "the body does not match the signed hash"));
        }
        Ok(body)
    }

    fn signed(&self, request: B256, (status, body): Answer) -> Response<Body> {
        let message = answer_message(self.me, request, status, body_hash(&body));
        let signature = self.auth.key.sign(&message);
        respond(status, body, |response| {
            response
                .header(HEADER_PEER, hex::encode(self.me.0))
                .header(HEADER_SIGNATURE, hex::encode(signature.0))
        })
    }
}

fn unsigned(refused: &Rejection) -> Response<Body> {
    respond(refused.0, refused.1.as_bytes().to_vec(), |response| response)
}

fn respond(
    status: u16,
    body: Vec<u8>,
    add: impl FnOnce(axum::http::response::Builder) -> axum::http::response::Builder,
) -> Response<Body> {
    add(Response::builder().status(status).header(HEADER_PROTOCOL, PROTOCOL_VERSION))
        .body(Body::from(body))
        // Statuses and headers are all our own constants and hex.
        .unwrap_or_else(|_| Response::new(Body::empty()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_start_moves_back_with_the_clock_and_never_forward() {
        let start = Start { ms: 7_200_000, at: Instant::now() };
        assert!(start.by_clock(5_000) <= 5_000);
        assert_eq!(start.by_clock(99_000_000), 7_200_000);
    }
}
