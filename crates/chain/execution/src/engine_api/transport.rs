//! Calls the execution client's methods with a token, a timeout and a response size limit.

use std::time::Duration;

use ande_net::http_client::{
    MAX_REPORT_BYTES, json_rpc,
    json_rpc::{CallError, RpcSend},
    response_limit,
};
use ande_util::clock::now_ms;
use reqwest::{RequestBuilder, StatusCode, redirect::Policy};
use serde::de::DeserializeOwned;
use url::Url;

use super::{ExecutionClientError, JwtSecret, error::quoted};

/// The number of idle connections that are kept. Calls rarely overlap.
const MAX_IDLE: usize = 2;

#[derive(Debug)]
pub(super) struct Transport {
    http: reqwest::Client,
    url: Url,
    /// None if the endpoint needs no token.
    secret: Option<JwtSecret>,
}

impl Transport {
    pub(super) fn new(url: Url, secret: Option<JwtSecret>) -> Result<Self, ExecutionClientError> {
        if !matches!(url.scheme(), "http" | "https") || url.host().is_none() {
            return Err(ExecutionClientError::Setup(
                "its URL must begin with http:// or https://".into(),
            ));
        }
        // Neither a redirect nor a proxy may see the token or stand in for the client.
        let http = ande_net::http_client::base()
            .redirect(Policy::none())
            .no_proxy()
            .pool_max_idle_per_host(MAX_IDLE)
            .build()
            .map_err(|error| ExecutionClientError::Setup(error.to_string()))?;
        Ok(Self { http, url, secret })
    }

    /// Calls a method once.
    pub(super) async fn ask<T: DeserializeOwned>(
        &self,
        method: &'static str,
        params: impl RpcSend,
        limit: Duration,
    ) -> Result<T, ExecutionClientError> {
        let max_bytes = response_limit(method, &params);
        let call = async {
            let response = json_rpc::send(self.post(), method, params).await?;
            // Clients differ in the body with which they reject a token, so the status decides.
            match response.status() {
                status if status.is_success() => json_rpc::result(response, max_bytes).await,
                status => Err(CallError::Status(status)),
            }
        };
        self.within(method, limit, call).await
    }

    /// Calls a method once for each element of `params`, and returns how many calls failed.
    pub(super) async fn tell(
        &self,
        method: &'static str,
        params: impl Iterator<Item = impl RpcSend>,
        limit: Duration,
    ) -> Result<usize, ExecutionClientError> {
        let calls = json_rpc::call_each(self.post(), method, params, MAX_REPORT_BYTES);
        self.within(method, limit, calls).await
    }

    fn post(&self) -> RequestBuilder {
        let post = self.http.post(self.url.clone());
        match &self.secret {
            Some(secret) => post.bearer_auth(secret.token(now_ms() / 1000)),
            None => post,
        }
    }

    async fn within<T>(
        &self,
        method: &'static str,
        limit: Duration,
        call: impl Future<Output = Result<T, CallError>>,
    ) -> Result<T, ExecutionClientError> {
        let result = tokio::time::timeout(limit, call).await;
        let result = result.map_err(|_| ExecutionClientError::Timeout { method, limit })?;
        result.map_err(|error| match error {
            CallError::Transport(cause) => ExecutionClientError::Unreachable(quoted(&cause)),
            CallError::TooLarge(error) => {
                ExecutionClientError::TooLong { method, limit: error.limit }
            }
            CallError::Status(StatusCode::UNAUTHORIZED) => ExecutionClientError::Unauthorized,
            CallError::Status(StatusCode::FORBIDDEN) => ExecutionClientError::Forbidden,
            CallError::Status(status) => {
                ExecutionClientError::Http { method, status: status.as_u16() }
            }
            CallError::Malformed(problem) => {
                ExecutionClientError::Malformed { method, problem: quoted(&problem) }
            }
            CallError::Server { code, message } => {
                ExecutionClientError::Rpc { method, code, message: quoted(&message) }
            }
        })
    }
}
