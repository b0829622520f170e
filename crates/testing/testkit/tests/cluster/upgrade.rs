//! A chain that v0.1.0 stored restarts one node at a time and crosses the forks that it lacks, while
//! its clients notice nothing.

use std::{
    fs,
    time::{Duration, Instant},
};

use ande_testkit::{Plan, TestCluster};
use eyre::{Result, ensure};
use serde_json::json;

use crate::{
    forks::{configure, first_block_of, now, wait_fork},
    rebuild::verify_up_to,
    released::{Release, unpack},
    restarts::{PATIENT_TIMEOUT, Traffic, wait_back},
};

/// Starts the chain that v0.1.0 stored. It has no gate, and has not scheduled Prague or Osaka.
pub(crate) async fn released_cluster() -> Result<TestCluster> {
    let (stored, dir) = (tempfile::tempdir()?, tempfile::tempdir()?);
    unpack(Release::V0_1, stored.path())?;
    fs::rename(stored.path().join("contract"), dir.path())?;
    let plan = Plan {
        block_time: Duration::from_millis(500),
        rotation: 5,
        windows_per_epoch: 16,
        load_balancer: true,
        propose_timeout: PATIENT_TIMEOUT,
        ..Plan::default()
    };
    TestCluster::start_in(dir, plan).await
}

/// Schedules Prague and Osaka after a rolling restart that takes about `restarts`. Returns the first block of Osaka.
async fn cross_forks(cluster: &mut TestCluster, restarts: Duration) -> Result<u64> {
    let prague = now() + restarts.as_secs() * 3 / 2 + 10;
    let osaka = prague + 4;
    for node in 0..cluster.size() {
        configure(cluster, node, json!({ "pragueTime": prague, "osakaTime": osaka })).await?;
        wait_back(cluster, node).await?;
    }
    wait_fork(cluster, 0..4, "osaka").await?;
    wait_back(cluster, 0).await?;
    let (first, last) =
        (first_block_of(cluster, prague).await?, first_block_of(cluster, osaka).await?);
    let lost = cluster.timeouts_between(first - 2, last + 2).await?;
    cluster.say(&format!("Prague from block {first} on, Osaka from {last}: {lost} rounds lost"));
    ensure!(lost == 0, "{lost} rounds were lost at the forks");
    Ok(last)
}

#[tokio::test]
async fn a_released_chain_restarts_and_crosses_its_forks_under_load() -> Result<()> {
    released_cluster()
        .await?
        .observed(async |cluster| {
            let Some(traffic) = Traffic::start(cluster).await? else { return Ok(()) };
            let began = Instant::now();
            for node in 0..cluster.size() {
                configure(cluster, node, json!({})).await?;
                wait_back(cluster, node).await?;
            }
            let last = cross_forks(cluster, began.elapsed()).await?;
            traffic.finish(cluster).await?;
            // This covers the stored batches and the new ones.
            verify_up_to(cluster, last).await
        })
        .await
}
