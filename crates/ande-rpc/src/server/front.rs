//! Who answers what.

use std::{convert::Infallible, sync::Arc};

use ande_http::Answer;
use axum::{Router, extract::Request, response::Response};
use tower::{Service, ServiceExt as _};

use super::response_headers;
use crate::context::Context;

/// Path of JSON-RPC.
const RPC_PATH: &str = "/";

/// Answers requests. JSON-RPC, which is nearly all of them, does not go through the router, whose
/// boxed services take a tenth of the time of a short call.
pub(super) struct Front<R> {
    /// JSON-RPC over HTTP and WebSocket.
    pub(super) rpc: R,
    /// All other paths.
    pub(super) routes: Router,
    pub(super) context: Arc<Context>,
}

impl<R> Answer for Front<R>
where
    R: Service<Request, Response = Response, Error = Infallible> + Clone + Send + Sync + 'static,
    R::Future: Send,
{
    async fn answer(&self, request: Request) -> Response {
        let Ok(mut response) = if request.uri().path() == RPC_PATH {
            self.rpc.clone().oneshot(request).await
        } else {
            self.routes.clone().oneshot(request).await
        };
        response_headers::add(&self.context, &mut response);
        response
    }
}
