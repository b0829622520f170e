//! Finds the nodes of a chain and queries their status.

use std::time::Duration;

use ande_client::text::{note, plain};
use ande_config::NodeConfig;
use ande_http_client::json_rpc;
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use futures::future::join_all;
use humantime::parse_duration;
use serde_json::{Value, json};
use url::Url;

use super::{
    document::{Chain, NodeStatus},
    ops::OpsEndpoint,
    registered::Registered,
};
use crate::{
    config_file::{local_url, present_with_members},
    deployment::{ChainArgs, Deployment},
    validators,
};

/// Maximum size of a status response. Other operators' nodes are untrusted.
const MAX_RESPONSE_BYTES: usize = 4 << 20;

/// Selects the nodes to query.
#[derive(Clone, Debug, Args)]
pub(crate) struct NodeArgs {
    /// JSON-RPC or ops endpoint of a node; repeat for several nodes [default: all validators known
    /// to the configured node or the contract]
    #[arg(long = "node", value_name = "URL")]
    nodes: Vec<Url>,
    /// Timeout for each node's response
    #[arg(long, value_name = "TIME", default_value = "3s", value_parser = parse_duration)]
    timeout: Duration,
}

/// A node and its status response.
#[derive(Debug)]
pub(crate) struct Asked {
    pub(crate) url: String,
    pub(crate) answer: Result<NodeStatus, String>,
    /// The unparsed status document.
    pub(crate) document: Option<Value>,
    /// The client for further requests, which keeps to the addresses that were checked.
    pub(crate) client: Option<reqwest::Client>,
}

impl Asked {
    /// Returns the node's URL without a password or an API key.
    pub(crate) fn shown_url(&self) -> String {
        ande_keys::address_shown(&self.url)
    }
}

impl NodeArgs {
    /// Whether the command line has `--node`.
    pub(crate) const fn are_named(&self) -> bool {
        !self.nodes.is_empty()
    }

    /// Queries all nodes concurrently. Keeps the responses for the configured chain, or else for
    /// the most common chain.
    ///
    /// # Errors
    /// Neither flags nor configuration identify any node.
    pub(crate) async fn ask(&self, chain: &ChainArgs) -> Result<Vec<Asked>> {
        // With `--node`, ignore any configuration that the environment names.
        let config = if self.nodes.is_empty() { chain.node()? } else { None };
        let l2_chain_id = config.as_ref().map(|config| config.chain.l2_chain_id);
        let mut all = self.ask_any(chain, config).await?;
        keep_one_chain(&mut all, l2_chain_id);
        Ok(all)
    }

    async fn ask_any(&self, chain: &ChainArgs, config: Option<NodeConfig>) -> Result<Vec<Asked>> {
        if !self.nodes.is_empty() {
            let named = ande_http_client::within(&self.nodes, self.timeout).build()?;
            return Ok(ask_all(&named, self.nodes.iter().map(Url::to_string)).await);
        }
        // The local node knows the other validators even while L1 is down.
        if let Some(config) = config {
            let direct = direct_client(self.timeout)?;
            let mut all = ask_all(&direct, [local_url(config.ops_listen)]).await;
            keep_one_chain(&mut all, Some(config.chain.l2_chain_id));
            if all.iter().all(|own| own.answer.is_ok()) {
                all.extend(Registered::beside(&all).ask(self.timeout).await?);
                return Ok(all);
            }
            // Only the node's data shows whether the contracts have taken over.
            let knows_phase = config.later_contract.is_none() || config.data_dir.exists();
            if knows_phase
                && let Ok(config) = present_with_members(config).await
                && let Some(cluster) = config.clusters.last()
            {
                let members = cluster.members.iter().map(|member| member.endpoint.to_string());
                return Ok(ask_all(&direct, members).await);
            }
            note(
                "the configured node does not respond; querying the contract's validators instead",
            );
        }
        let deployment = chain
            .open()
            .await
            .wrap_err("no --node given, and cannot read the validators from the contract")?;
        ask_registered(&deployment, self.timeout).await
    }

    /// Like [`Self::ask`], but with `--node` it adds the other validators that respond.
    ///
    /// # Errors
    /// Neither flags nor configuration identify any node.
    pub(crate) async fn ask_validators(&self, chain: &ChainArgs) -> Result<Vec<Asked>> {
        let mut all = self.ask(chain).await?;
        if !self.nodes.is_empty() {
            let others = Registered::beside(&all).ask(self.timeout).await?;
            all.extend(others.into_iter().filter(|asked| asked.answer.is_ok()));
            keep_one_chain(&mut all, None);
        }
        Ok(all)
    }

    /// Returns the ops endpoints given with `--node`, or else that of the configured node.
    ///
    /// # Errors
    /// Neither flags nor configuration identify a node.
    pub(crate) fn ops(&self, chain: &ChainArgs) -> Result<Vec<OpsEndpoint>> {
        if !self.nodes.is_empty() {
            return self.nodes.iter().cloned().map(OpsEndpoint::named).collect();
        }
        let config = chain.node()?.wrap_err("no nodes given: pass --node or --config")?;
        Ok(vec![OpsEndpoint::of(&config)?])
    }
}

/// Queries the validators that the contract lists.
///
/// # Errors
/// The contract cannot be read, or has no validators.
pub(crate) async fn ask_registered(
    deployment: &Deployment,
    timeout: Duration,
) -> Result<Vec<Asked>> {
    let validators = validators::list(deployment).await?.into_iter();
    let there = validators.filter(|it| !matches!(it.status, "tombstoned" | "exited"));
    let stakes: Vec<_> = there.map(|it| (it.endpoint, it.stake_wei)).collect();
    ensure!(!stakes.is_empty(), "the contract knows no validators");
    Registered::all(stakes).ask(timeout).await
}

/// Turns responses from another chain into errors. On a tie, the chain of the first response wins.
fn keep_one_chain(all: &mut [Asked], l2_chain_id: Option<u64>) {
    let answers = all.iter().filter_map(|asked| asked.answer.as_ref().ok());
    let chains: Vec<Chain> = answers.map(|node| node.chain.clone()).collect();
    let possible =
        chains.iter().rev().filter(|it| l2_chain_id.is_none_or(|id| id == it.l2_chain_id));
    let ours = possible.max_by_key(|chain| chains.iter().filter(|it| it.is(chain)).count());
    for asked in all {
        if asked.answer.as_ref().is_ok_and(|node| !ours.is_some_and(|ours| node.chain.is(ours))) {
            asked.answer = Err("it serves a different chain".to_owned());
        }
    }
}

/// Creates a client that ignores proxy variables, for the local node and for hosts that the node
/// reaches directly.
pub(crate) fn direct_client(timeout: Duration) -> reqwest::Result<reqwest::Client> {
    reqwest::Client::builder().timeout(timeout).no_proxy().build()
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
pub(crate) async fn ask_one(http: &reqwest::Client, url: &str) -> Result<NodeStatus, String> {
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
    let result = json_rpc::call(http.post(url), method, params, MAX_RESPONSE_BYTES).await;
    result.map_err(|error| plain(&error.to_string()))
}
