//! JSON-RPC over HTTP and WebSocket, as a service for one path.

use std::{sync::Arc, time::Duration};

use ande_net::http_server::{Client, Room, Shed, Unread, Unsent};
use axum::{
    body::Body,
    extract::Request,
    http::{HeaderValue, Method, StatusCode, header},
    response::{IntoResponse, Response},
};
use jsonrpsee::server::{
    BatchRequestConfig, HttpResponse, Methods, PingConfig, RegisterMethodError, Server,
    ServerConfig, ServerHandle, http::response::too_large, middleware::rpc::RpcServiceBuilder,
    stop_channel,
};
use tokio::sync::Semaphore;

use super::{
    batch_subscriptions::BatchSubscriptions,
    call_ids,
    calls::Calls,
    message_lease::MessageLease,
    middleware::{CallMiddleware, Forbidden, Unauthorized},
    parameter_budget::ParameterBudget,
    rejection::reject,
};
use crate::{
    context::Context,
    methods::{HexIds, Table},
    reads::Quota,
};

/// A WebSocket that is silent is asked whether it lives.
const PING_INTERVAL: Duration = Duration::from_secs(30);
/// Silence after which it is closed.
const PING_LIMIT: Duration = Duration::from_secs(75);

type RpcResponse = Result<Response, !>;

/// The service, and the handle that ends its WebSocket sessions.
pub(super) fn json_rpc(
    context: &Arc<Context>,
) -> Result<
    (
        impl tower::Service<
            Request,
            Response = Response,
            Error = !,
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
    let mut table = Table::new(context.clone())?;
    BatchSubscriptions::install(&mut table.module)?;
    let methods = Methods::from(table.module);
    let all = Arc::new(Calls {
        methods: table.names,
        admitted: Quota::places(limits.calls_waiting),
        working: Quota::places(limits.calls_at_once),
        parameters: ParameterBudget::new(limits.request_bytes),
        context: context.clone(),
    });
    let config = ServerConfig::builder()
        // The server limits connections; the library would count HTTP/2 streams too.
        .max_connections(u32::MAX)
        .max_request_body_size(limits.body_bytes)
        .max_response_body_size(limits.answer_bytes)
        .set_batch_request_config(BatchRequestConfig::Limit(limits.batch_calls))
        .max_subscriptions_per_connection(limits.subscriptions)
        .set_message_buffer_capacity(limits.socket_queue.max(1))
        .set_id_provider(HexIds)
        .enable_ws_ping(PingConfig::new().ping_interval(PING_INTERVAL).inactive_limit(PING_LIMIT))
        .build();
    let (stop, handle) = stop_channel();
    let builder = Server::builder().set_config(config).to_service_builder();
    let rpc = tower::service_fn(move |mut request: Request| {
        let is_post = request.method() == Method::POST;
        let is_admin = all.context.services.access.is_admin(request.headers());
        let socket = request.extensions().get::<Unsent>().filter(|_| !is_post).cloned();
        let (builder, methods, stop, all) =
            (builder.clone(), methods.clone(), stop.clone(), all.clone());
        // The future has several kilobytes, which each layer around it would copy.
        Box::pin(async move {
            let Some(client) = request.extensions_mut().remove::<Client>() else {
                return Ok(StatusCode::INTERNAL_SERVER_ERROR.into_response());
            };
            let (shared, own) = (all.clone(), Arc::new(Semaphore::new(limits.calls_per_socket)));
            let caller = client.clone();
            let around = RpcServiceBuilder::new().layer_fn(move |inner| CallMiddleware {
                inner,
                all: shared.clone(),
                own: own.clone(),
                client: caller.clone(),
                socket: socket.clone(),
                is_admin,
            });
            let service = builder.set_rpc_middleware(around).build(methods, stop);
            Ok(if is_post {
                answer_post(service, request, &client, &all).await
            } else {
                request.extensions_mut().insert(MessageLease::Handshake(client));
                answer(service, request).await
            })
        })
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

/// Answers a call or a batch.
async fn answer_post<S>(service: S, request: Request, client: &Client, all: &Calls) -> Response
where
    S: tower::Service<Request, Response = HttpResponse, Error: std::fmt::Display>,
{
    // Before the body is read: what is refused must cost little.
    if all.admitted.free() == 0 {
        return reject(&all.context, Shed::Calls);
    }
    let most = all.limits().body_bytes;
    let (mut parts, body) = request.into_parts();
    let (body, _until_answered) = match client.read_body(&parts.headers, body).await {
        Ok(read) => read,
        Err(Unread::Shed(reason)) => return reject(&all.context, reason),
        Err(Unread::TooLarge) => return too_large(most).map(Body::new),
        Err(Unread::Broken) => return StatusCode::BAD_REQUEST.into_response(),
    };
    let (body, ids) = call_ids::replace(body);
    // The library copies them for every call of a batch.
    parts.extensions.clear();
    let mut response = answer(service, Request::from_parts(parts, body.into())).await;
    if response.extensions().get::<Forbidden>().is_some() {
        *response.status_mut() = StatusCode::FORBIDDEN;
    } else if response.extensions().get::<Unauthorized>().is_some() {
        *response.status_mut() = StatusCode::UNAUTHORIZED;
        response.headers_mut().insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    let (mut parts, body) = response.into_parts();
    let Ok(mut body) = axum::body::to_bytes(body, usize::MAX).await else {
        return StatusCode::INTERNAL_SERVER_ERROR.into_response();
    };
    if !ids.is_empty() {
        body = ids.restore(&String::from_utf8_lossy(&body)).into();
    }
    let room = parts.extensions.remove::<Arc<Room>>();
    match room.unwrap_or_else(|| Arc::new(client.room())).hold(body) {
        Some(body) => Response::from_parts(parts, body.into()),
        None => reject(&all.context, Shed::ResponseBytes),
    }
}
