//! Takes a node out of the load balancer, or puts it back.

use std::time::{Duration, Instant};

use ande_net::http_client::{MAX_REPORT_BYTES, body};
use eyre::{Context as _, Result, ensure};
use serde::Serialize;
use serde_json::json;

use crate::{
    diagnosis::named,
    fitness::{Fitness, Role, check_with_peers},
    nodes::{Asked, NodeStatus, OpsEndpoint},
};

/// Interval at which the node's metrics are read.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Labels of methods that are not client traffic: `ande status --watch` calls them on every node.
const OPERATOR_METHODS: [&str; 2] = ["method=\"ande_status\"", "method=\"admin_"];

/// Result of draining a node.
#[derive(Debug, Serialize)]
pub struct Drained {
    /// False if clients remained at the timeout.
    pub drained: bool,
    /// Open subscriptions of clients.
    pub subscriptions: u64,
    /// Time since the node began to drain.
    pub waited_ms: u64,
}

/// Client activity, read from the node's metrics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Traffic {
    calls: u64,
    subscriptions: u64,
}

/// Drains a node, and waits up to `timeout` until no request has arrived for `quiet`. Without
/// `force`, fails if stopping the node would stall the chain.
pub async fn drain(
    node: &OpsEndpoint,
    quiet: Duration,
    timeout: Duration,
    force: bool,
) -> Result<Drained> {
    if !force {
        check_with_peers(node, check_quorum).await?;
    }
    node.call::<bool>("admin_drain", json!([])).await?;
    let start = Instant::now();
    let (mut last, mut since) = (traffic(node).await?, start);
    let drained = loop {
        if last.subscriptions == 0 && since.elapsed() >= quiet {
            break true;
        }
        if start.elapsed() >= timeout {
            break false;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        let now = traffic(node).await?;
        if now.calls != last.calls {
            since = Instant::now();
        }
        last = now;
    };
    let waited_ms = u64::try_from(start.elapsed().as_millis())?;
    Ok(Drained { drained, subscriptions: last.subscriptions, waited_ms })
}

/// Puts a draining node back into the load balancer.
pub async fn undrain(node: &OpsEndpoint) -> Result<()> {
    let is_out: bool = node.call("admin_undrain", json!([])).await?;
    ensure!(!is_out, "the node is shutting down: restart it");
    Ok(())
}

/// Rejects the drain, which precedes a restart, if only the faults of other validators make the
/// quorum depend on this node. A node that the quorum always needs, or a stalled chain, is no reason.
fn check_quorum(own: &NodeStatus, head: u64, peers: &[Asked]) -> Result<()> {
    let Some(quorum) = own.consensus.quorum else { return Ok(()) };
    let (mut total, mut mine, mut fit, mut unfit) = (0u64, 0, 0u64, Vec::new());
    for validator in own.validators() {
        total = total.saturating_add(validator.weight);
        if Some(validator.signer) == own.node.signer {
            mine = validator.weight;
            continue;
        }
        match Fitness::new(own, head).validator_obstacle(peers, validator, Role::Voter) {
            Some(why) => unfit.push(format!("{} {why}", named(validator))),
            None => fit = fit.saturating_add(validator.weight),
        }
    }
    let reaches = |weight| quorum.is_reached(weight, total);
    ensure!(
        reaches(fit) || !reaches(total - mine) || !reaches(fit.saturating_add(mine)),
        "the node was not drained, because stopping it would stall the chain: {}; --force drains \
         it anyway",
        unfit.join("; ")
    );
    Ok(())
}

async fn traffic(node: &OpsEndpoint) -> Result<Traffic> {
    let response = node.http.get(node.url.join("/metrics")?).send().await?.error_for_status();
    let text = body(response.wrap_err("cannot read the node's metrics")?, MAX_REPORT_BYTES).await?;
    Ok(Traffic::read(&String::from_utf8_lossy(&text)))
}

impl Traffic {
    /// Parses the Prometheus text format.
    fn read(text: &str) -> Self {
        let sum = |name: &str| -> u64 {
            let lines = text.lines().filter_map(|line| line.strip_prefix(name));
            let is_operators =
                |labels: &str| OPERATOR_METHODS.iter().any(|method| labels.contains(method));
            let values = lines.filter(|rest| rest.starts_with(['{', ' ']) && !is_operators(rest));
            values.filter_map(|rest| rest.rsplit_once(' ')?.1.parse::<u64>().ok()).sum()
        };
        Self { calls: sum("ande_rpc_requests_total"), subscriptions: sum("ande_rpc_subscriptions") }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::nodes::test_support::{asked, signer, status};

    #[test]
    fn a_node_is_not_drained_while_the_quorum_depends_on_it() {
        let own = status(1, json!({}));
        let behind = |id| asked(id, json!({ "chain": { "latest": 7 } }));
        check_quorum(&own, 100, &[asked(2, json!({})), asked(3, json!({}))]).unwrap();
        let error = check_quorum(&own, 100, &[asked(2, json!({})), behind(3)]).unwrap_err();
        assert!(error.to_string().contains("(node-3) is behind"), "{error}");
        // The chain has stalled already, or has only this validator.
        check_quorum(&own, 100, &[behind(2), behind(3)]).unwrap();
        let alone = status(1, json!({ "validators": [{ "signer": signer(1), "weight": 1 }] }));
        check_quorum(&alone, 100, &[]).unwrap();
    }

    #[test]
    fn calls_and_subscriptions_are_summed() {
        let text = "# TYPE ande_rpc_requests_total counter\n\
                    ande_rpc_requests_total{method=\"a\"} 3\n\
                    ande_rpc_requests_total{method=\"b\"} 4\n\
                    ande_rpc_requests_total{method=\"ande_status\"} 50\n\
                    ande_rpc_subscriptions{topic=\"logs\"} 2\n\
                    ande_rpc_subscriptions_ended_total{reason=\"x\"} 9\n";
        assert_eq!(Traffic::read(text), Traffic { calls: 7, subscriptions: 2 });
        assert_eq!(Traffic::read(""), Traffic::default());
    }
}
