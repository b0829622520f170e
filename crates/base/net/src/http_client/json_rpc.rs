//! A JSON-RPC client that limits the size of each response.
//!
//! The caller supplies the POST request, and with it the endpoint, the timeout and any token.

use std::error::Error as _;

pub use alloy_json_rpc::RpcSend;
use alloy_json_rpc::{Id, Request, Response as RpcResponse, ResponsePayload};
use reqwest::{RequestBuilder, Response, StatusCode};
use serde::de::{DeserializeOwned, IgnoredAny};

use super::{BodyError, TooLarge, json_body};

/// HTTP pairs each response with its request, so all single calls have the same ID.
const ID: Id = Id::Number(1);

/// The reason why a call has no result. Texts may come from an untrusted server.
#[derive(Debug, thiserror::Error)]
pub enum CallError {
    /// The connection was refused, closed or timed out, so the call may have taken effect. The
    /// text names the cause, but not the URL, which may contain an API key.
    #[error("{0}")]
    Transport(String),
    /// The response exceeds the caller's limit.
    #[error(transparent)]
    TooLarge(TooLarge),
    /// The response has an HTTP error status and is not JSON-RPC, as from a load balancer.
    #[error("HTTP status {0}")]
    Status(StatusCode),
    /// The response is not JSON-RPC, or its result has another type.
    #[error("unexpected response: {0}")]
    Malformed(String),
    /// The server has returned a JSON-RPC error.
    #[error("{message}")]
    Server {
        /// The error code.
        code: i64,
        /// The error message.
        message: String,
    },
}

impl From<reqwest::Error> for CallError {
    fn from(error: reqwest::Error) -> Self {
        if error.is_timeout() {
            return Self::Transport("timeout".to_owned());
        }
        let error = error.without_url();
        let cause = std::iter::successors(error.source(), |cause| (*cause).source()).last();
        Self::Transport(cause.unwrap_or(&error).to_string())
    }
}

impl From<BodyError> for CallError {
    fn from(error: BodyError) -> Self {
        match error {
            BodyError::Connection(error) => error.into(),
            BodyError::TooLarge(error) => Self::TooLarge(error),
        }
    }
}

impl From<serde_json::Error> for CallError {
    fn from(error: serde_json::Error) -> Self {
        Self::Malformed(error.to_string())
    }
}

/// Calls a method, and reads the response with [`json_body`]. `limit` is the method's
/// [`response_limit`](super::response_limit), unless the caller knows a lower bound.
///
/// # Errors
/// See [`CallError`].
pub async fn call<T: DeserializeOwned>(
    post: RequestBuilder,
    method: &str,
    params: impl RpcSend,
    limit: usize,
) -> Result<T, CallError> {
    result(send(post, method, params).await?, limit).await
}

/// The first half of [`call`], for a caller that needs the status or the headers of the response.
///
/// # Errors
/// The server does not respond.
pub async fn send(
    post: RequestBuilder,
    method: &str,
    params: impl RpcSend,
) -> Result<Response, CallError> {
    Ok(post.json(&Request::new(method.to_owned(), ID, params)).send().await?)
}

/// The second half of [`call`].
///
/// # Errors
/// See [`CallError`].
pub async fn result<T: DeserializeOwned>(response: Response, limit: usize) -> Result<T, CallError> {
    let RpcResponse::<T, IgnoredAny> { id, payload } = parse(response, limit).await?;
    match payload {
        ResponsePayload::Failure(error) => {
            Err(CallError::Server { code: error.code, message: error.message.into_owned() })
        }
        ResponsePayload::Success(result) if id == ID || id.is_none() => Ok(result),
        ResponsePayload::Success(_) => {
            Err(CallError::Malformed("it has the id of another request".to_owned()))
        }
    }
}

/// Calls a method once for each element of `params`, in one batch. Returns how many calls failed.
///
/// # Errors
/// The batch fails as a whole.
pub async fn call_each(
    post: RequestBuilder,
    method: &str,
    params: impl Iterator<Item = impl RpcSend>,
    limit: usize,
) -> Result<usize, CallError> {
    let request = |(id, params)| Request::new(method.to_owned(), Id::Number(id), params);
    let requests: Vec<_> = (1..).zip(params).map(request).collect();
    let responses: Vec<RpcResponse<IgnoredAny, IgnoredAny>> =
        parse(post.json(&requests).send().await?, limit).await?;
    Ok(responses.iter().filter(|response| response.payload.is_error()).count())
}

async fn parse<T: DeserializeOwned>(response: Response, limit: usize) -> Result<T, CallError> {
    let status = response.status();
    let body = json_body(response, limit).await?;
    // Servers also send JSON-RPC errors with an HTTP error status.
    serde_json::from_slice(&body)
        .map_err(|error| if status.is_success() { error.into() } else { CallError::Status(status) })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(status: u16, body: &'static str) -> Result<Option<u8>, String> {
        let response = http::Response::builder().status(status).body(body).unwrap();
        futures::executor::block_on(result(response.into(), 512)).map_err(|error| error.to_string())
    }

    #[test]
    fn a_response_has_a_result_or_names_the_cause() {
        assert_eq!(read(200, r#"{"id":1,"result":7}"#), Ok(Some(7)));
        assert_eq!(read(200, r#"{"id":1,"result":null}"#), Ok(None));
        for (status, body, cause) in [
            (403, r#"{"id":null,"error":{"code":-1,"message":"read-only"}}"#, "read-only"),
            (503, "<html>", "HTTP status 503"),
            (200, "<html>", "unexpected response"),
            (200, r#"{"id":1}"#, "unexpected response"),
            (200, r#"{"id":1,"result":"text"}"#, "unexpected response"),
            (200, r#"{"id":2,"result":7}"#, "another request"),
            (200, r#"{"id":1,"result":7,"padding":[0,0,0,0,0,0,0,0]}"#, "large"),
        ] {
            let error = read(status, body).unwrap_err();
            assert!(error.contains(cause), "{body}: {error}");
        }
    }
}
