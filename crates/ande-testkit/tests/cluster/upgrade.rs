//! The chain of the first release gets this program, then Prague and Osaka, and its clients notice nothing.

use std::{
    fs,
    path::PathBuf,
    process::Command,
    time::{Duration, Instant},
};

use ande_testkit::{Plan, TestCluster};
use eyre::{Result, ensure};
use serde_json::json;

use crate::{
    forks::{configure, first_block_of, now, wait_fork},
    rebuild::verify_up_to,
    released::unpack,
    restarts::{PATIENT_TIMEOUT, Traffic, wait_back},
};

/// The released `ande-node`, which `cargo xtask upgrade` builds. Without it this program runs from the start.
pub(crate) fn released_node() -> Option<PathBuf> {
    std::env::var_os("RELEASED_NODE").map(PathBuf::from)
}

/// The chain that the first release stored.
pub(crate) async fn released_cluster() -> Result<TestCluster> {
    let (stored, dir) = (tempfile::tempdir()?, tempfile::tempdir()?);
    unpack(stored.path())?;
    fs::rename(stored.path().join("contract"), dir.path())?;
    let plan = Plan {
        block_time: Duration::from_millis(500),
        rotation: 5,
        windows_per_epoch: 16,
        load_balancer: true,
        propose_timeout: PATIENT_TIMEOUT,
        program: released_node(),
        ..Plan::default()
    };
    TestCluster::start_in(dir, plan).await
}

/// Node 0 runs the released program again, as the operator's guide says.
async fn go_back(cluster: &mut TestCluster, released: PathBuf) -> Result<()> {
    let node = cluster.processes().node_mut(0)?;
    node.stop().await?;
    let mut resync = Command::new(&released);
    resync.arg("--config").arg(node.config_file()).arg("resync");
    let done = tokio::task::spawn_blocking(move || resync.output()).await??;
    ensure!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    cluster.processes().use_program(Some(released));
    cluster.restart(0)?;
    wait_back(cluster, 0).await?;
    ensure!(cluster.status(0).await?["forks"].is_null());
    cluster.say("node 0 has gone back to the released program, with its data directory");
    cluster.processes().use_program(None);
    Ok(())
}

#[tokio::test]
async fn a_released_chain_is_upgraded_and_crosses_two_forks_under_load() -> Result<()> {
    let is_released = released_node().is_some();
    released_cluster()
        .await?
        .observed(async |cluster| {
            let Some(traffic) = Traffic::start(cluster).await? else { return Ok(()) };
            let began = Instant::now();
            cluster.processes().use_program(None);
            for node in 0..cluster.size() {
                // The released program says nothing of forks.
                ensure!(cluster.status(node).await?["forks"].is_null() == is_released);
                configure(cluster, node, json!({})).await?;
                wait_back(cluster, node).await?;
            }
            cluster.say(&format!(
                "all nodes run this program; the released one before: {is_released}"
            ));

            if let Some(released) = released_node() {
                go_back(cluster, released).await?;
            }

            let prague = now() + began.elapsed().as_secs() * 3 / 2 + 10;
            let osaka = prague + 4;
            for node in 0..cluster.size() {
                configure(cluster, node, json!({ "pragueTime": prague, "osakaTime": osaka }))
                    .await?;
                wait_back(cluster, node).await?;
            }
            wait_fork(cluster, 0..4, "osaka").await?;
            wait_back(cluster, 0).await?;
            let (first, last) =
                (first_block_of(cluster, prague).await?, first_block_of(cluster, osaka).await?);
            let lost = cluster.timeouts_between(first - 2, last + 2).await?;
            cluster.say(&format!(
                "Prague from block {first} on, Osaka from {last}: {lost} rounds lost"
            ));
            ensure!(lost == 0, "{lost} rounds were lost at the forks");
            traffic.finish(cluster).await?;
            // Out of batches of both formats.
            verify_up_to(cluster, last).await
        })
        .await
}
