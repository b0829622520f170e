//! Finds the nodes of a chain from URLs, a configuration or the contract, and queries them.

use std::time::Duration;

use ande_client::{deployment::Deployment, provider::local_url, validators};
use ande_config::NodeConfig;
use eyre::{Result, ensure};
use url::Url;

use super::{
    ask::{Asked, ask_all, direct_client},
    document::{Chain, NodeStatus},
    registered::Registered,
};
use crate::config::present_with_members;

/// Timeout for another validator's status.
const PEER_TIMEOUT: Duration = Duration::from_secs(2);

/// Queries the nodes at `urls`.
pub async fn ask_named(urls: &[Url], timeout: Duration) -> Result<Vec<Asked>> {
    let http = ande_net::http_client::within(urls, timeout).build()?;
    Ok(ask_all(&http, urls.iter().map(Url::to_string)).await)
}

/// Queries the configured node and the validators that it knows, or else the members of the
/// configured cluster. Returns `None` if only the contract can name the validators.
pub async fn ask_configured(config: NodeConfig, timeout: Duration) -> Result<Option<Vec<Asked>>> {
    let direct = direct_client(timeout)?;
    let mut all = ask_all(&direct, [local_url(config.ops_listen)]).await;
    keep_one_chain(&mut all, Some(config.chain.l2_chain_id));
    if all.iter().all(|own| own.answer.is_ok()) {
        all.extend(Registered::beside(&all).ask(timeout).await?);
        return Ok(Some(all));
    }
    // Only the node's data shows whether the contracts have taken over.
    let knows_phase = config.later_contract.is_none() || config.data_dir.exists();
    if knows_phase
        && let Ok(config) = present_with_members(config).await
        && let Some(cluster) = config.clusters.last()
    {
        let members = cluster.members.iter().map(|member| member.endpoint.to_string());
        return Ok(Some(ask_all(&direct, members).await));
    }
    Ok(None)
}

/// Adds the other validators that the first response names, if they respond.
pub async fn add_other_validators(all: &mut Vec<Asked>, timeout: Duration) -> Result<()> {
    let others = Registered::beside(all).ask(timeout).await?;
    all.extend(others.into_iter().filter(|asked| asked.answer.is_ok()));
    keep_one_chain(all, None);
    Ok(())
}

/// Queries the validators that the contract lists.
///
/// # Errors
/// The contract cannot be read, or has no validators.
pub async fn ask_registered(deployment: &Deployment, timeout: Duration) -> Result<Vec<Asked>> {
    let validators = validators::list(deployment).await?.into_iter();
    let there = validators.filter(|it| !matches!(it.status, "tombstoned" | "exited"));
    let stakes: Vec<_> = there.map(|it| (it.endpoint, it.stake_wei)).collect();
    ensure!(!stakes.is_empty(), "the contract knows no validators");
    Registered::all(stakes).ask(timeout).await
}

/// Turns responses from another chain into errors. On a tie, the chain of the first response wins.
pub fn keep_one_chain(all: &mut [Asked], l2_chain_id: Option<u64>) {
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

/// Queries the other validators of a node's current set.
pub(crate) async fn ask_peers(own: &NodeStatus) -> Result<Vec<Asked>> {
    let own = Asked { url: String::new(), answer: Ok(own.clone()), document: None, client: None };
    Registered::beside(&[own]).ask(PEER_TIMEOUT).await
}
