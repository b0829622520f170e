//! The endpoints. Names and texts are those that clients know.

use std::{sync::Arc, time::Duration};

use alloy::contract::Error as CallError;
use ande_net::http_server::{AnswerBudget, Client, Limits, Server, Unread};
use ande_util::telemetry::Metrics;
use axum::{
    Extension, Json, Router,
    body::Body,
    extract::{FromRequest as _, FromRequestParts, Path, Request, State},
    http::{HeaderMap, StatusCode, header, request::Parts},
    middleware::{Next, from_fn_with_state},
    response::{IntoResponse, Response},
    routing::{get, post},
};
use serde::Deserialize;
use serde_json::json;
use sha2::{Digest as _, Sha256};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tower_http::timeout::TimeoutLayer;

use crate::payloads::{Log, Payload, Refusal, parts::INCLUSION_TIMEOUT};

/// Longest wait for the node, and for the head of a request.
const LIMIT: Duration = Duration::from_secs(10);
/// Connections that are kept open. A further one is closed after its response, unless it brings the token.
const CONNECTIONS: usize = 256;
/// Maximum size of a request body.
const BODY_BYTES: usize = 2 << 20;

/// What `POST /commit` must bring. Only its hash is kept, whose comparison tells nothing by its time.
#[derive(Clone, Debug)]
pub struct Token([u8; 32]);

impl Token {
    /// The token with this text.
    #[must_use]
    pub fn new(text: &str) -> Self {
        Self(Sha256::digest(text).into())
    }

    fn is_in(&self, headers: &HeaderMap) -> bool {
        let value = headers.get(header::AUTHORIZATION).and_then(|it| it.to_str().ok());
        let token = value.and_then(|value| value.strip_prefix("Bearer ")).map(Self::new);
        token.is_some_and(|token| token.0 == self.0)
    }
}

#[derive(Clone)]
struct Adapter {
    log: Arc<Log>,
    token: Option<Token>,
}

/// Answers clients until `shutdown`, then lets open requests finish. Without a token whoever reaches the
/// listener may commit.
pub async fn serve(
    listener: TcpListener,
    log: Log,
    token: Option<Token>,
    shutdown: impl Future<Output = ()>,
) {
    let commit_timeout =
        TimeoutLayer::with_status_code(StatusCode::GATEWAY_TIMEOUT, LIMIT + INCLUSION_TIMEOUT);
    let front = Router::new()
        .route("/health", get(health))
        .route("/leader", get(leader))
        .route("/latest", get(latest))
        .route("/payload/{height}", get(payload))
        .route("/acknowledge", post(acknowledge))
        .layer(TimeoutLayer::with_status_code(StatusCode::GATEWAY_TIMEOUT, LIMIT))
        .route("/commit", post(commit).layer(commit_timeout))
        .layer(from_fn_with_state(token.clone(), reserve_for_sequencer))
        .with_state(Adapter { log: Arc::new(log), token });
    let metrics = Metrics::new();
    let server = Server {
        front,
        limits: Limits {
            connections: CONNECTIONS,
            body_bytes: BODY_BYTES,
            head_timeout: LIMIT,
            grace: LIMIT,
            ..Limits::default()
        },
        // A response is at most one payload, so the number of connections bounds them.
        budget: AnswerBudget::new(0),
        open: metrics.rpc_connections.clone(),
        shed: metrics.rpc_shed.clone(),
        shutdown: CancellationToken::new(),
    };
    let stop = server.shutdown.clone();
    let stop = async {
        shutdown.await;
        stop.cancel();
    };
    tokio::join!(server.run(vec![listener]), stop);
}

/// Gives the connections of the token's holder slots that other clients cannot take.
async fn reserve_for_sequencer(
    State(token): State<Option<Token>>,
    Extension(client): Extension<Client>,
    request: Request,
    next: Next,
) -> Response {
    if let Some(token) = token.filter(|token| token.is_in(request.headers())) {
        client.reserve(token.0);
    }
    next.run(request).await
}

/// The node gives no answer.
struct Unavailable(CallError);

