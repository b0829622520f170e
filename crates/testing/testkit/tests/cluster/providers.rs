//! A validator whose providers have limits: on request size, on blob retention and on request rate.

use std::{
    fs,
    process::Output,
    time::{Duration, Instant},
};

use ande_client::wait::wait_until;
use ande_devnet::cli_binary;
use ande_l1::{
    L1Client,
    test_support::{Liar, Lie, TestBeacon},
};
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::Value;
use tokio::process::Command;

use crate::{
    endpoints::read_over,
    rebuild::{lose_data, restored, wait_final},
};

const BUSY: Duration = Duration::from_secs(120);
/// The environment variable that sets for how many seconds the archive responds with 429.
const RATE_LIMIT_SECS: &str = "RATE_LIMIT_SECS";

#[tokio::test]
async fn a_size_limit_is_reported_and_restore_outlasts_pruning_and_rate_limits() -> Result<()> {
    let env = vec![("ANDE_BATCHER__MAX_CALLDATA_BYTES".to_owned(), "0".to_owned())];
    TestCluster::start(Plan { stakes: vec![1000], env, ..Plan::default() })
        .await?
        .observed(async |cluster| {
            let proxy = Liar::start(cluster.cluster().l1_url().parse()?).await;
            proxy.tell(Lie::BodyLimit(1 << 20));
            read_over(cluster, 0, std::slice::from_ref(&proxy)).await?;
            size_limit_is_reported(cluster).await?;
            // Batches of one blob pass the proxy.
            let top = cluster.height().await.max(1);
            wait_final(cluster, top).await?;
            cluster.kill(0).await?;
            lose_data(cluster, 0)?;
            restores_through_an_archive(cluster, top).await
        })
        .await
}

async fn size_limit_is_reported(cluster: &TestCluster) -> Result<()> {
    let node = cluster.node(0)?;
    let is_it = |text: &&str| text.contains("HTTP 413") && text.contains("client_max_body_size");
    let warning = wait_until("/readyz warns", BUSY, async || {
        let Ok(ready) = cluster.get(format!("{}/readyz", node.ops_url())).await else {
            return Ok(None);
        };
        let ready: Value = ready.json().await?;
        let warnings = ready["warnings"].as_array().into_iter().flatten();
        Ok(warnings.filter_map(Value::as_str).find(is_it).map(str::to_owned))
    })
    .await?;
    cluster.say(&format!("/readyz: {warning}"));
    wait_until("the metric is set", BUSY, async || {
        Ok((cluster.counter(0, "ande_l1_endpoints_size_limited").await? == 1).then_some(()))
    })
    .await?;
    let log = fs::read_to_string(node.dir().join("node.log"))?;
    cluster.say(&format!("log: {}", log.lines().find(is_it).wrap_err("not in the log")?));
    let finding = finding(cluster, "l1-size-limit").await?;
    ensure!(finding["severity"] == "fault" && is_it(&finding.to_string().as_str()), "{finding}");
    Ok(())
}

async fn restores_through_an_archive(cluster: &mut TestCluster, top: u64) -> Result<()> {
    let urls = [cluster.cluster().l1_url().parse()?];
    let chain_id = L1Client::new(&urls, 0, BUSY)?.served_chain_id().await?;
    let anvil = L1Client::new(&urls, chain_id, BUSY)?;
    let seconds = std::env::var(RATE_LIMIT_SECS).map_or(Ok(3), |text| text.parse())?;
    let pruned = TestBeacon::pruned().await;
    let archive = TestBeacon::archive(anvil.clone(), Duration::from_secs(seconds)).await;
    let path = cluster.node(0)?.dir().join("node.toml");
    let config = fs::read_to_string(&path)?;
    let with = |urls: String| config.replace("[l1]\n", &format!("[l1]\nbeacon_urls = [{urls}]\n"));

    fs::write(&path, with(format!("\"{}\"", archive.url)))?;
    finding(cluster, "beacon-genesis").await?;

    fs::write(&path, with(format!("\"{}\", \"{}\"", pruned.url, archive.url)))?;
    let started = Instant::now();
    let found = restored(cluster, 0).await?;
    let (took, throttled) = (started.elapsed(), archive.throttled());
    cluster.say(&format!("restored in {took:.1?} after {throttled} responses with 429: {found}"));
    ensure!(found["height"].as_u64() >= Some(top) && throttled > 0, "{found}");

    let delegation = format!("0xef0100{}", "11".repeat(20));
    let poster = cluster.node(0)?.address();
    let _: Value = anvil.request("anvil_setCode", (poster, delegation)).await?;
    finding(cluster, "poster-delegated").await.map(drop)
}

/// The finding of `ande doctor` for a check.
async fn finding(cluster: &TestCluster, check: &str) -> Result<Value> {
    let mut doctor = Command::new(cli_binary()?);
    doctor.args(["doctor", "--json", "--config", "node.toml"]).env_remove("CONSENSUS_RPC_URL");
    let Output { stdout, .. } = doctor.current_dir(cluster.node(0)?.dir()).output().await?;
    let report: Value = serde_json::from_slice(&stdout)?;
    let found = report["findings"].as_array().into_iter().flatten().find(|it| it["check"] == check);
    let found = found.wrap_err_with(|| format!("no {check} in {report}"))?;
    cluster.say(&format!("doctor: {found}"));
    Ok(found.clone())
}
