//! Queries the status of nodes.

use std::time::Duration;

use ande_client::text::plain;
use ande_net::http_client::{json_rpc, response_limit};
use eyre::Result;
use futures::future::join_all;
use serde_json::{Value, json};

use super::document::NodeStatus;

/// A node and its status response.
#[derive(Debug)]
pub struct Asked {
    /// The endpoint, which may contain an API key.
    pub url: String,
    /// The status, or a printable reason why there is none.
    pub answer: Result<NodeStatus, String>,
    /// The unparsed status document.
    pub document: Option<Value>,
    /// The client for further requests, which keeps to the addresses that were checked.
    pub(crate) client: Option<reqwest::Client>,
}

impl Asked {
    /// Returns the node's URL without a password or an API key.
    pub fn shown_url(&self) -> String {
        ande_util::secrets::address_shown(&self.url)
    }
}

/// Creates a client that ignores proxy variables, for the local node and for hosts that the node
/// reaches directly.
pub fn direct_client(timeout: Duration) -> reqwest::Result<reqwest::Client> {
    ande_net::http_client::base().timeout(timeout).no_proxy().build()
}

/// Queries the status of all `urls` concurrently.
pub(crate) async fn ask_all(
    http: &reqwest::Client,
    urls: impl IntoIterator<Item = String>,
) -> Vec<Asked> {
    join_all(urls.into_iter().map(|url| async move {
        let document = ask(http, &url).await;
        let answer = document.clone().and_then(read);
        Asked { url: plain(&url), answer, document: document.ok(), client: Some(http.clone()) }
    }))
    .await
}

/// Queries the status of one node.
pub async fn ask_one(http: &reqwest::Client, url: &str) -> Result<NodeStatus, String> {
    ask(http, url).await.and_then(read)
}

fn read(document: Value) -> Result<NodeStatus, String> {
    serde_json::from_value(document)
        .map(NodeStatus::with_peers_by_key)
        .map_err(|error| plain(&format!("unexpected response: {error}")))
}

async fn ask(http: &reqwest::Client, url: &str) -> Result<Value, String> {
    call_node(http, url, "ande_status", json!([])).await
}

/// Calls a JSON-RPC method of an untrusted node. The error is safe to print.
pub(crate) async fn call_node(
    http: &reqwest::Client,
    url: &str,
    method: &str,
    params: Value,
) -> Result<Value, String> {
    let limit = response_limit(method, &params);
    let result = json_rpc::call(http.post(url), method, params, limit).await;
    result.map_err(|error| plain(&error.to_string()))
}
