//! `ande transfer`: transfers leadership to another validator.

use std::time::{Duration, Instant};

use ande_devnet::parse_duration;
use clap::Args;
use eyre::{Result, WrapErr as _};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::{
    nodes::{OpsArgs, OpsEndpoint},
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
            Some(leader) => format!("{} leads\n", crate::output::plain(leader)),
            None => format!("the node still leads after {waited_ms} ms\n"),
        })?;
        if leader.is_some() { Ok(()) } else { Err(BadNews.into()) }
    }
}

async fn status(node: &OpsEndpoint) -> Result<Status> {
    let answer = node.http.get(node.url.join("/status")?).send().await?.error_for_status();
    answer?.json().await.wrap_err("cannot read the node's status")
}
