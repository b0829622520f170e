//! `ande drain`: takes a node out of the load balancer, or puts it back.

use std::time::Duration;

use ande_ops::drain::{Drained, drain, undrain};
use clap::Args;
use eyre::Result;
use humantime::parse_duration;
use serde_json::json;

use crate::{
    nodes::OpsArgs,
    output::{BadNews, Output},
};

#[derive(Debug, Args)]
#[command(
    after_help = "A draining node keeps validating and serving requests. Its /lbz returns 404, so \
    load balancers send it no new clients, and each response tells the client to reconnect. The \
    node drains until `--undo` or a restart. The command exits with code 0 once no subscription \
    is open and no request has arrived for --quiet, and with 3 if clients remain at --timeout.\n\n\
    Examples:\n  \
    ande drain --config node.toml && systemctl restart ande-node\n  \
    ande drain --node http://127.0.0.1:9090 --quiet 5s --timeout 2m --json\n  \
    ande drain --config node.toml --undo"
)]
pub(crate) struct DrainArgs {
    #[command(flatten)]
    node: OpsArgs,
    /// Time without requests after which the node counts as drained; must be longer than the load
    /// balancer needs to notice
    #[arg(long, value_name = "TIME", default_value = "3s", value_parser = parse_duration)]
    quiet: Duration,
    /// Maximum time to wait for clients to leave
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = parse_duration)]
    timeout: Duration,
    /// Drain even though other validators are down, so that stopping this node stalls the chain
    #[arg(long)]
    force: bool,
    /// Put the node back into the load balancer without a restart
    #[arg(long, conflicts_with_all = ["quiet", "timeout", "force"])]
    undo: bool,
}

impl DrainArgs {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        let node = self.node.endpoint()?;
        if self.undo {
            undrain(&node).await?;
            return output.show(&json!({ "draining": false }), |_| {
                "the node accepts clients again\n".to_owned()
            });
        }
        let result = drain(&node, self.quiet, self.timeout, self.force).await?;
        output.show(&result, |result| text(result, self.quiet))?;
        if result.drained { Ok(()) } else { Err(BadNews.into()) }
    }
}

fn text(result: &Drained, quiet: Duration) -> String {
    let waited = Duration::from_millis(result.waited_ms);
    let stays = "the node stays out of the load balancer until `ande drain --undo` or a restart";
    match (result.drained, result.subscriptions) {
        (true, _) => format!("drained after {waited:?}: no requests for {quiet:?}\n"),
        (false, 0) => format!("clients are still sending requests after {waited:?}; {stays}\n"),
        (false, open) => format!("{open} subscriptions are still open after {waited:?}; {stays}\n"),
    }
}
