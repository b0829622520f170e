//! The endpoints. Names and texts are those that clients know.

use std::{sync::Arc, time::Duration};

use alloy::contract::Error as CallError;
use ande_http::{AnswerBudget, Server};
use axum::{
    Json, Router,
    extract::{FromRequestParts, Path, State},
    http::{StatusCode, header, request::Parts},
    response::{IntoResponse, Response},
    routing::{get, post},
};
use serde::Deserialize;
use serde_json::json;
use sha2::{Digest as _, Sha256};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tower_http::timeout::TimeoutLayer;

use crate::{Log, Payload, Refusal};

/// Longest wait for the node, and for the head of a request.
const LIMIT: Duration = Duration::from_secs(10);
/// Open connections; more are closed at once.
const CONNECTIONS: usize = 256;

/// What `POST /commit` must bring. Only its hash is kept, whose comparison tells nothing by its time.
#[derive(Clone, Debug)]
pub struct Token([u8; 32]);

impl Token {
    /// The token with this text.
    #[must_use]
    pub fn new(text: &str) -> Self {
        Self(Sha256::digest(text).into())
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
    let front = Router::new()
        .route("/health", get(health))
        .route("/leader", get(leader))
        .route("/latest", get(latest))
        .route("/payload/{height}", get(payload))
        .route("/commit", post(commit))
        .route("/acknowledge", post(acknowledge))
        .layer(TimeoutLayer::with_status_code(StatusCode::GATEWAY_TIMEOUT, LIMIT))
        .with_state(Adapter { log: Arc::new(log), token });
    let server = Server {
        front,
        connections: CONNECTIONS,
        open: Default::default(),
        // Nothing here is upgraded.
        budget: AnswerBudget::new(0),
        head_timeout: LIMIT,
        grace: LIMIT,
        shutdown: CancellationToken::new(),
    };
    let stop = server.shutdown.clone();
    let stop = async {
        shutdown.await;
        stop.cancel();
    };
    tokio::join!(server.run(vec![listener]), stop);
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

async fn commit(_: Allowed, State(it): State<Adapter>, Json(commit): Json<Commit>) -> Response {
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
        let Some(Token(expected)) = &it.token else { return Ok(Self) };
        let value = parts.headers.get(header::AUTHORIZATION).and_then(|it| it.to_str().ok());
        let token = value.and_then(|value| value.strip_prefix("Bearer ")).map(Token::new);
        match token {
            Some(Token(token)) if token == *expected => Ok(Self),
            _ => Err(refuse(StatusCode::UNAUTHORIZED, &"the token is missing or wrong")),
        }
    }
}
