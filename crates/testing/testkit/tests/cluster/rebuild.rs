//! The chain made again from the settlement chain alone.

use std::{fs, path::Path, process::Output, time::Duration};

use ande_devnet::cli_binary;
use ande_l1::test_support::{Liar, Lie};
use ande_testkit::{Plan, TestCluster, wait_rising};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::Value;
use tokio::process::Command;

use crate::followers::follow;

const BUSY: Duration = Duration::from_secs(120);
const CONFIG: &str = "node.toml";

/// What `ande verify-l1` finds that runs with the configuration of a directory.
pub(crate) async fn verify(dir: &Path, rpc: &str) -> Result<Output> {
    let mut command = Command::new(cli_binary()?);
    command
        .args(["verify-l1", "--json", "--config", CONFIG, "--rpc", rpc])
        .env_remove("CONSENSUS_RPC_URL");
    Ok(command.current_dir(dir).output().await?)
}

/// The chain that it found, which must reach a height and be the node's.
fn agreed(done: &Output, top: u64) -> Result<Value> {
    let errors = String::from_utf8_lossy(&done.stderr);
    ensure!(done.status.success(), "verify-l1 failed: {errors}");
    let found: Value = serde_json::from_slice(&done.stdout)?;
    ensure!(found["height"].as_u64() >= Some(top) && found["node_agrees"] == true, "{found}");
    Ok(found)
}

pub(crate) async fn wait_final(cluster: &TestCluster, top: u64) -> Result<()> {
    wait_final_at(cluster, 0, top).await
}

pub(crate) async fn wait_final_at(cluster: &TestCluster, node: usize, top: u64) -> Result<()> {
    let rpc = cluster.rpc(node)?;
    let finalized = async || Ok(rpc.block("finalized").await?.map(|block| block.number.0));
    wait_rising("the final height", top, BUSY, finalized).await
}

/// Makes the chain again up to a height from the settlement chain and compares it with node-1's.
pub(crate) async fn verify_up_to(cluster: &TestCluster, top: u64) -> Result<()> {
    wait_final(cluster, top).await?;
    let node = &cluster.cluster().nodes()[0];
    let found = agreed(&verify(node.dir(), &node.rpc_url()).await?, top)?;
    cluster.say(&format!("rebuilt: {found}"));
    Ok(())
}

/// `ande restore` for a stopped node; `fault` ends it in the middle, as `kill -9` would.
async fn restore(cluster: &TestCluster, node: usize, fault: Option<&str>) -> Result<Output> {
    let mut command = Command::new(cli_binary()?);
    command.args(["restore", "--json", "--config", CONFIG]);
    command.envs(fault.map(|point| ("ANDE_FAILPOINT", format!("{point}:abort"))));
    Ok(command.current_dir(cluster.cluster().nodes()[node].dir()).output().await?)
}

pub(crate) async fn restored(cluster: &mut TestCluster, node: usize) -> Result<Value> {
    cluster.was_restored();
    let done = restore(cluster, node, None).await?;
    ensure!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    Ok(serde_json::from_slice(&done.stdout)?)
}

pub(crate) fn lose_data(cluster: &TestCluster, node: usize) -> Result<()> {
    Ok(fs::remove_dir_all(cluster.cluster().nodes()[node].dir().join("data"))?)
}

/// Has a node lose its data, make them again from the settlement chain, and go on.
pub(crate) async fn restore_one(cluster: &mut TestCluster, node: usize) -> Result<()> {
    let height = cluster.height().await;
    cluster.kill(node).await?;
    lose_data(cluster, node)?;
    let found = restored(cluster, node).await?;
    cluster.say(&format!("restored: {found}"));
    cluster.restart(node)?;
    cluster.wait_height(node, height, BUSY).await
}

