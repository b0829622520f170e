//! The chain as a file, for a node that lost its data.

use std::{fs, path::Path, process::Output, time::Duration};

use ande_client::wait::wait_until;
use ande_devnet::cli_binary;
use ande_execution::state::{StateError, StateOptions, StateStore};
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::Value;
use tokio::process::Command;

use crate::rebuild::wait_final;

const SOURCE: usize = 0;
const LOST: usize = 1;
const LIMIT: Duration = Duration::from_secs(60);
const FILE: &str = "chain.snapshot";

/// `ande snapshot` with the configuration of a directory.
async fn snapshot(verb: &str, dir: &Path, file: &Path) -> Result<Output> {
    let mut command = Command::new(cli_binary()?);
    command.args(["snapshot", verb, "--json", "--config", "node.toml"]).arg(file);
    Ok(command.current_dir(dir).output().await?)
}

/// What it answered.
pub(crate) async fn done(verb: &str, dir: &Path, file: &Path) -> Result<Value> {
    let output = snapshot(verb, dir, file).await?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{verb}: {errors}");
    Ok(serde_json::from_slice(&output.stdout)?)
}

/// What it says against a file; it must leave nothing behind.
async fn refused(dir: &Path, file: &Path) -> Result<String> {
    let before = names(dir)?;
    let output = snapshot("import", dir, file).await?;
    ensure!(!output.status.success(), "{} is taken", file.display());
    ensure!(names(dir)? == before, "left behind: {:?}, before: {before:?}", names(dir)?);
    Ok(String::from_utf8_lossy(&output.stderr).into_owned())
}

fn names(dir: &Path) -> Result<Vec<std::ffi::OsString>> {
    let mut names = fs::read_dir(dir)?.map(|it| Ok(it?.file_name())).collect::<Result<Vec<_>>>()?;
    names.sort();
    Ok(names)
}

/// Has the node that lost its data take the chain from a file; it goes on from there, not from the
/// beginning.
async fn goes_on_from(cluster: &mut TestCluster, file: &Path, exported: &Value) -> Result<()> {
    let lost = cluster.cluster().nodes()[LOST].dir().to_path_buf();
    let imported = done("import", &lost, file).await?;
    cluster.say(&format!("imported: {imported}"));
    for key in ["height", "transactions", "block_hash", "execution_hash"] {
        ensure!(imported[key] == exported[key], "{key}: {imported}");
    }
    let top = exported["height"].as_u64().wrap_err("no height")?;
    let block = cluster.rpc(SOURCE)?.block(top).await?.wrap_err("no block")?;
    ensure!(imported["execution_hash"] == block.hash.to_string(), "{imported}");

    cluster.restart(LOST)?;
    let opened = format!("chain opened height={top} ");
    let process = cluster.processes().node_mut(LOST)?.process().wrap_err("not started")?;
    wait_until("it opens the chain", LIMIT, async || {
        let log = process.log_since_start();
        Ok(log.lines().any(|line| line.contains(&opened)).then_some(()))
    })
    .await
}

/// An import keeps no more states than its configuration asks for. Leaves no data behind.
async fn prunes(cluster: &TestCluster, dir: &Path, file: &Path) -> Result<()> {
    wait_final(cluster, 1).await?;
    let mut command = Command::new(cli_binary()?);
    command.args(["snapshot", "import", "--config", "node.toml"]).arg(file).current_dir(dir);
    let output = command.env("ANDE_EVM__HISTORY_BLOCKS", "1").output().await?;
    ensure!(output.status.success(), "{output:?}");
    let first = StateStore::open(&dir.join("data/state"), StateOptions::default())?.at(0).err();
    ensure!(matches!(first, Some(StateError::Pruned { .. })), "the first state: {first:?}");
    Ok(fs::remove_dir_all(dir.join("data"))?)
}

