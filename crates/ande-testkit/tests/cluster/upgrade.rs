//! A released chain gets this program, then the forks that it lacks, and its clients notice nothing.

use std::{
    fs,
    path::PathBuf,
    process::Command,
    time::{Duration, Instant},
};

use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::json;

use crate::{
    forks::{configure, first_block_of, now, wait_fork},
    rebuild::verify_up_to,
    released::{Release, unpack},
    restarts::{PATIENT_TIMEOUT, Traffic, wait_back},
};

/// The released `ande-node`, which `cargo xtask upgrade` builds. Without it this program runs from the start.
pub(crate) fn released_node() -> Option<PathBuf> {
    std::env::var_os("RELEASED_NODE").map(PathBuf::from)
}

/// The release of that program: the one that `RELEASED_COMMIT` names, or else the latest. Without a released program it is
/// the first, whose chain still has forks to cross.
fn release() -> Release {
    if released_node().is_none() {
        return Release::V0_1;
    }
    let commit = std::env::var("RELEASED_COMMIT").unwrap_or_default();
    let named = [Release::V0_1, Release::V0_2].into_iter().find(|it| it.commit() == commit);
    named.unwrap_or(Release::V0_3)
}

/// The chain that a release stored.
pub(crate) async fn released_cluster(release: Release) -> Result<TestCluster> {
    let (stored, dir) = (tempfile::tempdir()?, tempfile::tempdir()?);
    unpack(release, stored.path())?;
    fs::rename(stored.path().join("contract"), dir.path())?;
    let plan = Plan {
        block_time: Duration::from_millis(if release == Release::V0_1 { 500 } else { 1_000 }),
        rotation: 5,
        windows_per_epoch: 16,
        load_balancer: true,
        propose_timeout: PATIENT_TIMEOUT,
        program: released_node(),
        ..Plan::default()
    };
    TestCluster::start_in(dir, plan).await
}

/// Whether a node runs the released program.
fn runs_released(cluster: &TestCluster, node: usize) -> Result<bool> {
    let Some(released) = released_node() else { return Ok(false) };
    let pid = cluster.node(node)?.pid().wrap_err("the node does not run")?;
    Ok(fs::read_link(format!("/proc/{pid}/exe"))? == released.canonicalize()?)
}

/// Node 0 runs the released program again, as the operator's guide says.
async fn go_back(cluster: &mut TestCluster, released: PathBuf) -> Result<()> {
    let node = cluster.processes().node_mut(0)?;
    node.stop().await?;
    // Later releases read the data directory as it is.
    if release() == Release::V0_1 {
        let mut resync = Command::new(&released);
        resync.arg("--config").arg(node.config_file()).arg("resync");
        let done = tokio::task::spawn_blocking(move || resync.output()).await??;
        ensure!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    }
    cluster.processes().use_program(Some(released));
    cluster.restart(0)?;
    wait_back(cluster, 0).await?;
    ensure!(runs_released(cluster, 0)?);
    cluster.say("node 0 has gone back to the released program, with its data directory");
    cluster.processes().use_program(None);
    Ok(())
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
async fn a_released_chain_is_upgraded_and_crosses_its_forks_under_load() -> Result<()> {
    let (release, is_released) = (release(), released_node().is_some());
    released_cluster(release)
        .await?
        .observed(async |cluster| {
            let Some(traffic) = Traffic::start(cluster).await? else { return Ok(()) };
            let began = Instant::now();
            cluster.processes().use_program(None);
            for node in 0..cluster.size() {
                ensure!(runs_released(cluster, node)? == is_released);
                configure(cluster, node, json!({})).await?;
                wait_back(cluster, node).await?;
                ensure!(!runs_released(cluster, node)?);
            }
            cluster.say(&format!(
                "all nodes run this program; that of {} before: {is_released}",
                release.commit()
            ));

            if let Some(released) = released_node() {
                go_back(cluster, released).await?;
            }
            let last = match release {
                Release::V0_1 => cross_forks(cluster, began.elapsed()).await?,
                Release::V0_2 | Release::V0_3 => cluster.height().await,
            };
            traffic.finish(cluster).await?;
            // Out of the batches of both programs.
            verify_up_to(cluster, last).await
        })
        .await
}
