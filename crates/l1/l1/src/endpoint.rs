//! One L1 endpoint: sends requests to it, checks its chain id and classifies its errors.

use std::{
    collections::VecDeque,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering},
    },
    time::Duration,
};

use alloy::{
    primitives::{B256, Bytes, U64},
    rpc::client::RpcClient,
    transports::{RpcError, TransportErrorKind},
};
use ande_contracts::Reverted;
use ande_net::http_client::TooLarge;
use serde::{Serialize, de::DeserializeOwned};
use tracing::{info, warn};
use url::Url;

use crate::{
    ANY_CHAIN, L1Error, SizeLimit,
    rate_limit::RateLimit,
    transport::{cause, rpc_client, source},
};

/// Maximum length of an endpoint's error message that is kept.
const MAX_MESSAGE: usize = 300;
/// Prefix of the error reason for a timeout, which [`LogSpan`](crate::LogSpan) matches.
pub(crate) const NO_RESPONSE: &str = "no response within";
/// Prefix of the error reason for an oversized response, which [`LogSpan`](crate::LogSpan) matches.
pub(crate) const TOO_LARGE: &str = "the response is too large";
/// Prefix of the error reason for a rate limit.
pub(crate) const RATE_LIMITED: &str = "the endpoint limits the request rate";
/// Prefix of the error reason for a connection that broke during a request.
const DISCONNECTED: &str = "the connection broke";

/// Parameters of a request.
pub trait Params: Serialize + Clone + core::fmt::Debug + Send + Sync + Unpin {}
impl<T: Serialize + Clone + core::fmt::Debug + Send + Sync + Unpin> Params for T {}

/// The result type of a request.
pub trait Answer: DeserializeOwned + core::fmt::Debug + Send + Sync + Unpin + 'static {}
impl<T: DeserializeOwned + core::fmt::Debug + Send + Sync + Unpin + 'static> Answer for T {}

/// How an endpoint compared with the others when its head was last requested.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Standing {
    /// The endpoint has the majority's block, or has not been compared yet.
    Agrees,
    /// The endpoint timed out or returned an error.
    Silent,
    /// The endpoint's head is several blocks behind the majority's block.
    Behind,
    /// The endpoint has a different block at that height. It gets no requests that rely on a single
    /// endpoint.
    Differs,
}

impl Standing {
    const fn from_code(code: u8) -> Self {
        match code {
            0 => Self::Agrees,
            1 => Self::Silent,
            2 => Self::Behind,
            _ => Self::Differs,
        }
    }
}

/// The status of an endpoint, for display.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct EndpointStatus {
    /// Scheme, host and port.
    pub url: String,
    /// How the endpoint compared with the others.
    pub standing: Standing,
    /// Set while the endpoint rejects this node's largest transaction as too large.
    #[serde(skip)]
    pub size_limit: Option<SizeLimit>,
}

/// What an endpoint's earlier responses have shown.
#[derive(Debug, Default)]
pub(crate) struct Memory {
    pub(crate) size: SizeCheck,
    /// Hashes of recently rejected transactions with their errors, newest first.
    pub(crate) rejections: VecDeque<(B256, L1Error)>,
    /// The delay that the last rate limit asked for.
    pub(crate) retry_after: Duration,
}

#[derive(Debug)]
pub(crate) struct Endpoint {
    /// Scheme, host and port.
    shown: String,
    client: RpcClient,
    /// Timeout of one request.
    timeout: Duration,
    /// Whether its chain id was checked since it last failed.
    checked: AtomicBool,
    standing: AtomicU8,
    requests: AtomicU64,
    memory: Mutex<Memory>,
}

impl Endpoint {
    pub(crate) fn new(url: &Url, timeout: Duration) -> Result<Self, L1Error> {
        let http = ande_net::http_client::builder([url], timeout).build();
        let http = http.map_err(|error| L1Error::NoClient(cause(&error)))?;
        Ok(Self::with_http(http, url, timeout))
    }