/// What an import into another directory than that of a node's data answers.
pub(crate) async fn imported_beside(dir: &Path, file: &Path) -> Result<Value> {
    let mut command = Command::new(cli_binary()?);
    command.args(["snapshot", "import", "--json", "--config", "node.toml"]).arg(file);
    let output = command.current_dir(dir).env("ANDE_DATA_DIR", "beside").output().await?;
    ensure!(output.status.success(), "{output:?}");
    Ok(serde_json::from_slice(&output.stdout)?)
}

/// Replaces the data of a node by a snapshot of another one.
pub(crate) async fn replace_data(cluster: &mut TestCluster) -> Result<()> {
    let dir = |node: usize| cluster.cluster().nodes()[node].dir().to_path_buf();
    let (source, lost) = (dir(SOURCE), dir(LOST));
    let file = cluster.dir().join(FILE);
    let exported = done("export", &source, &file).await?;
    cluster.kill(LOST).await?;
    fs::remove_dir_all(lost.join("data"))?;
    goes_on_from(cluster, &file, &exported).await
}

/// Has a node lose its data, begin again with the newest state of another one, and vote.
pub(crate) async fn begin_with_state(
    cluster: &mut TestCluster,
    node: usize,
    through_file: bool,
) -> Result<()> {
    let dir = cluster.cluster().nodes()[node].dir().to_path_buf();
    let source = cluster.cluster().nodes()[SOURCE].rpc_url();
    cluster.kill(node).await?;
    fs::remove_dir_all(dir.join("data"))?;
    let command = |words: &[&str]| -> Result<Command> {
        let mut command = Command::new(cli_binary()?);
        command
            .arg("snapshot")
            .args(words)
            .args(["--json", "--config", "node.toml"])
            .current_dir(&dir);
        Ok(command)
    };
    let run = async |words: &[&str]| -> Result<Value> {
        let output = command(words)?.output().await?;
        ensure!(output.status.success(), "{words:?}: {}", String::from_utf8_lossy(&output.stderr));
        Ok(serde_json::from_slice(&output.stdout)?)
    };
    let began = if through_file {
        let file = dir.join("state.snapshot");
        let file = file.to_str().wrap_err("no text")?;
        let export = ["export", "--state", "--from", &source, file];
        let other = dir.join("other-genesis.json");
        let mut genesis: Value =
            reqwest::get(format!("{source}/genesis.json")).await?.json().await?;
        genesis["extraData"] = "0x01".into();
        fs::write(&other, genesis.to_string())?;
        let refused = command(&export)?.env("ANDE_CHAIN__GENESIS", other).output().await?;
        ensure!(String::from_utf8_lossy(&refused.stderr).contains("another chain"), "{refused:?}");
        run(&export).await?;
        run(&["import", file]).await?
    } else {
        let fetch = ["fetch", "--from", &source];
        let ended =
            command(&fetch)?.env("ANDE_FAILPOINT", "store-after-commit:abort").output().await?;
        ensure!(!ended.status.success(), "it was not interrupted");
        let begun: Value =
            serde_json::from_slice(&fs::read(dir.join("data.fetching/offer.json"))?)?;
        wait_final(cluster, cluster.height().await).await?;
        // The source offers the same state for a while, also to a copy that begins anew.
        fs::write(dir.join("data.fetching/mark"), "")?;
        let began = run(&fetch).await?;
        ensure!(dir.join("data/mark").exists(), "what was copied was thrown away");
        ensure!(
            began["height"] == begun["offer"]["height"],
            "{began} is not what was begun: {begun}"
        );
        began
    };
    cluster.say(&format!("node-{} began with a state: {began}", node + 1));
    let top = began["height"].as_u64().wrap_err("no height")?;
    let block = cluster.rpc(SOURCE)?.block(top).await?.wrap_err("no block")?;
    ensure!(began["execution_hash"] == block.hash.to_string(), "{began}");
    cluster.restart(node)
}

