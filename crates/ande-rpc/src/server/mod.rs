//! The two servers: one for the public, one for operators. Both serve JSON-RPC, each with namespaces
//! of its own, and other paths beside it.

mod call_ids;
mod front;
mod health;
mod json_rpc;
mod middleware;
mod ops;
mod page;
mod public;
mod request_body;
mod response_headers;
mod rest;
mod transaction_batch;

use std::convert::Infallible;

use ande_http::Server;
use ande_telemetry::Gauge;
use axum::{extract::Request, http::StatusCode, response::Response};
use jsonrpsee::server::ServerHandle;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tower::Service;
use tower_http::timeout::TimeoutLayer;

use self::front::Front;
pub use self::{
    ops::serve_ops,
    public::serve_public,
    response_headers::{HEADER_NODE, HEADER_PROPOSER},
};
use crate::{RpcLimits, chain::feed};

/// Serves until `shutdown`, then lets open requests finish and ends WebSocket sessions.
async fn serve<R>(
    listeners: Vec<TcpListener>,
    front: Front<R>,
    sessions: ServerHandle,
    connections: usize,
    open: Gauge,
    shutdown: CancellationToken,
) where
    R: Service<Request, Response = Response, Error = Infallible> + Clone + Send + Sync + 'static,
    R::Future: Send,
{
    let limits = front.context.services.limits;
    let feeding = tokio::spawn(feed(front.context.clone(), shutdown.clone()));
    let server = Server {
        budget: front.context.budget.clone(),
        front,
        connections,
        open,
        head_timeout: limits.head_timeout,
        grace: limits.grace,
        shutdown: shutdown.clone(),
    };
    let end_sessions = async {
        shutdown.cancelled().await;
        let _ = sessions.stop();
        let _ = tokio::time::timeout(limits.grace, sessions.stopped()).await;
    };
    tokio::join!(server.run(listeners), end_sessions);
    feeding.abort();
}

/// Ends HTTP requests that take too long.
fn timeout(limits: &RpcLimits) -> TimeoutLayer {
    TimeoutLayer::with_status_code(StatusCode::GATEWAY_TIMEOUT, limits.request_timeout)
}
