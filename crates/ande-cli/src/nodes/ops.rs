//! What operators tell a node, on its ops endpoint.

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

/// Longest wait for one answer.
const ANSWER: Duration = Duration::from_secs(10);

/// JSON-RPC's code of an unknown method.
const NO_METHOD: i64 = -32601;

/// Which node is told.
#[derive(Debug, Args)]
#[command(mut_arg("path", |config| config.required(false)))]
pub(crate) struct OpsArgs {
    /// Ops endpoint of the node; that of the configuration when left out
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
            (None, None) => bail!("say which node is meant: --node or --config"),
        }
    }
}

impl OpsEndpoint {
    /// Of a node anywhere.
    pub(crate) fn named(url: Url) -> Result<Self> {
        Ok(Self { http: ande_http_client::within([&url], ANSWER).build()?, url })
    }

    /// Of the node on this machine.
    pub(crate) fn configured(url: Url) -> Result<Self> {
        Ok(Self { url, http: direct_client(ANSWER)? })
    }

    /// Calls a method of the operator's.
    pub(crate) async fn call<T: DeserializeOwned>(&self, method: &str, params: Value) -> Result<T> {
        let url = &self.url;
        match Rpc::with_client(url.as_str(), self.http.clone()).call(method, params).await {
            Ok(answer) => Ok(answer),
            Err(RpcError::Server { code: NO_METHOD, .. }) => {
                bail!("{url} has no {method}; is it the ops endpoint?")
            }
            Err(RpcError::Server { message, .. }) => bail!("{url} refuses: {}", plain(&message)),
            Err(error @ RpcError::Transport(_)) => {
                Err(error).wrap_err_with(|| format!("the node at {url} does not answer"))
            }
            Err(error @ RpcError::Shape(_)) => {
                Err(error).wrap_err_with(|| format!("{url} is no ops endpoint"))
            }
        }
    }
}
