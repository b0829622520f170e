//! Validators that are restored from a backup or started twice are not slashed.

use std::{fs, path::Path, process::Command, time::Duration};

use ande_client::wait::wait_until;
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};

const RESTORED: usize = 1;
const COPIED: usize = 2;
const LIMIT: Duration = Duration::from_secs(60);
/// Each of the four validators proposes within this many blocks.
const ALL_TURNS: u64 = 8;

/// Copies the keys, the slashing protection file and the data of a node over those in `to`.
fn copy(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir_all(to.join("data"))?;
    fs::remove_dir_all(to.join("data"))?;
    let names = ["validator.key", "validator.key.guard", "node.key", "data"];
    let status = Command::new("cp").arg("-a").args(names).arg(to).current_dir(from).status()?;
    ensure!(status.success(), "cannot copy {}", from.display());
    Ok(())
}

/// Copies a running node, as a snapshot of its disk does.
fn snapshot(cluster: &mut TestCluster, index: usize, to: &Path) -> Result<()> {
    cluster.freeze(index, true)?;
    copy(cluster.node(index)?.dir(), to)?;
    cluster.freeze(index, false)
}

async fn pass_all_turns(cluster: &TestCluster, witness: usize) -> Result<()> {
    cluster.wait_height(witness, cluster.height().await + ALL_TURNS, LIMIT).await
}

async fn wait_log(cluster: &mut TestCluster, index: usize, text: &str) -> Result<()> {
    let process = cluster.processes().node_mut(index)?.process().wrap_err("not started")?;
    wait_until(text, LIMIT, async || Ok(process.log_since_start().contains(text).then_some(())))
        .await
}

async fn check_no_evidence(cluster: &TestCluster, nodes: &[usize]) -> Result<()> {
    for &index in nodes {
        let evidence = cluster.counter(index, "ande_consensus_equivocations_total").await?;
        ensure!(evidence == 0, "node-{} has evidence of {evidence} equivocations", index + 1);
    }
    Ok(())
}

#[tokio::test]
async fn a_restored_validator_and_a_second_copy_sign_nothing_twice() -> Result<()> {
    TestCluster::start(Plan { rotation: 2, windows_per_epoch: 100, ..Plan::brisk() })
        .await?
        .observed(async |cluster| {
            let backup = cluster.dir().join("backup");
            snapshot(cluster, RESTORED, &backup)?;
            let twin = cluster.processes().add_node()?;
            let twin_dir = cluster.node(twin)?.dir().to_owned();
            snapshot(cluster, COPIED, &twin_dir)?;
            cluster.restart(twin)?;
            pass_all_turns(cluster, 0).await?;

            cluster.kill(RESTORED).await?;
            copy(&backup, cluster.node(RESTORED)?.dir())?;
            cluster.restart(RESTORED)?;
            pass_all_turns(cluster, RESTORED).await?;
            pass_all_turns(cluster, twin).await?;
            check_no_evidence(cluster, &[0, 3]).await?;
            wait_log(cluster, twin, "another process runs with this validator's keys").await?;
            wait_log(cluster, RESTORED, "the slashing protection lacked this vote").await?;

            // Blocks and batches now need both validators.
            cluster.kill(3).await?;
            let height = cluster.height().await + 2;
            cluster.wait_height(0, height, LIMIT).await?;
            cluster.wait_batched(height, LIMIT).await?;
            check_no_evidence(cluster, &[0, RESTORED, COPIED]).await
        })
        .await
}
