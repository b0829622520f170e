//! `ande pause` and `ande resume`: whether nodes make blocks.

use std::fmt::Write as _;

use clap::Args;
use eyre::{Result, bail};
use futures::future::join_all;
use serde::Serialize;
use serde_json::json;

use crate::{
    deployment::ChainArgs,
    diagnosis::{Cause, Diagnosis, diagnose},
    nodes::NodeArgs,
    output::{BadNews, Output},
};

/// How late a block may be before the answer says why.
const PATIENCE_MS: u64 = 10_000;

#[derive(Debug, Args)]
#[command(
    after_help = "Tells the configured node, or those whose ops endpoints are named, and then asks all \
                  validators. A paused node makes no block and votes for none until `ande resume`, also \
                  after a restart; it follows the others, takes transactions and answers clients. The \
                  chain stands when the nodes that are left do not decide. Exit code 0 when it stands \
                  after `ande pause` and does not after `ande resume`, 3 when more nodes must be told.\n\n\
                  Examples:\n  \
                  ande pause --config node.toml\n  \
                  ande pause --node http://10.0.0.1:9090 --node http://10.0.0.2:9090\n  \
                  ande resume --config node.toml"
)]
pub(crate) struct PauseArgs {
    #[command(flatten)]
    nodes: NodeArgs,
}

/// The answer.
#[derive(Debug, Serialize)]
struct Answer {
    nodes: Vec<Told>,
    /// What became of the chain.
    verdict: Diagnosis,
}

/// A node that was told.
#[derive(Debug, Serialize)]
struct Told {
    node: String,
    /// None when it did not obey.
    paused: Option<bool>,
    error: Option<String>,
}

impl PauseArgs {
    /// Pauses nodes, or lets them make blocks again.
    pub(crate) async fn run(self, pause: bool, chain: &ChainArgs, output: Output) -> Result<()> {
        let method = if pause { "admin_pause" } else { "admin_resume" };
        let nodes = join_all(self.nodes.ops(chain)?.into_iter().map(async |node| {
            let answer = node.call(method, json!([])).await;
            let error =
                answer.as_ref().err().map(|error| crate::output::printable(&format!("{error:#}")));
            Told { node: node.url.to_string(), paused: answer.ok(), error }
        }))
        .await;
        if nodes.iter().all(|node| node.error.is_some()) {
            let errors: Vec<String> = nodes.into_iter().filter_map(|node| node.error).collect();
            bail!(errors.join("; "));
        }
        let verdict = diagnose(&self.nodes.ask_validators(chain).await?, PATIENCE_MS);
        let is_done = (verdict.cause == Cause::Paused) == pause;
        output.show(&Answer { nodes, verdict }, |answer| {
            let goes_on = pause && !is_done;
            let advice = "the chain goes on: pause more nodes, each on its machine or by --node\n";
            text(answer) + if goes_on { advice } else { "" }
        })?;
        if is_done { Ok(()) } else { Err(BadNews.into()) }
    }
}

fn text(answer: &Answer) -> String {
    let mut text = String::new();
    for Told { node, paused, error } in &answer.nodes {
        let _ = match error {
            Some(error) => writeln!(text, "{error}"),
            None if *paused == Some(true) => writeln!(text, "{node} is paused"),
            None => writeln!(text, "{node} makes blocks"),
        };
    }
    text + &answer.verdict.reason + "\n"
}
