//! The listener for operators.

use std::sync::Arc;

use ande_util::{
    clock::now_ms,
    telemetry::{Gauge, METRICS_CONTENT_TYPE},
};
use axum::{
    Json, Router,
    extract::State,
    http::{StatusCode, header},
    response::{IntoResponse, Response},
    routing::get,
};
use serde_json::Value;
use tokio::{net::TcpListener, runtime::Handle};
use tokio_util::sync::CancellationToken;
use tower::ServiceBuilder;

use super::{fee_metrics, front::Front, health, json_rpc::json_rpc, page, serve, timeout};
use crate::{
    RpcServices,
    context::{Audience, Context},
    views::{Readiness, status},
};

/// Connections of the ops listener.
const OPS_CONNECTIONS: usize = 64;

/// Serves operators on `listener` until `shutdown`, then lets open requests finish and returns.
///
/// # Errors
/// Only when two methods have one name.
pub fn serve_ops(
    listener: TcpListener,
    services: RpcServices,
    shutdown: CancellationToken,
) -> std::io::Result<impl Future<Output = ()>> {
    let limits = services.limits;
    let namespaces = services.apis.ops.clone();
    let context = Context::new(services, namespaces, Audience::Operator);
    let (rpc, sessions) = json_rpc(&context).map_err(std::io::Error::other)?;
    let routes = health::routes()
        .merge(page::routes())
        .merge(status_routes(true))
        .with_state(context.clone())
        .layer(timeout(&limits));
    let rpc = page::before(ServiceBuilder::new().layer(timeout(&limits)).service(rpc));
    let front = Front {
        rpc,
        routes,
        clients: Handle::current(),
        context,
        has_shared_connections: false.into(),
    };
    Ok(serve(vec![listener], front, sessions, OPS_CONNECTIONS, Gauge::default(), shutdown))
}

/// Returns the routes `/metrics` and `/status`. Unless `are_served`, both say where to look instead.
pub(super) fn status_routes(are_served: bool) -> Router<Arc<Context>> {
    if are_served {
        return Router::new().route("/metrics", get(metrics)).route("/status", get(status_json));
    }
    let text =
        "this path is served at ops.listen; set rpc.serve_status = true to serve it here too\n";
    let elsewhere = get(async move || (StatusCode::NOT_FOUND, text));
    Router::new().route("/metrics", elsewhere.clone()).route("/status", elsewhere)
}

async fn metrics(State(context): State<Arc<Context>>) -> Response {
    let services = &context.services;
    let readiness = Readiness::evaluate(&context, Audience::Operator).await;
    services.metrics.chain_sync_lag.set(readiness.lag_blocks);
    services.metrics.node_draining.set_flag(services.draining.is_on());
    services.metrics.node_time.set(now_ms() as f64 / 1_000.0);
    fee_metrics::update(&context).await;
    let engine = services.engine_metrics.map(|export| export()).unwrap_or_default();
    ([(header::CONTENT_TYPE, METRICS_CONTENT_TYPE)], services.metrics.render(&engine))
        .into_response()
}

async fn status_json(State(context): State<Arc<Context>>) -> Json<Value> {
    Json(status(&context, Audience::Operator).await)
}
