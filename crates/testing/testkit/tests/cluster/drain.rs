//! A node leaves the load balancer before it is stopped, and nobody notices.

use std::{process::Command, time::Duration};

use alloy::providers::{Provider as _, ProviderBuilder, WsConnect};
use ande_client::wait::wait_until;
use ande_devnet::{LOAD_SENDERS, Load, LoadPlan, cli_binary};
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::Value;

/// Limit of what a busy machine does late.
const BUSY: Duration = Duration::from_secs(120);
const WRITES: &str = r#"ande_rpc_requests_total{method="eth_sendRawTransaction"}"#;

/// Runs `ande drain` for a node; its exit code and answer.
async fn drain(cluster: &TestCluster, index: usize, more: &[&str]) -> Result<(i32, Value)> {
    let mut command = Command::new(cli_binary()?);
    command.args(["drain", "--json", "--config"]);
    command.arg(cluster.cluster().nodes()[index].config_file()).args(more);
    // The own node is not asked through a proxy.
    command.env_remove("ANDE_CONFIG").env("http_proxy", "http://127.0.0.1:1");
    command.env_remove("no_proxy").env_remove("NO_PROXY");
    let output = tokio::task::spawn_blocking(move || command.output()).await??;
    let code = output.status.code().wrap_err("ended by a signal")?;
    let answer = serde_json::from_slice(&output.stdout)?;
    cluster.say(&format!("drain: {code} {answer}"));
    Ok((code, answer))
}

/// What a node says to load balancers.
async fn lbz(cluster: &TestCluster, index: usize) -> Option<u16> {
    let url = format!("{}/lbz", cluster.cluster().nodes()[index].rpc_url());
    cluster.get(url).await.ok().map(|answer| answer.status().as_u16())
}

#[tokio::test]
async fn a_drained_node_is_left_by_its_clients() -> Result<()> {
    let plan = Plan { load_balancer: true, ..Plan::default() };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            // A subscription keeps the node from being done, and says so.
            let url = cluster.cluster().nodes()[0].ws_url();
            let socket = ProviderBuilder::new().connect_ws(WsConnect::new(url)).await?;
            let heads = socket.subscribe_blocks().await?;
            let (code, answer) = drain(cluster, 0, &["--timeout", "1s"]).await?;
            ensure!(code == 3 && answer["drained"] == false, "{code}: {answer}");
            ensure!(answer["subscriptions"] == 1, "{answer}");
            ensure!(lbz(cluster, 0).await == Some(404), "it did not leave");
            // Whoever changes his mind needs no restart.
            let (code, answer) = drain(cluster, 0, &["--undo"]).await?;
            ensure!(code == 0 && answer["draining"] == false, "{code}: {answer}");
            ensure!(lbz(cluster, 0).await == Some(200), "it is not back");
            drop(heads);
            drop(socket);

            // Clients of the load balancer are served by the others meanwhile.
            let Some(url) = cluster.cluster().lb_rpc() else {
                cluster.say("HAProxy is not installed: left out");
                return Ok(());
            };
            let load = Load::start(LoadPlan {
                wallets: cluster.cluster().wallets(LOAD_SENDERS).await?,
                endpoints: vec![url],
                per_second: 20,
                answer_limit: BUSY,
                give_up: Duration::ZERO,
            })?;
            let serving = wait_until("a node has the load", BUSY, async || {
                for index in 0..cluster.size() {
                    if cluster.counter(index, WRITES).await.is_ok_and(|writes| writes >= 20) {
                        return Ok(Some(index));
                    }
                }
                Ok(None)
            })
            .await?;
            let (code, answer) = drain(cluster, serving, &["--timeout", "100s"]).await?;
            ensure!(code == 0 && answer["drained"] == true, "{code}: {answer}");
            cluster.stop(serving).await?;
            cluster.restart(serving)?;
            wait_until("the node is back in the load balancer", BUSY, async || {
                Ok((lbz(cluster, serving).await == Some(200)).then_some(()))
            })
            .await?;
            let report = load.finish().await?.all_taken()?;
            cluster.check_invariants(&report.acknowledged).await.map(|_| ())
        })
        .await
}
