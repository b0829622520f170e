//! `ande transfer`: transfers leadership to another validator.

use std::time::{Duration, Instant};

use clap::Args;
use eyre::{Result, WrapErr as _, bail};
use humantime::parse_duration;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::{
    diagnosis::named,
    nodes::{
        Asked, Fitness, NodeStatus, OpsArgs, OpsEndpoint, Role, Validator, ask_one, ask_peers,
        patiently,
    },
    output::{BadNews, Output},
};

/// Interval at which the node's status is read.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Debug, Args)]
#[command(
    after_help = "Run this command against the current leader. The leader announces that it will \
    not propose at the next height, so the other validators do not wait for it. The new leader \
    stays in place permanently in mode raft, and until the end of the window in the other modes. \
    A leader that receives SIGTERM hands over in the same way. Exits with code 0 once another \
    validator leads, and with 3 on timeout.\n\n\
    Examples:\n  \
    ande transfer --config node.toml\n  \
    ande transfer --config node.toml --to node-2\n  \
    ande transfer --node http://127.0.0.1:9090 --json"
)]
pub(crate) struct TransferArgs {
    #[command(flatten)]
    node: OpsArgs,
    /// Address or name of the new leader, in modes without a contract [default: the next validator
    /// in the schedule]
    #[arg(long, value_name = "VALIDATOR")]
    to: Option<String>,
    /// Transfer even though the new leader is behind, paused or not ready
    #[arg(long)]
    force: bool,
    /// Timeout for the transfer; on an idle chain it happens with the next block
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_duration)]
    timeout: Duration,
}

/// Result of a leadership transfer.
#[derive(Debug, Serialize)]
struct Transferred {
    /// The new leader, or `None` on timeout.
    leader: Option<String>,
    waited_ms: u64,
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

impl TransferArgs {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        let node = self.node.endpoint()?;
        let own = async || ask_one(&node.http, node.url.as_str()).await;
        // If the status cannot be read, the request below fails with the reason.
        if !self.force
            && let Ok(before) = own().await
        {
            patiently(async || {
                let own = own().await.map_err(eyre::Report::msg)?;
                let peers = ask_peers(&own).await?;
                check_successor(&own, before.chain.latest, &peers, self.to.as_deref())
            })
            .await?;
        }
        node.call::<bool>("admin_transfer", json!([self.to])).await?;
        let start = Instant::now();
        let leader = loop {
            let Status { leader: Leader { is_leader, leader }, consensus } = status(&node).await?;
            // The proposer of a later round becomes the leader only when its block is certified.
            if !is_leader && consensus.round == 0 {
                break leader;
            }
            if start.elapsed() >= self.timeout {
                break None;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        };
        let waited_ms = u64::try_from(start.elapsed().as_millis())?;
        output.show(&Transferred { leader: leader.clone(), waited_ms }, |_| match &leader {
            Some(leader) => format!("{} leads\n", ande_client::text::plain(leader)),
            None => format!("the node still leads after {waited_ms} ms\n"),
        })?;
        if leader.is_some() { Ok(()) } else { Err(BadNews.into()) }
    }
}

async fn status(node: &OpsEndpoint) -> Result<Status> {
    let answer = node.http.get(node.url.join("/status")?).send().await?.error_for_status();
    answer?.json().await.wrap_err("cannot read the node's status")
}

/// Requires the named validator, or else any other validator, to be fit to lead. The node itself
/// rejects the request if it does not lead or knows no such validator.
fn check_successor(own: &NodeStatus, head: u64, peers: &[Asked], to: Option<&str>) -> Result<()> {
    let is_candidate = |it: &&Validator| {
        Some(it.signer) != own.node.signer
            && to.is_none_or(|to| to.parse() == Ok(it.signer) || it.name.as_deref() == Some(to))
    };
    let obstacles = own.validators().iter().filter(is_candidate).map(|it| {
        let why = Fitness::new(own, head).of_validator(peers, it, Role::Leader)?;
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
