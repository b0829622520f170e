//! `/healthz`, `/readyz`, `/lbz`, `/activez`: alive, ready, wanted by the load balancer, and not a
//! standby.

use std::sync::Arc;

use ande_signing::remote_signer::Role;
use axum::{
    Json, Router,
    extract::State,
    http::StatusCode,
    response::{IntoResponse, Response},
    routing::get,
};

use crate::{context::Context, views::Readiness};

/// What every listener serves.
pub(super) fn routes() -> Router<Arc<Context>> {
    Router::new()
        .route("/healthz", get(healthz))
        .route("/livez", get(healthz))
        .route("/readyz", get(readyz))
        .route("/lbz", get(lbz))
        .route("/activez", get(activez))
}

/// Alive when it answers; depends on nothing.
async fn healthz() -> &'static str {
    "ok"
}

async fn readyz(State(context): State<Arc<Context>>) -> Response {
    let readiness = Readiness::evaluate(&context, context.audience).await;
    let status =
        if readiness.is_ready() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    (status, Json(readiness.body())).into_response()
}

/// Lets a proxy send the other validators to the node that its remote signer serves.
async fn activez(State(context): State<Arc<Context>>) -> (StatusCode, &'static str) {
    match &context.services.signer {
        Some(signer) if signer.borrow().role != Role::Active => {
            (StatusCode::SERVICE_UNAVAILABLE, "not active")
        }
        _ => (StatusCode::OK, "active"),
    }
}

/// For `http-check disable-on-404`: 404 keeps sessions and sends nothing new, 503 is down. A
/// node that is not ready stays in the load balancer as long as it serves reads.
async fn lbz(State(context): State<Arc<Context>>) -> (StatusCode, &'static str) {
    if context.services.draining.is_on() {
        return (StatusCode::NOT_FOUND, "draining");
    }
    if Readiness::evaluate(&context, context.audience).await.serves_reads() {
        (StatusCode::OK, "ready")
    } else {
        (StatusCode::SERVICE_UNAVAILABLE, "not ready")
    }
}
