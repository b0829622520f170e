//! `ande drain`: takes a node out of the load balancer, and gives it back.

use std::time::{Duration, Instant};

use ande_devnet::parse_duration;
use clap::Args;
use eyre::{Context as _, Result, ensure};
use serde::Serialize;
use serde_json::json;

use crate::{
    nodes::{OpsArgs, OpsEndpoint},
    output::{BadNews, Output},
};

/// Pause between two looks at the node.
const POLL: Duration = Duration::from_millis(200);
/// Labels of the methods that no client calls, but `ande status --watch` on every node.
const OPERATORS: [&str; 2] = ["method=\"ande_status\"", "method=\"admin_"];

#[derive(Debug, Args)]
#[command(
    after_help = "The node goes on as a validator and answers who still asks; /lbz says 404, so \
                  that load balancers send nothing new, and every answer asks its client to \
                  connect anew. It stays so until `--undo` or the next start. Done when nobody has \
                  called for a while and no subscription is open. Exit code 0 when done, 3 when \
                  clients are still there at the end of the time.\n\n\
                  Examples:\n  \
                  ande drain --config node.toml && systemctl restart ande-node\n  \
                  ande drain --node http://127.0.0.1:9090 --quiet 5s --timeout 2m --json\n  \
                  ande drain --config node.toml --undo"
)]
pub(crate) struct DrainArgs {
    #[command(flatten)]
    node: OpsArgs,
    /// Time without any call after which nobody is left; longer than a load balancer needs to notice
    #[arg(long, value_name = "TIME", default_value = "3s", value_parser = parse_duration)]
    quiet: Duration,
    /// Longest wait
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = parse_duration)]
    timeout: Duration,
    /// Let the node take clients again, without a restart
    #[arg(long, conflicts_with_all = ["quiet", "timeout"])]
    undo: bool,
}

/// The answer.
#[derive(Debug, Serialize)]
struct Drained {
    drained: bool,
    /// Open subscriptions of clients.
    subscriptions: u64,
    waited_ms: u64,
}

/// What clients did so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Traffic {
    calls: u64,
    subscriptions: u64,
}

impl DrainArgs {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        let node = self.node.endpoint()?;
        if self.undo {
            let is_out: bool = node.call("admin_undrain", json!([])).await?;
            ensure!(!is_out, "the node stops: start it again");
            let answer = json!({ "draining": false });
            return output.show(&answer, |_| "the node takes clients again\n".to_owned());
        }
        node.call::<bool>("admin_drain", json!([])).await?;
        let start = Instant::now();
        let (mut last, mut since) = (traffic(&node).await?, start);
        let drained = loop {
            if last.subscriptions == 0 && since.elapsed() >= self.quiet {
                break true;
            }
            if start.elapsed() >= self.timeout {
                break false;
            }
            tokio::time::sleep(POLL).await;
            let now = traffic(&node).await?;
            if now.calls != last.calls {
                since = Instant::now();
            }
            last = now;
        };
        let waited_ms = u64::try_from(start.elapsed().as_millis())?;
        let answer = Drained { drained, subscriptions: last.subscriptions, waited_ms };
        output.show(&answer, |answer| text(answer, self.quiet))?;
        if drained { Ok(()) } else { Err(BadNews.into()) }
    }
}

async fn traffic(node: &OpsEndpoint) -> Result<Traffic> {
    let answer = node.http.get(node.url.join("/metrics")?).send().await?.error_for_status();
    let text = answer.wrap_err("the node shows no metrics")?.text().await?;
    Ok(Traffic::read(&text))
}

impl Traffic {
    /// Reads an export of Prometheus.
    fn read(text: &str) -> Self {
        let sum = |name: &str| -> u64 {
            let lines = text.lines().filter_map(|line| line.strip_prefix(name));
            let is_operators =
                |labels: &str| OPERATORS.iter().any(|method| labels.contains(method));
            let values = lines.filter(|rest| rest.starts_with(['{', ' ']) && !is_operators(rest));
            values.filter_map(|rest| rest.rsplit_once(' ')?.1.parse::<u64>().ok()).sum()
        };
        Self { calls: sum("ande_rpc_requests_total"), subscriptions: sum("ande_rpc_subscriptions") }
    }
}

fn text(answer: &Drained, quiet: Duration) -> String {
    let waited = Duration::from_millis(answer.waited_ms);
    let stays =
        "the node stays out of the load balancer until `ande drain --undo` or its next start";
    match (answer.drained, answer.subscriptions) {
        (true, _) => format!("drained after {waited:?}: no call for {quiet:?}\n"),
        (false, 0) => format!("clients still call after {waited:?}; {stays}\n"),
        (false, open) => format!("{open} subscriptions are still open after {waited:?}; {stays}\n"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_and_subscriptions_are_summed() {
        let text = "# TYPE ande_rpc_requests_total counter\n\
                    ande_rpc_requests_total{method=\"a\"} 3\n\
                    ande_rpc_requests_total{method=\"b\"} 4\n\
                    ande_rpc_requests_total{method=\"ande_status\"} 50\n\
                    ande_rpc_subscriptions{topic=\"logs\"} 2\n\
                    ande_rpc_subscriptions_ended_total{reason=\"x\"} 9\n";
        assert_eq!(Traffic::read(text), Traffic { calls: 7, subscriptions: 2 });
        assert_eq!(Traffic::read(""), Traffic::default());
    }
}
