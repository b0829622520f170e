//! Assigns requests to routes and to threads.

use std::{
    panic::AssertUnwindSafe,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

use ande_net::http_server::{Answer, Client, Shed};
use axum::{
    Router,
    extract::Request,
    http::{HeaderValue, Method, StatusCode, header},
    response::{IntoResponse as _, Response},
};
use futures::FutureExt as _;
use tokio::runtime::Handle;
use tokio_util::task::AbortOnDropHandle;
use tower::{Service, ServiceExt as _};

use super::{rejection::reject, response_headers};
use crate::context::Context;

/// Path of JSON-RPC.
const RPC_PATH: &str = "/";
/// The first bytes of a JSON-RPC request over HTTP/1.
const RPC_REQUEST_START: &[u8] = b"POST / ";
/// How the paths for other nodes begin.
const PEER_PATHS: &str = "/peer/";
/// Liveness probes, which must not fail because of clients: a supervisor would restart the validator.
const LIVENESS_PATHS: [&str; 2] = ["/healthz", "/livez"];

/// Answers requests. JSON-RPC, which is nearly all of them, does not go through the router, whose
/// boxed services take a tenth of the time of a short call.
pub(super) struct Front<R> {
    /// JSON-RPC over HTTP and WebSocket.
    pub(super) rpc: R,
    /// All other paths.
    pub(super) routes: Router,
    /// Where the requests of clients run.
    pub(super) clients: Handle,
    pub(super) context: Arc<Context>,
    /// Whether a proxy has sent a client's call and a peer's request over one connection.
    pub(super) has_shared_connections: AtomicBool,
}

impl<R> Answer for Front<R>
where
    R: Service<Request, Response = Response, Error = !> + Clone + Send + Sync + 'static,
    R::Future: Send,
{
    async fn answer(&self, request: Request, client: &Client) -> Response {
        let path = request.uri().path();
        let is_peer = path.starts_with(PEER_PATHS);
        let mut response = if is_peer || LIVENESS_PATHS.contains(&path) {
            // A peer signs each POST, but anybody may ask for a hello.
            let is_signed = request.method() == Method::POST;
            let Ok(mut response) = self.routes.clone().oneshot(request).await;
            if is_peer && client.is_moved() {
                let close = HeaderValue::from_static("close");
                response.headers_mut().insert(header::CONNECTION, close);
                if is_signed && response.status().is_success() {
                    self.has_shared_connections.store(true, Relaxed);
                }
            }
            response
        } else if let Some(limit) = client.exceeded_limit() {
            reject(&self.context, limit)
        } else if path == RPC_PATH {
            self.on_client_threads(client, self.rpc.clone().oneshot(request)).await
        } else {
            let (routes, context) = (self.routes.clone(), self.context.clone());
            self.on_client_threads(client, route(routes, context, request, client.clone())).await
        };
        response_headers::add(&self.context, &mut response);
        response
    }

    /// Validators and probes send no JSON-RPC on their connections, so a connection that begins with a
    /// call belongs to a client. Behind a proxy that shares its connections between clients and peers,
    /// every connection stays on the threads of the peers.
    fn runtime_for(&self, start: &[u8]) -> Option<&Handle> {
        let is_client =
            start.starts_with(RPC_REQUEST_START) && !self.has_shared_connections.load(Relaxed);
        is_client.then_some(&self.clients)
    }
}

impl<R> Front<R> {
    async fn on_client_threads(
        &self,
        client: &Client,
        work: impl Future<Output = Result<Response, !>> + Send + 'static,
    ) -> Response {
        let context = self.context.clone();
        let work = client.caller().scope(async move { context.turns.in_turns(work).await });
        let response = if client.is_moved() {
            AssertUnwindSafe(Box::pin(work)).catch_unwind().await.ok()
        } else {
            AbortOnDropHandle::new(self.clients.spawn(work)).await.ok()
        };
        match response {
            Some(Ok(response)) => response,
            None => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
        }
    }
}

/// Serves a path other than that of JSON-RPC. Blocks and state chunks are large, so they count as unread responses too.
async fn route(
    routes: Router,
    context: Arc<Context>,
    request: Request,
    client: Client,
) -> Result<Response, !> {
    let (parts, body) = routes.oneshot(request).await?.into_parts();
    let Ok(body) = axum::body::to_bytes(body, usize::MAX).await else {
        return Ok(StatusCode::INTERNAL_SERVER_ERROR.into_response());
    };
    Ok(match Arc::new(client.room()).hold(body) {
        Some(body) => Response::from_parts(parts, body.into()),
        None => reject(&context, Shed::ResponseBytes),
    })
}