#[tokio::test]
async fn a_node_that_lost_its_data_has_the_chain_again_from_a_snapshot() -> Result<()> {
    TestCluster::start(Plan::default())
        .await?
        .observed(async |cluster| {
            let load = cluster.load_without(Some(LOST), 50).await?;
            let height = cluster.height().await;
            cluster.wait_height(SOURCE, height + 30, LIMIT).await?;
            let nodes = cluster.cluster().nodes();
            let source = nodes[SOURCE].dir().to_path_buf();
            let lost = nodes[LOST].dir().to_path_buf();
            let file = cluster.dir().join(FILE);

            // Of a node that runs, and of one that ended in the middle of its work.
            let exported = done("export", &source, &file).await?;
            cluster.say(&format!("exported: {exported}"));
            let top = exported["height"].as_u64().wrap_err("no height")?;
            ensure!(top >= height + 30, "{exported}");
            ensure!(!snapshot("export", &source, &file).await?.status.success(), "replaced");
            cluster.kill(LOST).await?;
            let second = done("export", &lost, &file.with_extension("second")).await?;
            ensure!(second["height"].as_u64() >= Some(height), "{second}");

            let said = refused(&lost, &file).await?;
            ensure!(said.contains("is not empty"), "{said}");
            fs::remove_dir_all(lost.join("data"))?;
            let bytes = fs::read(&file)?;
            let changed = file.with_extension("changed");
            let mut flipped = bytes.clone();
            flipped[bytes.len() / 2] ^= 1;
            fs::write(&changed, &flipped)?;
            let said = refused(&lost, &changed).await?;
            // Where it falls decides who notices: compression, format, signatures or execution.
            let is_named = [
                "that this version can read: it cannot be read",
                "snapshot is damaged at block ",
                "of the snapshot is rejected: ",
            ];
            ensure!(is_named.iter().any(|words| said.contains(words)), "{said}");
            cluster.say(&format!("with a flipped bit: {}", said.trim()));
            fs::write(&changed, &bytes[..bytes.len() - 1])?;
            let said = refused(&lost, &changed).await?;
            ensure!(said.contains("the file ends in the middle"), "{said}");

            prunes(cluster, &lost, &file).await?;
            goes_on_from(cluster, &file, &exported).await?;
            let report = load.finish().await?;
            cluster.wait_in_sync(LIMIT).await?;
            cluster.check_invariants(&report.acknowledged).await?;

            // Votes of epochs whose sets are no longer read are not copied with their blocks.
            cluster.was_restored();
            cluster.kill(LOST).await?;
            fs::remove_file(lost.join("validator.key.guard"))?;
            begin_with_state(cluster, LOST, false).await?;
            let process = cluster.processes().node_mut(LOST)?.process().wrap_err("not started")?;
            let has_waited =
                async || Ok(process.log_since_start().contains("lacked this vote").then_some(()));
            wait_until("the node notices the loss of its file", LIMIT, has_waited).await?;
            // A validator that loses its data may be unable to vote at the open height. Two at the
            // same height would leave no quorum, so each waits until the chain has moved on.
            cluster.wait_height(LOST, cluster.height().await + 2, LIMIT).await?;
            begin_with_state(cluster, LOST + 1, true).await?;
            cluster.wait_height(LOST + 1, cluster.height().await + 1, LIMIT).await?;
            // It signs no batch from before the loss.
            cluster.wait_batched(cluster.height().await, LIMIT).await?;
            // They are needed: without them there are not two thirds of the votes.
            cluster.kill(SOURCE).await?;
            let load = cluster.load_without(Some(SOURCE), 50).await?;
            let height = cluster.height().await;
            cluster.wait_batched(height + 20, LIMIT).await?;
            let report = load.finish().await?;
            cluster.restart(SOURCE)?;
            cluster.wait_in_sync(LIMIT).await?;
            cluster.check_invariants(&report.acknowledged).await.map(|_| ())
        })
        .await
}
