//! Sends admin requests to a node's ops endpoint.

use std::{path::PathBuf, time::Duration};

use ande_client::{
    provider::local_url,
    rpc::{Rpc, RpcError},
    text::plain,
};
use ande_config::NodeConfig;
use eyre::{Context as _, Result, bail};
use reqwest::Client;
use serde::de::DeserializeOwned;
use serde_json::Value;
use url::Url;

use super::ask::direct_client;

/// Timeout for one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// JSON-RPC error code for an unknown method.
const METHOD_NOT_FOUND: i64 = -32601;

/// The variable that names the file with the admin token. It overrides `ops.admin_token_file`.
const TOKEN_VARIABLE: &str = "ANDE_ADMIN_TOKEN_FILE";

/// The ops endpoint of a node.
#[derive(Debug)]
pub struct OpsEndpoint {
    /// The URL of the ops listener.
    pub url: Url,
    pub(crate) http: Client,
    /// The admin token file of the node's configuration.
    token_file: Option<PathBuf>,
}

impl OpsEndpoint {
    /// Creates the endpoint of a node given by URL.
    pub fn named(url: Url) -> Result<Self> {
        let http = ande_net::http_client::within([&url], REQUEST_TIMEOUT).build()?;
        Ok(Self { url, http, token_file: None })
    }

    /// Creates the endpoint of the local node, ignoring proxy variables.
    fn configured(url: Url) -> Result<Self> {
        Ok(Self { url, http: direct_client(REQUEST_TIMEOUT)?, token_file: None })
    }

    /// Creates the endpoint of the node that has this configuration, with its admin token.
    pub fn from_config(config: &NodeConfig) -> Result<Self> {
        let endpoint = Self::configured(local_url(config.ops_listen).parse()?)?;
        // The node generates this file when it starts. An unreadable file must still be reported.
        let own = Some(config.own_admin_token_file());
        let own = own.filter(|file| !matches!(file.try_exists(), Ok(false)));
        Ok(Self { token_file: config.admin_token_file.clone().or(own), ..endpoint })
    }

    /// Returns a JSON-RPC client that sends the admin token, if there is one.
    fn rpc(&self) -> Result<Rpc> {
        let rpc = Rpc::with_client(self.url.as_str(), self.http.clone());
        let named = std::env::var_os(TOKEN_VARIABLE).filter(|file| !file.is_empty());
        let Some(file) = named.map(PathBuf::from).or_else(|| self.token_file.clone()) else {
            return Ok(rpc);
        };
        let token =
            ande_signing::keys::read_admin_token(&file).wrap_err("cannot read the admin token")?;
        rpc.with_bearer_token(&token)
    }

    /// Calls an `admin_*` method.
    pub async fn call<T: DeserializeOwned>(&self, method: &str, params: Value) -> Result<T> {
        let url = &self.url;
        match self.rpc()?.call(method, params).await {
            Ok(answer) => Ok(answer),
            Err(RpcError::Server { code: METHOD_NOT_FOUND, .. }) => {
                bail!("{url} does not serve {method}; is it the ops endpoint?")
            }
            Err(RpcError::Server { message, .. }) if message.starts_with("unauthorized") => bail!(
                "{url} needs its admin token: set {TOKEN_VARIABLE} to the node's \
                 ops.admin_token_file, by default admin.token in its data directory"
            ),
            Err(RpcError::Server { message, .. }) => {
                bail!("{url} rejected the request: {}", plain(&message))
            }
            Err(error @ RpcError::Transport(_)) => {
                Err(error).wrap_err_with(|| format!("the node at {url} does not respond"))
            }
            Err(error @ RpcError::Shape(_)) => {
                Err(error).wrap_err_with(|| format!("{url} is not an ops endpoint"))
            }
        }
    }
}
