//! The other nodes of a chain without a settlement chain.

use ande_node::config::NodeConfig;
use futures::future::join_all;

use super::{
    clock,
    files::Identities,
    finding::{Findings, whole},
    network::host,
};

/// Whether the node is a member, whether the others answer, and whether the clocks agree.
pub(super) async fn members(
    http: &reqwest::Client,
    config: &NodeConfig,
    keys: &Identities,
    findings: &mut Findings,
) {
    let Some(cluster) = config.clusters.last() else { return };
    let (Some(signer), Some(node)) = (keys.validator, keys.node) else { return };
    if !cluster.members.iter().any(|it| (it.signer, it.node_id) == (signer, node)) {
        findings.fault(
            "not-a-member",
            format!("no member of the last [[cluster]] has signer {signer} and node_id {node}"),
            "it follows the others until `ande cluster add` names it; if it is a member, give it its own keys",
        );
    }
    let others = cluster.members.iter().filter(|member| member.signer != signer);
    let asked = others.map(async |member| {
        let url = member.endpoint.join("/healthz").ok()?;
        let answer = http.get(url).send().await.and_then(|it| it.error_for_status());
        Some((host(&member.endpoint), answer, std::time::SystemTime::now()))
    });
    for (member, answer, came) in join_all(asked).await.into_iter().flatten() {
        match answer {
            Ok(answer) => drop(clock::compare(&answer, came, &member, findings)),
            Err(error) => findings.warning(
                "member-silent",
                format!("the member at {member} does not answer: {}", whole(&error.without_url())),
                "start it, or correct its endpoint in [[cluster]] on all nodes; firewalls must let \
                 the nodes reach each other there and at p2p.advertise",
            ),
        }
    }
}
