//! Looks up and queries the members of a cluster.

use std::time::Duration;

use alloy::providers::RootProvider;
use ande_client::{provider::local_url, text::note};
use ande_config::{ClusterMember, Mode, NodeConfig};
use ande_l1::{ANY_CHAIN, L1Client};
use eyre::{ContextCompat as _, Result, bail, ensure};
use url::Url;

use crate::nodes::{NodeStatus, ask_one, direct_client};

/// Timeout for a request to a node.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the index of the member with the given endpoint or signer address.
pub(super) fn position(members: &[ClusterMember], who: &str) -> Result<usize> {
    let url = who.parse::<Url>().ok();
    let is_meant = |it: &ClusterMember| {
        Some(&it.endpoint) == url.as_ref() || it.signer.to_string().eq_ignore_ascii_case(who)
    };
    members.iter().position(is_meant).wrap_err_with(|| {
        let known: Vec<&str> = members.iter().map(|it| it.endpoint.as_str()).collect();
        format!("{who} is not a member; the members are {}", known.join(", "))
    })
}

/// Returns the members that vote. In mode single only the first member does.
pub fn voters(mode: Mode, members: &[ClusterMember]) -> &[ClusterMember] {
    if mode == Mode::Single { &members[..1] } else { members }
}

/// Reads the identity of the node at `endpoint`, which must belong to this chain.
pub(super) async fn newcomer(config: &NodeConfig, endpoint: Url) -> Result<ClusterMember> {
    let http = direct_client(REQUEST_TIMEOUT)?;
    let status = match ask_one(&http, endpoint.as_str()).await {
        Ok(status) => status,
        Err(error) => {
            bail!("cannot read the identity of {endpoint}: {error}; start that node first")
        }
    };
    ensure!(
        status.chain.l2_chain_id == config.chain.l2_chain_id,
        "{endpoint} is a node of chain {}, but this node is on chain {}",
        status.chain.l2_chain_id,
        config.chain.l2_chain_id
    );
    let genesis = ande_config::genesis_hash(config)?;
    ensure!(
        status.chain.genesis_hash == genesis,
        "{endpoint} has a different genesis: restart it with this chain's genesis file and an \
         empty data directory"
    );
    let (signer, node_id) = status.node.signer.zip(status.node.node_id).wrap_err_with(|| {
        format!(
            "{endpoint} has no validator key: generate one with `ande keys new`, set \
             keys.validator, and restart that node"
        )
    })?;
    Ok(ClusterMember { signer, node_id, endpoint })
}

/// Returns the JSON-RPC URL of the local node.
pub fn rpc(config: &NodeConfig) -> Result<Url> {
    Ok(local_url(config.rpc.listen).parse()?)
}

/// Connects to the JSON-RPC listener of the local node.
pub fn local_provider(config: &NodeConfig) -> Result<RootProvider> {
    provider_of(rpc(config)?)
}

/// Returns the configuration with the block time and the heartbeat that the local node has now, after
/// the changes of parameters. Keeps the configured values if the node does not serve its status.
pub async fn with_present_pace(mut config: NodeConfig) -> Result<NodeConfig> {
    let http = direct_client(REQUEST_TIMEOUT)?;
    if let Ok(NodeStatus { chain, .. }) = ask_one(&http, rpc(&config)?.as_str()).await {
        config.chain.block_time = Duration::from_millis(chain.block_time_ms);
        config.chain.heartbeat = Duration::from_millis(chain.heartbeat_ms);
    }
    Ok(config)
}

/// Connects to a member directly, ignoring proxy variables as the members themselves do.
pub(super) fn member_client(member: &Url, chain_id: u64) -> Result<L1Client> {
    let http = direct_client(ande_net::http_client::RPC_ANSWER)?;
    Ok(L1Client::for_command(http, member, chain_id, note))
}

/// Like [`member_client`], for any chain.
pub fn provider_of(member: Url) -> Result<RootProvider> {
    Ok(member_client(&member, ANY_CHAIN)?.provider())
}
