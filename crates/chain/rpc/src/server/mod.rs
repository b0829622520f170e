//! The two servers: one for the public, one for operators. Both serve JSON-RPC, each with namespaces
//! of its own, and other paths beside it.

mod access;
mod batch_subscriptions;
mod call_ids;
mod calls;
mod fee_metrics;
mod front;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod health;
mod json_rpc;
mod message_lease;
mod middleware;
mod ops;
mod page;
mod parameter_budget;
mod portal;
mod public;
mod rejection;
mod response_headers;
mod rest;
mod threads;
mod transaction_batch;

use ande_net::http_server::{Limits, Server};
use ande_util::telemetry::Gauge;
use axum::{extract::Request, http::StatusCode, response::Response};
use jsonrpsee::server::ServerHandle;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tower::Service;
use tower_http::timeout::TimeoutLayer;

use self::front::Front;
pub use self::{
    access::OpsAccess,
    ops::serve_ops,
    portal::{PORTAL_INDEX, PORTAL_PATH, Portal},
    public::serve_public,
    response_headers::{HEADER_NODE, HEADER_PROPOSER},
    threads::Threads,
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
    R: Service<Request, Response = Response, Error = !> + Clone + Send + Sync + 'static,
    R::Future: Send,
{
    let services = &front.context.services;
    let limits = services.limits;
    let feeding = front.clients.spawn(feed(front.context.clone(), shutdown.clone()));
    let server = Server {
        limits: Limits {
            connections,
            connections_per_address: limits.connections_per_address,
            trusted_proxies: services.trusted_proxies.clone(),
            body_bytes: limits.body_bytes as usize,
            request_bytes: limits.request_bytes,
            response_bytes: limits.answer_bytes as usize,
            head_timeout: limits.head_timeout,
            slow_client: limits.slow_client,
            grace: limits.grace,
        },
        budget: front.context.budget.clone(),
        open,
        shed: services.metrics.rpc_shed.clone(),
        shutdown: shutdown.clone(),
        front,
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
