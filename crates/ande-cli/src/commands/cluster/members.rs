//! Who the members of a cluster are, and how they are asked.

use std::time::Duration;

use alloy::providers::{ProviderBuilder, RootProvider};
use ande_node::config::{ClusterMember, Mode, NodeConfig};
use eyre::{ContextCompat as _, Result, bail, ensure};
use url::Url;

use crate::{
    config_file::local_url,
    nodes::{ask_one, direct_client},
};

/// Longest wait for a node.
pub(super) const ANSWER: Duration = Duration::from_secs(10);

/// Where a member is in the list that was named by its endpoint or signer.
pub(super) fn position(members: &[ClusterMember], who: &str) -> Result<usize> {
    let url = who.parse::<Url>().ok();
    let is_meant = |it: &ClusterMember| {
        Some(&it.endpoint) == url.as_ref() || it.signer.to_string().eq_ignore_ascii_case(who)
    };
    members.iter().position(is_meant).wrap_err_with(|| {
        let known: Vec<&str> = members.iter().map(|it| it.endpoint.as_str()).collect();
        format!("{who} is no member; the members are {}", known.join(", "))
    })
}

/// The members with a vote: in mode single the others have none.
pub(super) fn voters(mode: Mode, members: &[ClusterMember]) -> &[ClusterMember] {
    if mode == Mode::Single { &members[..1] } else { members }
}

/// The node at an endpoint, which has to be one of this chain.
pub(super) async fn newcomer(config: &NodeConfig, endpoint: Url) -> Result<ClusterMember> {
    let http = direct_client(ANSWER)?;
    let status = match ask_one(&http, endpoint.as_str()).await {
        Ok(status) => status,
        Err(error) => bail!("{endpoint} does not say who it is: {error}; start the node first"),
    };
    ensure!(
        status.chain.l2_chain_id == config.chain.l2_chain_id,
        "{endpoint} is a node of chain {}, this one is of {}",
        status.chain.l2_chain_id,
        config.chain.l2_chain_id
    );
    let (signer, node_id) = status.node.signer.zip(status.node.node_id).wrap_err_with(|| {
        format!("{endpoint} has no validator key: make one with `ande keys new`, name it in keys.validator, and start the node again")
    })?;
    Ok(ClusterMember { signer, node_id, endpoint })
}

/// Where clients ask the configured node on this machine.
pub(super) fn rpc(config: &NodeConfig) -> Result<Url> {
    Ok(local_url(config.rpc.listen).parse()?)
}

pub(super) fn local_provider(config: &NodeConfig) -> Result<RootProvider> {
    provider_of(rpc(config)?)
}

/// Members reach each other without the proxy of the environment.
pub(super) fn provider_of(member: Url) -> Result<RootProvider> {
    let http = crate::nodes::direct_client(ande_http_client::RPC_ANSWER)?;
    Ok(ProviderBuilder::default().connect_reqwest(http, member))
}
