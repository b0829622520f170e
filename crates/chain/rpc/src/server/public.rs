//! The listeners for clients, load balancers and other nodes.

use std::{sync::Arc, time::Duration};

use alloy_primitives::B256;
use ande_net::http_server::Client;
use ande_util::telemetry::PeerLabels;
use axum::{
    Router,
    extract::{Request, State},
    http::{HeaderName, Method, header::ORIGIN},
    middleware::{Next, from_fn_with_state},
    response::Response,
    routing::get,
};
use futures::future::Either;
use tokio::{net::TcpListener, runtime::Handle};
use tokio_util::sync::CancellationToken;
use tower::{Layer as _, ServiceExt as _, service_fn};
use tower_http::cors::{Any, CorsLayer};

use super::{
    HEADER_NODE, HEADER_PROPOSER, front::Front, health, json_rpc::json_rpc, ops::status_routes,
    rest, serve, timeout,
};
use crate::{
    RpcServices,
    context::{Audience, Context},
};

/// How long a browser need not ask again whether it may call, as in geth.
const PREFLIGHT_AGE: Duration = Duration::from_secs(600);

/// Serves clients and peers on all `listeners` until `shutdown`, then lets open requests finish,
/// closes WebSocket sessions and returns. `peer` are the routes for other nodes, and the portal.
/// Only the signed ones run where the returned future runs; all requests of clients run on `clients`.
///
/// # Errors
/// Only when two methods have one name.
pub fn serve_public(
    listeners: Vec<TcpListener>,
    services: RpcServices,
    peer: Router,
    clients: Handle,
    shutdown: CancellationToken,
) -> std::io::Result<impl Future<Output = ()>> {
    let limits = services.limits;
    let open = services.metrics.rpc_connections.clone();
    let namespaces = services.apis.public.clone();
    let context = Context::new(services, namespaces, Audience::Public);
    let (rpc, sessions) = json_rpc(&context).map_err(std::io::Error::other)?;
    let cors = CorsLayer::new()
        .allow_origin(Any)
        .allow_methods(Any)
        .allow_headers(Any)
        .max_age(PREFLIGHT_AGE)
        .expose_headers([HEADER_NODE, HEADER_PROPOSER, "retry-after"].map(HeaderName::from_static));
    let routes = health::routes()
        .merge(status_routes(context.services.access.public_status))
        .route("/tx/{hash}", get(rest::tx))
        .route("/batch/{hash}", get(rest::batch))
        .with_state(context.clone())
        .layer(timeout(&limits))
        .layer(cors.clone())
        .merge(peer.layer(from_fn_with_state(context.clone(), around_peer_request)));
    let rpc = timeout(&limits).layer(rpc);
    // Only browsers send an origin, and need the headers that take a twentieth of a short call's time.
    let services = Arc::new((cors.layer(rpc.clone()), rpc));
    let rpc = service_fn(move |request: Request| {
        let (for_browsers, for_others) = &*services;
        // HAProxy's default health check is an `OPTIONS` request without an origin.
        if request.headers().contains_key(ORIGIN) || request.method() == Method::OPTIONS {
            Either::Left(Box::pin(for_browsers.clone().oneshot(request)))
        } else {
            Either::Right(for_others.clone().oneshot(request))
        }
    });
    let front = Front { rpc, routes, clients, context, has_shared_connections: false.into() };
    Ok(serve(listeners, front, sessions, limits.connections, open, shutdown))
}

/// Reserves a connection slot for an authenticated peer, and counts the request.
async fn around_peer_request(
    State(context): State<Arc<Context>>,
    request: Request,
    next: Next,
) -> Response {
    let route = match request.uri().path() {
        ande_net::peer::PATH_HELLO => "hello",
        ande_net::peer::PATH_TRANSACTIONS => "transactions",
        ande_net::peer::PATH_INCLUSION => "inclusion",
        ande_net::peer::PATH_SHARE => "share",
        ande_net::peer::PATH_BATCH => "batch",
        ande_net::peer::PATH_CHECKPOINT => "checkpoint",
        // Blocks are for everybody.
        _ => return next.run(request).await,
    };
    let response = next.run(reserving(request)).await;
    let outcome = match response.status().as_u16() {
        200..=299 => "ok",
        500..=599 => "failed",
        _ => "refused",
    };
    context.services.metrics.peer_requests.inc(&PeerLabels { route, outcome });
    response
}

/// The peer routes read a body only after they have verified that the named sender signed the request.
fn reserving(request: Request) -> Request {
    let sender = request.headers().get(ande_net::peer::HEADER_PEER);
    let sender = sender.and_then(|id| id.to_str().ok()?.parse::<B256>().ok());
    match sender.zip(request.extensions().get::<Client>().cloned()) {
        Some((sender, client)) => request.map(|body| client.reserve_on_read(sender.0, body)),
        None => request,
    }
}
