//! `ande pause` and `ande resume`: stop and restart block production.

use std::fmt::Write as _;

use ande_ops::diagnosis::{Cause, Diagnosis, diagnose};
use ande_util::secrets::{address_shown, without_secrets};
use clap::Args;
use eyre::{Result, bail};
use futures::future::join_all;
use serde::Serialize;
use serde_json::json;

use crate::{
    deployment::ChainArgs,
    nodes::NodeArgs,
    output::{BadNews, Output},
};

/// Time by which a block may be late before the chain counts as stalled.
const STALL_THRESHOLD_MS: u64 = 10_000;

#[derive(Debug, Args)]
#[command(
    after_help = "Sends the request to the configured node, or to the ops endpoints given with \
    --node, then queries all validators. A paused node neither proposes nor votes until `ande \
    resume`, even after a restart. It still follows the chain, accepts transactions and serves \
    clients. The chain is paused once the unpaused nodes have no quorum. Exits with code 0 if the \
    chain as a whole has paused or resumed, and with 3 if more nodes must be paused or \
    resumed.\n\n\
    Examples:\n  \
    ande pause --config node.toml\n  \
    ande pause --node http://10.0.0.1:9090 --node http://10.0.0.2:9090\n  \
    ande resume --config node.toml"
)]
pub(crate) struct PauseArgs {
    #[command(flatten)]
    nodes: NodeArgs,
}

/// Result of pausing or resuming.
#[derive(Debug, Serialize)]
struct Answer {
    nodes: Vec<Told>,
    /// State of the chain afterwards.
    verdict: Diagnosis,
}

/// Result for one node.
#[derive(Debug, Serialize)]
struct Told {
    node: String,
    /// `None` if the request failed.
    paused: Option<bool>,
    error: Option<String>,
}

impl PauseArgs {
    /// Pauses the nodes, or resumes them if `pause` is false.
    pub(crate) async fn run(self, pause: bool, chain: &ChainArgs, output: Output) -> Result<()> {
        let method = if pause { "admin_pause" } else { "admin_resume" };
        let nodes = join_all(self.nodes.ops(chain)?.into_iter().map(async |node| {
            let answer = node.call(method, json!([])).await;
            let error = answer.as_ref().err().map(|error| format!("{error:#}"));
            let error = error.map(|text| ande_client::text::printable(&without_secrets(&text)));
            Told { node: address_shown(node.url.as_str()), paused: answer.ok(), error }
        }))
        .await;
        if nodes.iter().all(|node| node.error.is_some()) {
            let errors: Vec<String> = nodes.into_iter().filter_map(|node| node.error).collect();
            bail!(errors.join("; "));
        }
        let verdict = diagnose(&self.nodes.ask_validators(chain).await?, STALL_THRESHOLD_MS);
        let is_done = (verdict.cause == Cause::Paused) == pause;
        output.show(&Answer { nodes, verdict }, |answer| {
            let goes_on = pause && !is_done;
            let advice = "the chain still produces blocks: pause more nodes, on their machines or \
                with --node\n";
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
            None => writeln!(text, "{node} is not paused"),
        };
    }
    text + &answer.verdict.reason + "\n"
}
