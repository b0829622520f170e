//! `ande status`: the chain and its nodes on one screen.

mod screen;
mod sections;

use std::{io::IsTerminal as _, time::Duration};

use ande_ops::{diagnosis::Diagnosis, nodes::Asked};
use clap::Args;
use eyre::Result;
use humantime::parse_duration;
use serde_json::{Value, json};

use self::{
    screen::{best_of, screen},
    sections::{bridge_of, fees_of},
};
use crate::{
    deployment::ChainArgs,
    nodes::{NodeArgs, examine},
    output::Output,
};

/// Time by which a block may be late before the chain counts as stalled.
const STALL_THRESHOLD_MS: u64 = 10_000;
/// Clears a terminal and goes to its top.
const CLEAR: &str = "\x1b[H\x1b[2J";

#[derive(Debug, Args)]
#[command(
    after_help = "Shows blocks, validators, scheduled changes, batches, fees, the bridge's records \
    and its attesters. A line that begins with LATE says why the bridge or the fees are late. With \
    --json, the output has `bridge`, `fees`, `upgrades`, and each node's status document unchanged; with \
    --json and --watch, each refresh is one line. For an exit code that tells whether the chain \
    has stalled, use `ande why-stalled`.\n\n\
    Examples:\n  \
    ande status --config node.toml --watch\n  \
    ande status --node http://10.0.0.1:8545 --node http://10.0.0.2:8545\n  \
    ande status --l1-rpc http://127.0.0.1:18545 --consensus 0x5FbD... --json"
)]
pub(crate) struct StatusArgs {
    #[command(flatten)]
    nodes: NodeArgs,
    /// Refresh continuously
    #[arg(long)]
    watch: bool,
    /// Refresh interval for --watch
    #[arg(long, value_name = "TIME", default_value = "1s", value_parser = parse_duration)]
    interval: Duration,
}

impl StatusArgs {
    pub(crate) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        loop {
            let (nodes, diagnosis) = examine(&self.nodes, chain, STALL_THRESHOLD_MS).await?;
            if !output.offer(&self.text(&nodes, &diagnosis, output.json))? || !self.watch {
                return Ok(());
            }
            tokio::time::sleep(self.interval).await;
        }
    }

    fn text(&self, nodes: &[Asked], diagnosis: &Diagnosis, json: bool) -> String {
        if !json {
            let clear = if self.watch && std::io::stdout().is_terminal() { CLEAR } else { "" };
            return format!("{clear}{}", screen(nodes, diagnosis));
        }
        let documents: Vec<Value> = nodes
            .iter()
            .map(|asked| match (&asked.answer, &asked.document) {
                (Ok(_), Some(document)) => json!({ "node": asked.shown_url(), "status": document }),
                (Err(error), _) => json!({ "node": asked.shown_url(), "error": error }),
                (Ok(_), None) => json!({ "node": asked.shown_url() }),
            })
            .collect();
        let answer = json!({
            "verdict": diagnosis,
            "bridge": bridge_of(nodes),
            "fees": fees_of(nodes),
            "upgrades": best_of(nodes).map(|best| &best.forks.upgrades),
            "nodes": documents,
        });
        if self.watch { format!("{answer}\n") } else { format!("{answer:#}\n") }
    }
}
