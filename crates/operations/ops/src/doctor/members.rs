//! Checks of the other members of a chain without L1 settlement.

use ande_config::NodeConfig;
use futures::future::join_all;

use super::{
    clock,
    files::Identities,
    finding::{Findings, whole},
    network::host,
};

/// Checks that the node is a member, that the other members respond, and that the clocks agree.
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
            "the node runs as a follower until `ande cluster add` adds it; if it is already a \
             member, configure that member's keys",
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
                format!("the member at {member} does not respond: {}", whole(&error.without_url())),
                "start the member, or correct its endpoint in [[cluster]] on all nodes; firewalls \
                 must allow traffic between nodes to that endpoint and to p2p.advertise",
            ),
        }
    }
}
