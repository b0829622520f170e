//! JSON-RPC over HTTP with a response size limit. Alloy's transport has none, so one faulty
//! endpoint could exhaust memory.

use std::{
    task::{Context, Poll},
    time::Duration,
};

use alloy::{
    rpc::json_rpc::{RequestPacket, ResponsePacket},
    transports::{TransportError, TransportErrorKind, TransportFut, TransportResult},
};
use url::Url;

/// Maximum response size, far above that of a full block or a trace.
const MAX_ANSWER_BYTES: usize = 128 << 20;
/// The error reason for a larger response, which [`LogSpan`](crate::LogSpan) matches.
pub(crate) const TOO_LARGE: &str = "the response is too large";
/// The lowest bandwidth that timeouts allow for: 2 Mbit/s.
const MIN_BYTES_PER_MS: usize = 250;

/// Time to add to a timeout for the transfer of this many bytes.
pub(crate) const fn transfer_time(bytes: usize) -> Duration {
    Duration::from_millis((bytes / MIN_BYTES_PER_MS) as u64)
}

#[derive(Clone, Debug)]
pub(crate) struct Transport {
    http: reqwest::Client,
    url: Url,
    limit: usize,
}

impl Transport {
    pub(crate) fn new(url: &Url, connect: Duration) -> reqwest::Result<Self> {
        let http = ande_net::http_client::builder([url], connect).build()?;
        Ok(Self { http, url: url.clone(), limit: MAX_ANSWER_BYTES })
    }

    async fn post(self, request: RequestPacket) -> TransportResult<ResponsePacket> {
        let failed = |error| TransportErrorKind::custom_str(&cause(error));
        let response = self.http.post(self.url).json(&request).send().await.map_err(failed)?;
        let status = response.status();
        let body = match ande_net::http_client::body(response, self.limit).await {
            Ok(Some(body)) => body,
            // The status is enough to report the error.
            _ if !status.is_success() => Vec::new(),
            Ok(None) => return Err(TransportErrorKind::custom_str(TOO_LARGE)),
            Err(error) => return Err(failed(error)),
        };
        match serde_json::from_slice::<ResponsePacket>(&body) {
            // Providers send JSON-RPC errors with any HTTP status.
            Ok(answer) if status.is_success() || answer.is_error() => Ok(answer),
            Err(error) if status.is_success() => Err(TransportError::deser_err(error, "")),
            _ => Err(TransportErrorKind::http_error(status.as_u16(), String::new())),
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
pub(crate) fn cause(error: reqwest::Error) -> String {
    if error.is_timeout() {
        return "the request timed out".to_owned();
    }
    let error = error.without_url();
    let mut cause: &dyn std::error::Error = &error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    cause.to_string()
}

#[cfg(test)]
mod tests {
    use alloy::rpc::client::RpcClient;
    use axum::{Router, http::StatusCode, routing::post};

    use super::*;

    async fn ask(status: StatusCode, answer: &'static str, limit: usize) -> Result<String, String> {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap()).parse().unwrap();
        let router = Router::new().route("/", post(async move || (status, answer)));
        tokio::spawn(axum::serve(listener, router).into_future());
        let transport =
            Transport { limit, ..Transport::new(&url, Duration::from_secs(60)).unwrap() };
        let asked = RpcClient::new(transport, false).request_noparams("any");
        asked.await.map_err(|error| error.to_string())
    }

    #[tokio::test]
    async fn an_answer_ends_at_the_limit() {
        let answer = r#"{"jsonrpc":"2.0","id":0,"result":"yes"}"#;
        assert_eq!(ask(StatusCode::OK, answer, answer.len()).await.unwrap(), "yes");
        assert_eq!(ask(StatusCode::OK, answer, answer.len() - 1).await.unwrap_err(), TOO_LARGE);
    }

    #[tokio::test]
    async fn a_failure_tells_the_error_in_its_body_or_else_its_status() {
        let refusal = r#"{"jsonrpc":"2.0","id":0,"error":{"code":-32600,"message":"too wide"}}"#;
        assert!(ask(StatusCode::BAD_REQUEST, refusal, 99).await.unwrap_err().contains("too wide"));
        assert!(ask(StatusCode::BAD_GATEWAY, "<html>", 99).await.unwrap_err().contains("502"));
    }
}
