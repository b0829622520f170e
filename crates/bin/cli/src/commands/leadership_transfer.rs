//! `ande transfer`: transfers leadership to another validator.

use std::time::Duration;

use ande_ops::leadership::{Transferred, transfer};
use clap::Args;
use eyre::Result;
use humantime::parse_duration;

use crate::{
    nodes::OpsArgs,
    output::{BadNews, Output},
};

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

impl TransferArgs {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        let node = self.node.endpoint()?;
        let result = transfer(&node, self.to.as_deref(), self.timeout, self.force).await?;
        output.show(&result, |Transferred { leader, waited_ms }| match leader {
            Some(leader) => format!("{} leads\n", ande_client::text::plain(leader)),
            None => format!("the node still leads after {waited_ms} ms\n"),
        })?;
        if result.leader.is_some() { Ok(()) } else { Err(BadNews.into()) }
    }
}
