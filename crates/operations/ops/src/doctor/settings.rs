//! Compares the settings that all validators must share with those of the other validators.

use std::time::Duration;

use alloy::primitives::Address;
use ande_client::{deployment::Deployment, provider::client};
use ande_config::NodeConfig;
use eyre::Result;

use super::finding::Findings;
use crate::{
    diagnosis::differences,
    nodes::{Asked, NodeStatus, ask_all, ask_registered, direct_client},
};

/// Reports each setting in which the configuration of the validator `signer` differs from another
/// validator that responds.
pub(super) async fn check(
    config: &NodeConfig,
    signer: Address,
    timeout: Duration,
    findings: &mut Findings,
) {
    // Other checks report an L1 or a member that does not respond.
    let Ok(asked) = ask_validators(config, timeout).await else { return };
    let mut own = NodeStatus::default();
    own.node.name = "this node".into();
    own.node.signer = Some(signer);
    own.settings = serde_json::from_value(config.shared_settings()).unwrap_or_default();
    let others = asked.iter().filter_map(|it| it.answer.as_ref().ok()).filter(|other| {
        other.node.signer != Some(signer) && other.chain.l2_chain_id == config.chain.l2_chain_id
    });
    for difference in differences(&[&own].into_iter().chain(others).collect::<Vec<_>>()) {
        findings.warning(
            "settings-differ",
            difference,
            "all validators need the same value: use the same network file, or agree on one value",
        );
    }
}

async fn ask_validators(config: &NodeConfig, timeout: Duration) -> Result<Vec<Asked>> {
    if let Some(cluster) = config.clusters.last() {
        let members = cluster.members.iter().map(|member| member.endpoint.to_string());
        return Ok(ask_all(&direct_client(timeout)?, members).await);
    }
    for url in &config.l1.rpc_urls {
        let l1 = client(url, config.l1.chain_id)?;
        let deployment = Deployment::new(url.clone(), l1, config.l1.consensus);
        // L1 and the validators each get the timeout.
        let asked = tokio::time::timeout(timeout * 2, ask_registered(&deployment, timeout));
        if let Ok(Ok(asked)) = asked.await {
            return Ok(asked);
        }
    }
    Ok(Vec::new())
}
