//! `ande status`: the chain and its nodes on one screen.

mod screen;

use std::{io::IsTerminal as _, time::Duration};

use ande_devnet::parse_duration;
use clap::Args;
use eyre::Result;
use serde_json::{Value, json};

use self::screen::screen;
use crate::{
    deployment::ChainArgs,
    diagnosis::diagnose,
    nodes::{Asked, NodeArgs},
    output::Output,
};

/// How late a block may be before the last line says why.
const PATIENCE_MS: u64 = 10_000;
/// Clears a terminal and goes to its top.
const CLEAR: &str = "\x1b[H\x1b[2J";

#[derive(Debug, Args)]
#[command(
    after_help = "With --json the documents of the nodes as they came; with --watch one line \
    for each look. For an exit code that says whether blocks come: `ande why-stalled`.\n\n\
    Examples:\n  \
    ande status --config node.toml --watch\n  \
    ande status --node http://10.0.0.1:8545 --node http://10.0.0.2:8545\n  \
    ande status --l1-rpc http://127.0.0.1:18545 --consensus 0x5FbD... --json"
)]
pub(crate) struct StatusArgs {
    #[command(flatten)]
    nodes: NodeArgs,
    /// Look again and again
    #[arg(long)]
    watch: bool,
    /// Time between two looks
    #[arg(long, value_name = "TIME", default_value = "1s", value_parser = parse_duration)]
    interval: Duration,
}

impl StatusArgs {
    pub(crate) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        loop {
            let nodes = self.nodes.ask(chain).await?;
            if !output.offer(&self.text(&nodes, output.json))? || !self.watch {
                return Ok(());
            }
            tokio::time::sleep(self.interval).await;
        }
    }

    fn text(&self, nodes: &[Asked], json: bool) -> String {
        let diagnosis = diagnose(nodes, PATIENCE_MS);
        if !json {
            let clear = if self.watch && std::io::stdout().is_terminal() { CLEAR } else { "" };
            return format!("{clear}{}", screen(nodes, &diagnosis));
        }
        let documents: Vec<Value> = nodes
            .iter()
            .map(|asked| match (&asked.answer, &asked.document) {
                (Ok(_), Some(document)) => json!({ "node": asked.url, "status": document }),
                (Err(error), _) => json!({ "node": asked.url, "error": error }),
                (Ok(_), None) => json!({ "node": asked.url }),
            })
            .collect();
        let answer = json!({ "verdict": diagnosis, "nodes": documents });
        if self.watch { format!("{answer}\n") } else { format!("{answer:#}\n") }
    }
}