impl From<CallError> for Unavailable {
    fn from(error: CallError) -> Self {
        Self(error)
    }
}

impl IntoResponse for Unavailable {
    fn into_response(self) -> Response {
        let error = format!("the node has no answer: {}", self.0);
        (StatusCode::SERVICE_UNAVAILABLE, Json(json!({ "error": error }))).into_response()
    }
}

async fn health(State(it): State<Adapter>) -> Result<Response, Unavailable> {
    let status = it.log.status().await?;
    let code = if status.ready { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    let answer = json!({
        "healthy": status.ready,
        "identity": status.node.node_id,
        "epoch": status.leader.term_id.unwrap_or_default(),
        "is_leader": status.leader.is_leader,
    });
    Ok((code, Json(answer)).into_response())
}

async fn leader(State(it): State<Adapter>) -> Result<Response, Unavailable> {
    let leader = it.log.status().await?.leader;
    let answer = json!({
        "is_leader": leader.is_leader,
        "epoch": leader.term_id.unwrap_or_default(),
        "next_height": it.log.next_height().await?,
    });
    Ok(Json(answer).into_response())
}

async fn latest(State(it): State<Adapter>) -> Result<Response, Unavailable> {
    match it.log.next_height().await?.checked_sub(1) {
        Some(height) => payload(State(it), Path(height)).await,
        None => Ok(not_found("no certified payloads")),
    }
}

async fn payload(
    State(it): State<Adapter>,
    Path(height): Path<u64>,
) -> Result<Response, Unavailable> {
    Ok(match it.log.payload(height).await? {
        Some(json) => ([(header::CONTENT_TYPE, "application/json")], json.0).into_response(),
        None => not_found(&format!("payload at height {height} not found")),
    })
}

fn not_found(error: &str) -> Response {
    (StatusCode::NOT_FOUND, Json(json!({ "error": error }))).into_response()
}

async fn acknowledge(State(it): State<Adapter>) -> Result<Response, Unavailable> {
    Ok(match it.log.certified().await? {
        Some(height) => Json(json!({ "certified": true, "height": height })),
        None => Json(json!({ "certified": false })),
    }
    .into_response())
}

#[derive(Deserialize)]
struct Commit {
    payload: Payload,
}

async fn commit(
    _: Allowed,
    State(it): State<Adapter>,
    Extension(client): Extension<Client>,
    request: Request,
) -> Response {
    let (parts, body) = request.into_parts();
    let (body, _until_answered) = match client.read_body(&parts.headers, body).await {
        Ok(read) => read,
        Err(Unread::TooLarge) => {
            return refuse(StatusCode::PAYLOAD_TOO_LARGE, &"the body is larger than 2 MiB");
        }
        Err(Unread::Shed(_)) => {
            return refuse(StatusCode::TOO_MANY_REQUESTS, &"too many large requests, try again");
        }
        Err(Unread::Broken) => return refuse(StatusCode::BAD_REQUEST, &"the body cannot be read"),
    };
    let request = Request::from_parts(parts, Body::from(body));
    let commit: Commit = match Json::from_request(request, &()).await {
        Ok(Json(commit)) => commit,
        Err(rejection) => return rejection.into_response(),
    };
    match it.log.commit(&commit.payload).await {
        Ok(()) => Json(json!({ "success": true })).into_response(),
        Err(error @ Refusal::Node(_)) => refuse(StatusCode::SERVICE_UNAVAILABLE, &error),
        Err(error) => refuse(StatusCode::BAD_REQUEST, &error),
    }
}

fn refuse(code: StatusCode, error: &impl ToString) -> Response {
    (code, Json(json!({ "success": false, "error": error.to_string() }))).into_response()
}

/// That a request brought the token, if one is needed. Looked for before the body is read.
struct Allowed;

impl FromRequestParts<Adapter> for Allowed {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, it: &Adapter) -> Result<Self, Response> {
        match it.token.as_ref().is_none_or(|token| token.is_in(&parts.headers)) {
            true => Ok(Self),
            false => Err(refuse(StatusCode::UNAUTHORIZED, &"the token is missing or wrong")),
        }
    }
}
