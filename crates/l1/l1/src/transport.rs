//! The JSON-RPC transport of the node's L1 client and of every command's provider. It limits each
//! response by its method. Alloy's own transport has at most one limit for all methods, and counts
//! only bytes.

use std::{
    error::Error as _,
    task::{Context, Poll},
    time::Duration,
};

use alloy::{
    rpc::{
        client::RpcClient,
        json_rpc::{RequestPacket, ResponsePacket},
    },
    transports::{TransportError, TransportErrorKind, TransportFut, TransportResult},
};
use ande_net::http_client::{BodyError, TooLarge, is_loopback, json_body, response_limit};
use url::Url;

use crate::bounded;

/// The lowest bandwidth that timeouts allow for: 2 Mbit/s.
const MIN_BYTES_PER_MS: usize = 250;

/// Time to add to a timeout for the transfer of this many bytes.
pub(crate) const fn transfer_time(bytes: usize) -> Duration {
    Duration::from_millis((bytes / MIN_BYTES_PER_MS) as u64)
}

/// Creates a JSON-RPC client whose responses are limited by [`response_limit`].
#[must_use]
pub fn rpc_client(http: reqwest::Client, url: Url) -> RpcClient {
    let is_local = url.host_str().is_some_and(is_loopback);
    RpcClient::new(Transport { http, url }, is_local)
}

/// Returns the details if an error of an [`rpc_client`] says that the response exceeds its limit.
#[must_use]
pub fn oversized_response(error: &TransportError) -> Option<&TooLarge> {
    source(error)
}

/// Returns the error that [`Transport`] has wrapped, if it has this type.
pub(crate) fn source<E: std::error::Error + 'static>(error: &TransportError) -> Option<&E> {
    match error {
        TransportError::Transport(TransportErrorKind::Custom(error)) => error.downcast_ref(),
        _ => None,
    }
}

#[derive(Clone, Debug)]
struct Transport {
    http: reqwest::Client,
    url: Url,
}

impl Transport {
    async fn post(self, request: RequestPacket) -> TransportResult<ResponsePacket> {
        let calls = request.requests().iter();
        let limit = calls.map(|call| response_limit(call.method(), &call.params())).sum();
        let response = self.http.post(self.url).json(&request).send().await;
        let response = response.map_err(|error| TransportErrorKind::custom(error.without_url()))?;
        let status = response.status();
        let body = match json_body(response, limit).await {
            Ok(body) => body,
            // The status is enough to report the error.
            Err(_) if !status.is_success() => Vec::new(),
            Err(BodyError::TooLarge(error)) => return Err(TransportErrorKind::custom(error)),
            Err(BodyError::Connection(error)) => return Err(TransportErrorKind::custom(error)),
        };
        let excerpt = || bounded(body.utf8_chunks().next().map_or("", |text| text.valid()));
        match serde_json::from_slice::<ResponsePacket>(&body) {
            // Providers send JSON-RPC errors with any HTTP status.
            Ok(answer) if status.is_success() || answer.is_error() => Ok(answer),
            Err(err) if status.is_success() => {
                Err(TransportError::DeserError { err, text: excerpt() })
            }
            _ => Err(TransportErrorKind::http_error(status.as_u16(), excerpt())),
        }
    }
}

impl tower::Service<RequestPacket> for Transport {
    type Response = ResponsePacket;
    type Error = TransportError;
    type Future = TransportFut<'static>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<TransportResult<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: RequestPacket) -> Self::Future {
        Box::pin(self.clone().post(request))
    }
}

/// Describes the cause of an error, such as a DNS or certificate failure. Omits the URL, which may
/// contain credentials.
pub(crate) fn cause(error: &reqwest::Error) -> String {
    if error.is_timeout() {
        return "the request timed out".to_owned();
    }
    // Only the outermost error has the URL.
    let causes = std::iter::successors(error.source(), |cause| (*cause).source());
    causes.last().map_or_else(|| bounded(&error.to_string()), ToString::to_string)
}

#[cfg(test)]
mod tests {
    use axum::{Router, http::StatusCode, routing::post};

    use super::*;

    async fn ask(status: StatusCode, answer: &'static str) -> Result<String, String> {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap()).parse().unwrap();
        let router = Router::new().route("/", post(async move || (status, answer)));
        tokio::spawn(axum::serve(listener, router).into_future());
        let http = ande_net::http_client::for_rpc(&url).unwrap();
        let asked = rpc_client(http, url).request_noparams("any");
        asked.await.map_err(|error| error.to_string())
    }

    #[tokio::test]
    async fn a_failure_tells_the_error_in_its_body_or_else_its_status() {
        let refusal = r#"{"jsonrpc":"2.0","id":0,"error":{"code":-32600,"message":"too wide"}}"#;
        assert!(ask(StatusCode::BAD_REQUEST, refusal).await.unwrap_err().contains("too wide"));
        assert!(ask(StatusCode::BAD_GATEWAY, "<html>").await.unwrap_err().contains("502"));
    }
}
