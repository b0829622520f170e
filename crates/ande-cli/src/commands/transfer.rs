//! `ande transfer`: another validator proposes, before this one has to stop.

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

/// Pause between two looks at the node.
const POLL: Duration = Duration::from_millis(50);

#[derive(Debug, Args)]
#[command(
    after_help = "For the node that leads. It proposes nothing at the next height, the others know \
                        and do not wait for it, and the new leader goes on: in mode raft for good, in the \
                        other modes until the turn is over. A node that gets SIGTERM in its turn ends it \
                        in the same way. Exit code 0 when another one leads, 3 when that takes too long.\n\n\
                        Examples:\n  \
                        ande transfer --config node.toml\n  \
                        ande transfer --config node.toml --to node-2\n  \
                        ande transfer --node http://127.0.0.1:9090 --json"
)]
pub(crate) struct TransferArgs {
    #[command(flatten)]
    node: OpsArgs,
    /// Address or name of the validator that shall lead, in the modes without a contract; the next in the
    /// schedule when left out
    #[arg(long, value_name = "VALIDATOR")]
    to: Option<String>,
    /// Longest wait: an idle chain hands over with its next block
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_duration)]
    timeout: Duration,
}

/// The answer.
#[derive(Debug, Serialize)]
struct Transferred {
    /// Who leads now, if it is another one.
    leader: Option<String>,
    waited_ms: u64,
}

/// The part of a status that says who leads.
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
            // The proposer of a later round has only its turn. It leads when its block is certified.
            if !is_leader && consensus.round == 0 {
                break leader;
            }
            if start.elapsed() >= self.timeout {
                break None;
            }
            tokio::time::sleep(POLL).await;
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
    answer?.json().await.wrap_err("the node shows no status")
}