    pub(crate) fn with_http(http: reqwest::Client, url: &Url, timeout: Duration) -> Self {
        Self {
            shown: without_secrets(url),
            client: rpc_client(http, url.clone()),
            timeout,
            checked: AtomicBool::new(false),
            standing: AtomicU8::new(Standing::Agrees as u8),
            requests: AtomicU64::new(0),
            memory: Mutex::default(),
        }
    }

    /// Scheme, host and port.
    pub(crate) fn shown(&self) -> &str {
        &self.shown
    }

    pub(crate) fn memory(&self) -> MutexGuard<'_, Memory> {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Requests sent since the start.
    pub(crate) fn requests(&self) -> u64 {
        self.requests.load(Ordering::Relaxed)
    }

    pub(crate) fn standing(&self) -> Standing {
        Standing::from_code(self.standing.load(Ordering::Relaxed))
    }

    pub(crate) fn status(&self) -> EndpointStatus {
        EndpointStatus {
            url: self.shown.clone(),
            standing: self.standing(),
            size_limit: self.size_limit(),
        }
    }

    /// Records the endpoint's standing and logs a change.
    pub(crate) fn set_standing(&self, now: Standing) {
        let before = Standing::from_code(self.standing.swap(now as u8, Ordering::Relaxed));
        let url = &self.shown;
        match now {
            _ if now == before => {}
            Standing::Differs => {
                warn!(url, "L1 endpoint disagrees with the majority and is not used");
            }
            Standing::Behind => warn!(url, "L1 endpoint is behind the majority"),
            Standing::Agrees if before != Standing::Silent => {
                info!(url, "L1 endpoint agrees with the majority again");
            }
            Standing::Agrees | Standing::Silent => {}
        }
    }

    /// Sends a request, unless the endpoint serves another chain.
    pub(crate) async fn ask<P, R>(
        &self,
        chain_id: u64,
        method: &'static str,
        params: &P,
    ) -> Result<R, L1Error>
    where
        P: Params,
        R: Answer,
    {
        self.ask_large(chain_id, method, params, Duration::ZERO).await
    }

    /// Like [`ask`](Self::ask), with the timeout extended by `upload`.
    pub(crate) async fn ask_large<P: Params, R: Answer>(
        &self,
        chain_id: u64,
        method: &'static str,
        params: &P,
        upload: Duration,
    ) -> Result<R, L1Error> {
        if chain_id != ANY_CHAIN && !self.checked.load(Ordering::Relaxed) {
            let got: U64 = self.send("eth_chainId", ()).await?;
            let got = got.to::<u64>();
            if got != chain_id {
                return Err(L1Error::WrongChainId {
                    url: self.shown.clone(),
                    expected: chain_id,
                    got,
                });
            }
            self.checked.store(true, Ordering::Relaxed);
        }
        let answer = self.send_large(method, params.clone(), upload).await;
        if answer.as_ref().is_err_and(|error| is_silent(error) && !is_throttled(error)) {
            self.checked.store(false, Ordering::Relaxed);
        }
        answer
    }

