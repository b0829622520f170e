//! Assigns requests to routes and to threads.

use std::sync::Arc;

use ande_net::http_server::{Answer, Client, Shed};
use axum::{
    Router,
    extract::Request,
    http::StatusCode,
    response::{IntoResponse as _, Response},
};
use tokio::runtime::Handle;
use tokio_util::task::AbortOnDropHandle;
use tower::{Service, ServiceExt as _};

use super::{rejection::reject, response_headers};
use crate::context::Context;

/// Path of JSON-RPC.
const RPC_PATH: &str = "/";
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
}

impl<R> Answer for Front<R>
where
    R: Service<Request, Response = Response, Error = !> + Clone + Send + Sync + 'static,
    R::Future: Send,
{
    async fn answer(&self, request: Request, client: &Client) -> Response {
        let path = request.uri().path();
        let mut response = if path.starts_with(PEER_PATHS) || LIVENESS_PATHS.contains(&path) {
            let Ok(response) = self.routes.clone().oneshot(request).await;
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
}

impl<R> Front<R> {
    async fn on_client_threads(
        &self,
        client: &Client,
        work: impl Future<Output = Result<Response, !>> + Send + 'static,
    ) -> Response {
        let context = self.context.clone();
        let work = client.caller().scope(async move { context.turns.in_turns(work).await });
        match AbortOnDropHandle::new(self.clients.spawn(work)).await {
            Ok(Ok(response)) => response,
            Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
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