#[tokio::test]
async fn the_chain_goes_on_after_all_validators_lost_their_data() -> Result<()> {
    // Between two blocks of an idle chain there is time to kill all nodes: votes for an open height would
    // bind them to a block that is lost.
    let heartbeat = Duration::from_secs(8);
    TestCluster::start(Plan { heartbeat, ..Plan::default() })
        .await?
        .observed(async |cluster| {
            let validators = 0..cluster.size();
            let load = cluster.load(50).await?;
            let height = cluster.height().await;
            cluster.wait_batched(height + 40, BUSY).await?;
            let follower = follow(cluster, None).await?;
            let report = load.finish().await?;
            let top = cluster.wait_in_sync(BUSY).await?;
            wait_final(cluster, top).await?;

            // The latest blocks are in no final batch; the follower has them.
            let last = cluster.height().await + 1;
            cluster.wait_height(follower, last, BUSY).await?;
            for node in validators.clone() {
                cluster.kill(node).await?;
                lose_data(cluster, node)?;
            }
            for point in ["store-before-commit", "store-after-commit", "state-before-sync"] {
                let died = restore(cluster, 0, Some(point)).await?;
                ensure!(!died.status.success(), "it does not pass {point}");
                ensure!(!cluster.cluster().nodes()[0].dir().join("data").exists(), "{point}");
            }
            let rpc = cluster.rpc(follower)?;
            for node in validators.clone() {
                let found = restored(cluster, node).await?;
                let number = found["height"].as_u64().wrap_err("no height")?;
                ensure!(number >= top, "{found}, final were {top}");
                let block = rpc.block(number).await?.wrap_err("no block")?;
                ensure!(found["execution_hash"] == block.hash.to_string(), "{found}");
                cluster.say(&format!("node-{} restored: {found}", node + 1));
            }
            let source = cluster.cluster().nodes()[follower].rpc_url();
            for node in validators.clone() {
                let env = [("ANDE_FOLLOW__SOURCES".to_owned(), source.clone())];
                cluster.processes().start_node_with(node, &env)?;
            }

            let signed = cluster.wallet().await?.next_transfer()?;
            for node in validators {
                cluster.wait_height(node, last, BUSY).await?;
            }
            cluster.submit(&cluster.rpc(0)?, &signed).await?;
            cluster.wait_height(follower, last + 1, BUSY).await?;
            cluster.wait_in_sync(BUSY).await?;
            cluster.check_invariants(&report.acknowledged).await.map(|_| ())
        })
        .await
}

#[tokio::test]
async fn the_settlement_chain_alone_gives_the_state_of_the_nodes() -> Result<()> {
    TestCluster::start(Plan::default())
        .await?
        .observed(async |cluster| {
            // Batches of both kinds: small ones in calldata, large ones in blobs.
            let load = cluster.load(100).await?;
            let height = cluster.height().await;
            cluster.wait_batched(height + 70, BUSY).await?;
            let report = load.finish().await?;
            cluster.wait_included(&report.acknowledged).await?;
            let top = cluster.wait_in_sync(BUSY).await?;
            cluster.wait_batched(top, BUSY).await?;
            wait_final(cluster, top).await?;

            // A configuration of no node: without keys and data.
            let node = &cluster.cluster().nodes()[0];
            let dir = node.dir().parent().wrap_err("no parent")?.join("rebuilt");
            fs::create_dir_all(&dir)?;
            let url = cluster.cluster().l1_url();
            let liar = Liar::start(url.parse()?).await;
            let text = fs::read_to_string(node.dir().join(CONFIG))?;
            let old = format!("\"{url}\"");
            ensure!(text.contains(&old), "{old} is not in the configuration");
            fs::write(dir.join(CONFIG), text.replace(&old, &format!("\"{}\"", liar.url())))?;
            let found = agreed(&verify(&dir, &node.rpc_url()).await?, top)?;
            let number = found["height"].as_u64().wrap_err("no height")?;
            for index in 0..cluster.size() {
                let block = cluster.rpc(index)?.block(number).await?.wrap_err("no block")?;
                ensure!(found["execution_hash"] == block.hash.to_string(), "node {index}: {found}");
            }
            ensure!(found["transactions"].as_u64() >= Some(report.acknowledged.len() as u64));
            cluster.say(&format!("rebuilt: {found}"));

            liar.tell(Lie::Data);
            let refused = verify(&dir, &node.rpc_url()).await?;
            let errors = String::from_utf8_lossy(&refused.stderr).into_owned();
            ensure!(!refused.status.success() && errors.contains("batch 1"), "{errors}");
            cluster.say(&format!("with another batch 1: {}", errors.trim()));
            restore_one(cluster, 1).await?;
            cluster.check_invariants(&report.acknowledged).await.map(|_| ())
        })
        .await
}
