//! Transfers leadership to another validator.

use std::time::{Duration, Instant};

use ande_net::http_client::{MAX_REPORT_BYTES, json_body};
use eyre::{Result, WrapErr as _, bail};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::{
    diagnosis::named,
    fitness::{Fitness, Role, check_with_peers},
    nodes::{Asked, NodeStatus, OpsEndpoint, Validator},
};

/// Interval at which the node's status is read.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Result of a leadership transfer.
#[derive(Debug, Serialize)]
pub struct Transferred {
    /// The new leader, or `None` on timeout.
    pub leader: Option<String>,
    /// Time since the request.
    pub waited_ms: u64,
}

/// The fields of `/status` that identify the leader.
#[derive(Debug, Deserialize)]
struct Status {
    leader: Leader,
    consensus: Consensus,
}

#[derive(Debug, Deserialize)]
struct Consensus {
    round: u32,
}

#[derive(Debug, Deserialize)]
struct Leader {
    is_leader: bool,
    leader: Option<String>,
}

/// Asks the leader to hand over to the validator `to`, or to the next one, and waits up to
/// `timeout`. Without `force`, fails if the successor is not fit to lead.
pub async fn transfer(
    node: &OpsEndpoint,
    to: Option<&str>,
    timeout: Duration,
    force: bool,
) -> Result<Transferred> {
    if !force {
        check_with_peers(node, |own, head, peers| check_successor(own, head, peers, to)).await?;
    }
    node.call::<bool>("admin_transfer", json!([to])).await?;
    let start = Instant::now();
    let leader = loop {
        let Status { leader: Leader { is_leader, leader }, consensus } = status(node).await?;
        // The proposer of a later round becomes the leader only when its block is certified.
        if !is_leader && consensus.round == 0 {
            break leader;
        }
        if start.elapsed() >= timeout {
            break None;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    };
    let waited_ms = u64::try_from(start.elapsed().as_millis())?;
    Ok(Transferred { leader, waited_ms })
}

async fn status(node: &OpsEndpoint) -> Result<Status> {
    let response = node.http.get(node.url.join("/status")?).send().await?.error_for_status();
    let json = json_body(response?, MAX_REPORT_BYTES).await?;
    serde_json::from_slice(&json).wrap_err("cannot read the node's status")
}

/// Requires the named validator, or else any other validator, to be fit to lead. The node itself
/// rejects the request if it does not lead or knows no such validator.
fn check_successor(own: &NodeStatus, head: u64, peers: &[Asked], to: Option<&str>) -> Result<()> {
    let is_candidate = |it: &&Validator| {
        Some(it.signer) != own.node.signer
            && to.is_none_or(|to| to.parse() == Ok(it.signer) || it.name.as_deref() == Some(to))
    };
    let obstacles = own.validators().iter().filter(is_candidate).map(|it| {
        let why = Fitness::new(own, head).validator_obstacle(peers, it, Role::Leader)?;
        Some(format!("{} {why}", named(it)))
    });
    match obstacles.collect::<Option<Vec<_>>>() {
        Some(all) if !all.is_empty() && own.consensus.proposer == own.node.signer => {
            bail!("leadership was not transferred: {}; --force transfers it anyway", all.join("; "))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::nodes::test_support::{asked, signer, status};

    #[test]
    fn the_new_leader_must_be_fit() {
        let own = status(1, json!({}));
        let behind = |id| asked(id, json!({ "chain": { "latest": 7 } }));
        let peers = [asked(2, json!({})), behind(3)];
        for to in [None, Some("node-2"), Some("unknown")] {
            check_successor(&own, 100, &peers, to).unwrap();
        }
        for to in ["node-3", &signer(3).to_string()] {
            let error = check_successor(&own, 100, &peers, Some(to)).unwrap_err();
            assert!(error.to_string().contains("(node-3) is behind"), "{error}");
        }
        assert!(check_successor(&own, 100, &[behind(2), behind(3)], None).is_err());
    }
}
