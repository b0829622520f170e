//! The response to an HTTP request for which the node has no capacity.

use ande_net::http_server::Shed;
use ande_util::telemetry::MethodLabels;
use axum::{
    Json,
    http::{StatusCode, header},
    response::{IntoResponse as _, Response},
};
use serde_json::json;

use super::middleware::{OVERLOADED, RESPONSE_BUDGET_EXCEEDED};
use crate::{context::Context, error_codes::LIMIT_EXCEEDED};

/// Counts the rejection and returns status 429.
pub(super) fn reject(context: &Context, reason: Shed) -> Response {
    let (metrics, method) = (&context.services.metrics, MethodLabels { method: "other" });
    metrics.rpc_shed.inc(&reason.labels());
    metrics.rpc_requests.inc(&method);
    metrics.rpc_errors.inc(&method);
    let message = match reason {
        Shed::Calls | Shed::Streams => OVERLOADED,
        Shed::ResponseBytes | Shed::SlowResponse => RESPONSE_BUDGET_EXCEEDED,
        Shed::Connections => "too many open connections",
        Shed::AddressConnections => {
            "too many open connections from this address; a load balancer belongs in rpc.trusted_proxies"
        }
        Shed::RequestBytes => "too many large requests at the same time",
        Shed::SlowRequest => "the request body arrived too slowly for a busy node",
    };
    let error = json!({ "code": LIMIT_EXCEEDED, "message": message });
    let body = Json(json!({ "jsonrpc": "2.0", "id": null, "error": error }));
    let headers = [(header::RETRY_AFTER, "1"), (header::ACCESS_CONTROL_ALLOW_ORIGIN, "*")];
    (StatusCode::TOO_MANY_REQUESTS, headers, body).into_response()
}
