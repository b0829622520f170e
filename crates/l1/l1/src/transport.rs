//! The JSON-RPC transport. It limits each response by its method, and recognizes rate limits.
//! Alloy's own transport has at most one limit for all methods, and counts only bytes.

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
use ande_net::http_client::{BodyError, is_loopback, json_body, response_limit};
use reqwest::header::RETRY_AFTER;
use url::Url;

use crate::{
    bounded,
    rate_limit::{RateLimit, is_rate_limit},
};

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

/// Returns the error that a transport has wrapped, if it has this type.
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
        let retry_after = retry_after(&response);
        let body = match json_body(response, limit).await {
            Ok(body) => body,
            // The status is enough to report the error.
            Err(_) if !status.is_success() => Vec::new(),
            Err(BodyError::TooLarge(error)) => return Err(TransportErrorKind::custom(error)),
            Err(BodyError::Connection(error)) => return Err(TransportErrorKind::custom(error)),
        };
        let excerpt = || bounded(body.utf8_chunks().next().map_or("", |text| text.valid()));
        let answer = serde_json::from_slice::<ResponsePacket>(&body);
        let error = answer.as_ref().ok().and_then(ResponsePacket::as_error);
        if is_rate_limit(status, error) {
            let status = || format!("HTTP status {}", status.as_u16());
            let reason = error.map_or_else(status, |error| bounded(&error.message));
            return Err(TransportErrorKind::custom(RateLimit { reason, retry_after }));
        }
        // A gateway may word its own failure as a JSON-RPC error. For logs that error can mean that
        // the range is too large.
        if let Some(error) = error.filter(|_| (502..=504).contains(&status.as_u16()))
            && request.method_names().all(|method| method != "eth_getLogs")
        {
            let text = format!("HTTP status {}: {}", status.as_u16(), bounded(&error.message));
            return Err(TransportErrorKind::custom_str(&text));
        }
        match answer {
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

/// Returns the delay that a response asks for, or zero. The header may also hold a date, in which
/// case the caller's backoff applies.
pub(crate) fn retry_after(response: &reqwest::Response) -> Duration {
    let seconds = response.headers().get(RETRY_AFTER).and_then(|it| it.to_str().ok()?.parse().ok());
    Duration::from_secs(seconds.unwrap_or(0))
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
        let error = ask(StatusCode::SERVICE_UNAVAILABLE, refusal).await.unwrap_err();
        assert_eq!(error, "HTTP status 503: too wide");
        assert!(ask(StatusCode::BAD_GATEWAY, "<html>").await.unwrap_err().contains("502"));
    }
}
