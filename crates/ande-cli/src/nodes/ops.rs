//! Sends admin requests to a node's ops endpoint.

use std::time::Duration;

use ande_devnet::{Rpc, RpcError};
use clap::Args;
use eyre::{Context as _, Result, bail};
use reqwest::Client;
use serde::de::DeserializeOwned;
use serde_json::Value;
use url::Url;

use super::direct_client;
use crate::{config_file::ConfigFile, output::plain};

/// Timeout for one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// JSON-RPC error code for an unknown method.
const NO_METHOD: i64 = -32601;

/// Selects the node that receives an admin request.
#[derive(Debug, Args)]
#[command(mut_arg("path", |config| config.required(false)))]
pub(crate) struct OpsArgs {
    /// Ops endpoint of the node [default: ops.listen of the configuration]
    #[arg(long, value_name = "URL", required_unless_present = "path")]
    node: Option<Url>,
    #[command(flatten)]
    file: Option<ConfigFile>,
}

/// The ops endpoint of a node.
#[derive(Debug)]
pub(crate) struct OpsEndpoint {
    pub(crate) url: Url,
    pub(crate) http: Client,
}

impl OpsArgs {
    pub(crate) fn endpoint(&self) -> Result<OpsEndpoint> {
        match (&self.node, &self.file) {
            (Some(url), _) => OpsEndpoint::named(url.clone()),
            (None, Some(file)) => OpsEndpoint::configured(file.ops_url()?),
            (None, None) => bail!("no node given: pass --node or --config"),
        }
    }
}

impl OpsEndpoint {
    /// Creates the endpoint of a node given by URL.
    pub(crate) fn named(url: Url) -> Result<Self> {
        Ok(Self { http: ande_http_client::within([&url], REQUEST_TIMEOUT).build()?, url })
    }

    /// Creates the endpoint of the local node, ignoring proxy variables.
    pub(crate) fn configured(url: Url) -> Result<Self> {
        Ok(Self { url, http: direct_client(REQUEST_TIMEOUT)? })
    }

    /// Calls an `admin_*` method.
    pub(crate) async fn call<T: DeserializeOwned>(&self, method: &str, params: Value) -> Result<T> {
        let url = &self.url;
        match Rpc::with_client(url.as_str(), self.http.clone()).call(method, params).await {
            Ok(answer) => Ok(answer),
            Err(RpcError::Server { code: NO_METHOD, .. }) => {
                bail!("{url} does not serve {method}; is it the ops endpoint?")
            }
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
