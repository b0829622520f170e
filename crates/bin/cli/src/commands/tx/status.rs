//! `ande tx HASH`: shows the status of a transaction.

use std::{fmt::Write as _, time::Duration};

use alloy::primitives::B256;
use ande_client::text::plain;
use ande_net::http_client::{MAX_REPORT_BYTES, json_body};
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, bail, ensure};
use humantime::parse_duration;
use reqwest::StatusCode;
use serde_json::Value;
use url::Url;

use crate::output::Output;

#[derive(Debug, Args)]
pub(super) struct StatusArgs {
    /// Transaction hash
    #[arg(required = true)]
    hash: Option<B256>,
    /// JSON-RPC endpoint of a node
    #[arg(long, value_name = "URL", default_value = "http://127.0.0.1:8545")]
    node: Url,
    /// Request timeout
    #[arg(long, value_name = "TIME", default_value = "5s", value_parser = parse_duration)]
    timeout: Duration,
}

impl StatusArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let hash = self.hash.wrap_err("pass a transaction hash")?;
        let client = ande_net::http_client::within([&self.node], self.timeout).build()?;
        let url = self.node.join(&format!("/tx/{hash}"))?;
        let answer = client.get(url).send().await;
        let answer =
            answer.wrap_err_with(|| format!("the node at {} does not respond", self.node))?;
        let status = answer.status();
        if status == StatusCode::NOT_FOUND {
            bail!("the node at {} does not know the transaction {hash}", self.node);
        }
        ensure!(status.is_success(), "the node at {} returned HTTP {status}", self.node);
        let json = json_body(answer, MAX_REPORT_BYTES).await?;
        let found: Value = serde_json::from_slice(&json).wrap_err("the response is not JSON")?;
        output.show(&found, text)
    }
}

/// Formats one line per non-null field.
fn text(found: &Value) -> String {
    let mut text = String::new();
    for (key, value) in found.as_object().into_iter().flatten().filter(|(_, it)| !it.is_null()) {
        let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let _ = writeln!(text, "{:14} {}", plain(&key.replace('_', " ")), plain(&value));
    }
    text
}
