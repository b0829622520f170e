//! JSON-RPC over HTTP and WebSocket, as a service for one path.

use std::{convert::Infallible, sync::Arc, time::Duration};

use ande_telemetry::MethodLabels;
use axum::{
    body::Body,
    extract::Request,
    http::{Method, StatusCode, header},
    response::{IntoResponse, Response},
};
use jsonrpsee::server::{
    BatchRequestConfig, HttpResponse, PingConfig, RegisterMethodError, Server, ServerConfig,
    ServerHandle, http::response::too_large, middleware::rpc::RpcServiceBuilder, stop_channel,
};
use tokio::sync::Semaphore;

use super::{
    call_ids,
    middleware::{CallMiddleware, Forbidden, Posted, TOO_MANY},
    request_body::{self, Unread},
};
use crate::{
    context::Context,
    error_codes::LIMIT_EXCEEDED,
    methods::{HexIds, Table},
};

/// A WebSocket that is silent is asked whether it lives.
const PING_INTERVAL: Duration = Duration::from_secs(30);
/// Silence after which it is closed.
const PING_LIMIT: Duration = Duration::from_secs(75);

type RpcResponse = Result<Response, Infallible>;

/// The service, and the handle that ends its WebSocket sessions.
pub(super) fn json_rpc(
    context: &Arc<Context>,
) -> Result<
    (
        impl tower::Service<
            Request,
            Response = Response,
            Error = Infallible,
            Future = impl Future<Output = RpcResponse> + Send + 'static + use<>,
        >
        + Clone
        + Send
        + Sync
        + 'static
        + use<>,
        ServerHandle,
    ),
    RegisterMethodError,
> {
    let limits = context.services.limits;
    let metrics = context.services.metrics.clone();
    let admitted = Arc::new(Semaphore::new(limits.calls_waiting));
    let working = Arc::new(Semaphore::new(limits.calls_at_once));
    let table = Table::new(context.clone())?;
    let read_only = context.services.apis.read_only;
    let methods = Arc::new(table.names);
    let (places, refusals) = (admitted.clone(), metrics.clone());
    // Called for each HTTP request and for each WebSocket.
    let around = RpcServiceBuilder::new().layer_fn(move |inner| CallMiddleware {
        inner,
        methods: methods.clone(),
        read_only,
        metrics: metrics.clone(),
        call_timeout: limits.call_timeout,
        admitted: admitted.clone(),
        working: working.clone(),
        own: Arc::new(Semaphore::new(limits.calls_per_socket)),
        batch_concurrency: limits.batch_concurrency,
        answer_bytes: limits.answer_bytes as usize,
    });
    let config = ServerConfig::builder()
        .max_connections(u32::try_from(limits.connections).unwrap_or(u32::MAX))
        .max_request_body_size(limits.body_bytes)
        .max_response_body_size(limits.answer_bytes)
        .set_batch_request_config(BatchRequestConfig::Limit(limits.batch_calls))
        .max_subscriptions_per_connection(limits.subscriptions)
        .set_message_buffer_capacity(limits.socket_queue.max(1))
        .set_id_provider(HexIds)
        .enable_ws_ping(PingConfig::new().ping_interval(PING_INTERVAL).inactive_limit(PING_LIMIT))
        .build();
    let (stop, handle) = stop_channel();
    let service = Server::builder()
        .set_config(config)
        .set_rpc_middleware(around)
        .to_service_builder()
        .build(table.module, stop);
    let rpc = tower::service_fn(move |request: Request| {
        let service = service.clone();
        // Before the body is read: what is refused must cost little.
        let counted = refusals.clone();
        let refused = places.available_permits() == 0 && request.method() == Method::POST;
        async move {
            if refused {
                let labels = MethodLabels { method: "other" };
                counted.rpc_requests.inc(&labels);
                counted.rpc_errors.inc(&labels);
                return Ok(too_many_requests());
            }
            Ok(if request.method() == Method::POST {
                answer_post(service, request, limits.body_bytes).await
            } else {
                answer(service, request).await
            })
        }
    });
    Ok((rpc, handle))
}

async fn answer<S>(mut service: S, request: Request) -> Response
where
    S: tower::Service<Request, Response = HttpResponse, Error: std::fmt::Display>,
{
    match service.call(request).await {
        Ok(response) => response.map(Body::new),
        Err(error) => {
            tracing::debug!(%error, "a request cannot be served");
            StatusCode::BAD_REQUEST.into_response()
        }
    }
}

/// Answers a call or a batch of at most `most` bytes.
async fn answer_post<S>(service: S, request: Request, most: u32) -> Response
where
    S: tower::Service<Request, Response = HttpResponse, Error: std::fmt::Display>,
{
    let (mut parts, body) = request.into_parts();
    let body = match request_body::read(&parts.headers, body, most as usize).await {
        Ok(body) => body,
        Err(Unread::TooLarge) => return too_large(most).map(Body::new),
        Err(Unread::Broken) => return StatusCode::BAD_REQUEST.into_response(),
    };
    let (body, ids) = call_ids::replace(body);
    // The library copies them for every call of a batch.
    parts.extensions.clear();
    parts.extensions.insert(Posted);
    let mut response = answer(service, Request::from_parts(parts, body.into())).await;
    if response.extensions().get::<Forbidden>().is_some() {
        *response.status_mut() = StatusCode::FORBIDDEN;
    }
    if ids.is_empty() {
        return response;
    }
    let (parts, body) = response.into_parts();
    match axum::body::to_bytes(body, usize::MAX).await {
        Ok(body) => {
            let body = ids.restore(&String::from_utf8_lossy(&body));
            Response::from_parts(parts, body.into())
        }
        Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}

/// The answer to an HTTP request for which there is no place.
fn too_many_requests() -> Response {
    let body = serde_json::json!({
        "jsonrpc": "2.0",
        "id": null,
        "error": { "code": LIMIT_EXCEEDED, "message": TOO_MANY },
    });
    let retry = [(header::RETRY_AFTER, "1")];
    (StatusCode::TOO_MANY_REQUESTS, retry, axum::Json(body)).into_response()
}
