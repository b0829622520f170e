//! `ande healthcheck`: a health probe for container supervisors.

use std::time::Duration;

use ande_client::rpc::{EthBlock, Rpc};
use ande_net::http_client::{MAX_SCALAR_BYTES, body};
use ande_ops::nodes::direct_client;
use ande_util::clock::now_ms;
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use humantime::parse_duration;
use serde::Serialize;
use url::Url;

use crate::output::Output;

#[derive(Debug, Args)]
#[command(
    after_help = "Exits with code 0 if the node is healthy. Otherwise it prints the reason on \
    standard error and exits with 1.\n\n\
    Example:\n  \
    ande healthcheck --url http://127.0.0.1:8545 --max-age 60s"
)]
pub(crate) struct HealthcheckArgs {
    /// JSON-RPC endpoint of the node
    #[arg(long, value_name = "URL", default_value = "http://127.0.0.1:8545")]
    url: Url,
    /// Maximum age of the latest certified block
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = parse_duration)]
    max_age: Duration,
    /// Timeout for each request
    #[arg(long, value_name = "TIME", default_value = "2s", value_parser = parse_duration)]
    timeout: Duration,
}

/// Result for a healthy node.
#[derive(Debug, Serialize)]
struct Healthy {
    height: u64,
    age_seconds: u64,
}

impl HealthcheckArgs {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        // The node is local, so ignore proxy variables.
        let http = direct_client(self.timeout)?;
        // Check readiness first, so that a draining node gets no JSON-RPC request.
        let ready = self.url.join("/readyz")?;
        let answer = http.get(ready).send().await.wrap_err("the node does not respond")?;
        let status = answer.status();
        let why = body(answer, MAX_SCALAR_BYTES).await.unwrap_or_default();
        ensure!(status.is_success(), "the node is not ready: {}", String::from_utf8_lossy(&why));
        let latest = Rpc::with_client(self.url.as_str(), http).block("latest").await;
        let latest = latest.wrap_err("the node does not respond")?;
        let latest = latest.wrap_err("the node has no block")?;
        let now = Duration::from_millis(now_ms());
        let healthy = check_latest_block(&latest, now, self.max_age)?;
        output.show(&healthy, |it| format!("height {}, {} s old\n", it.height, it.age_seconds))
    }
}

/// Checks that the latest block is certified and recent. The genesis block is not certified.
fn check_latest_block(latest: &EthBlock, now: Duration, max_age: Duration) -> Result<Healthy> {
    let height = latest.number.0;
    ensure!(height > 0, "no block is certified yet");
    let age = now.saturating_sub(Duration::from_secs(latest.timestamp.0));
    ensure!(age <= max_age, "the latest block, {height}, is {} s old", age.as_secs());
    Ok(Healthy { height, age_seconds: age.as_secs() })
}

#[cfg(test)]
mod tests {
    use ande_client::rpc::Hex;

    use super::*;

    #[test]
    fn blocks_must_be_certified_and_young() {
        let block = |number, timestamp| EthBlock {
            number: Hex(number),
            hash: Default::default(),
            parent_hash: Default::default(),
            timestamp: Hex(timestamp),
            transactions: Vec::new(),
        };
        let (now, limit) = (Duration::from_secs(1_000), Duration::from_secs(60));
        assert_eq!(check_latest_block(&block(7, 940), now, limit).unwrap().age_seconds, 60);
        // A clock behind the proposer's.
        assert_eq!(check_latest_block(&block(7, 1_001), now, limit).unwrap().age_seconds, 0);
        assert!(check_latest_block(&block(0, 1_000), now, limit).is_err());
        assert!(check_latest_block(&block(7, 939), now, limit).is_err());
    }
}