    /// Sends a request without checking the chain id.
    pub(crate) async fn send<P, R>(&self, method: &'static str, params: P) -> Result<R, L1Error>
    where
        P: Params,
        R: Answer,
    {
        self.send_large(method, params, Duration::ZERO).await
    }

    /// Like [`send`](Self::send), with the timeout extended by `upload`.
    pub(crate) async fn send_large<P: Params, R: Answer>(
        &self,
        method: &'static str,
        params: P,
        upload: Duration,
    ) -> Result<R, L1Error> {
        let timeout = self.timeout.saturating_add(upload);
        self.requests.fetch_add(1, Ordering::Relaxed);
        let unreachable = |reason: String| L1Error::Unreachable {
            tried: 1,
            url: self.shown.clone(),
            reason: bounded(&reason),
        };
        let request = self.client.request::<P, R>(method, params);
        let answer = tokio::time::timeout(timeout, request)
            .await
            .map_err(|_| unreachable(format!("{NO_RESPONSE} {timeout:?}")))?;
        answer.map_err(|error| match error {
            RpcError::ErrorResp(payload) => match payload.as_revert_data() {
                Some(data) => L1Error::Reverted(Reverted::decode(data)),
                // Some endpoints report a revert without data as an ordinary error.
                None if payload.code == 3
                    || payload.message == "execution reverted"
                    || payload.data.as_ref().is_some_and(|it| it.get().to_lowercase().contains("revert")) =>
                {
                    L1Error::Reverted(Reverted::decode(Bytes::new()))
                }
                None => {
                    L1Error::Rpc { method, code: payload.code, message: bounded(&payload.message) }
                }
            },
            RpcError::NullResp => L1Error::Rpc { method, code: 0, message: "null".to_owned() },
            RpcError::Transport(TransportErrorKind::HttpError(error)) => {
                unreachable(format!("HTTP status {}", error.status))
            }
            RpcError::DeserError { err, .. } => unreachable(format!("malformed response: {err}")),
            _ if let Some(TooLarge { limit, .. }) = source(&error) => unreachable(format!(
                "{TOO_LARGE} to read within {limit} bytes, the limit for {method}; use another endpoint"
            )),
            _ if let Some(limit) = source::<RateLimit>(&error) => {
                self.memory().retry_after = limit.retry_after;
                unreachable(limit.to_string())
            }
            _ if let Some(error) = source::<reqwest::Error>(&error) => {
                unreachable(match error.is_connect() || error.is_timeout() {
                    true => cause(error),
                    false => format!("{DISCONNECTED}: {}", cause(error)),
                })
            }
            other => unreachable(other.to_string()),
        })
    }
}

/// Whether an error means that the endpoint gave no usable response.
pub(crate) const fn is_silent(error: &L1Error) -> bool {
    matches!(error, L1Error::Unreachable { .. } | L1Error::WrongChainId { .. })
}

/// Whether an error is a rate limit, which does not depend on the request.
pub(crate) fn is_throttled(error: &L1Error) -> bool {
    matches!(error, L1Error::Unreachable { reason, .. } if reason.starts_with(RATE_LIMITED))
}

/// Whether an error comes from a gateway that has lost one request, so that a retry may succeed.
pub(crate) fn is_dropped(error: &L1Error) -> bool {
    matches!(error, L1Error::Unreachable { reason, .. }
        if reason.starts_with(DISCONNECTED) || reason.starts_with("HTTP status 5"))
}

/// Scheme, host and port: paths, queries and user names of endpoints often carry API keys.
fn without_secrets(url: &Url) -> String {
    let host = url.host_str().unwrap_or("?");
    match url.port_or_known_default() {
        Some(port) => format!("{}://{host}:{port}", url.scheme()),
        None => format!("{}://{host}", url.scheme()),
    }
}

/// Truncates an endpoint's message and removes the URLs in it, so that it can be logged.
#[must_use]
pub fn bounded(text: &str) -> String {
    let text: String = text.chars().filter(|c| !c.is_control()).take(MAX_MESSAGE).collect();
    // A URL in a foreign text may carry credentials.
    text.split_whitespace()
        .map(|word| if word.contains("://") { "<url>" } else { word })
        .collect::<Vec<_>>()
        .join(" ")
}

/// What is known about the size limit of an endpoint.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum SizeCheck {
    #[default]
    Unknown,
    Passed,
    /// The endpoint rejected a request of this many bytes.
    Rejected(usize),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_revert_without_data_is_one_with_any_code() {
        let error =
            r#"{"jsonrpc":"2.0","id":0,"error":{"code":-32000,"message":"execution reverted"}}"#;
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap()).parse().unwrap();
        tokio::spawn(
            axum::serve(listener, axum::routing::post(async move || error).into_make_service())
                .into_future(),
        );
        let endpoint = Endpoint::new(&url, Duration::from_secs(60)).unwrap();
        let answer: Result<U64, _> = endpoint.send("eth_call", ()).await;
        std::assert_matches!(answer, Err(L1Error::Reverted(_)));
    }

    #[test]
    fn secrets_of_endpoints_are_not_shown() {
        let url = Url::parse("https://user:pass@rpc.example/v2/key?token=1").unwrap();
        assert_eq!(without_secrets(&url), "https://rpc.example:443");
        assert_eq!(bounded("failed at https://rpc.example/key now"), "failed at <url> now");
    }
}
