//! `ande cluster`: a chain gets and loses members while it runs, and nobody edits a file.

use std::{
    process::Command,
    time::{Duration, Instant},
};

use ande_client::wait::wait_until;
use ande_devnet::{BANK_KEY, Mode, cli_binary};
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use rustix::process::Signal;
use serde_json::Value;

use crate::{
    modes::{agree, leads, name_members},
    snapshot::done as snapshot,
};

const LIMIT: Duration = Duration::from_secs(30);

/// Runs `ande cluster` on the machine of a node, with a key that can pay. Whether it did it, and what it said.
pub(crate) async fn change(
    cluster: &TestCluster,
    at: usize,
    words: &[&str],
) -> Result<(bool, String)> {
    let payer = cluster.cluster().config().dir.join("payer.key");
    if !payer.exists() {
        ande_signing::keys::write_secret(&payer, BANK_KEY)?;
    }
    let mut command = Command::new(cli_binary()?);
    command.env_remove("ANDE_CONFIG").arg("cluster").args(words).arg("--json");
    command.arg("--config").arg(cluster.cluster().nodes()[at].config_file());
    command.arg("--pay-with").arg(payer);
    let output = tokio::task::spawn_blocking(move || command.output()).await??;
    let is_done = output.status.success();
    let said = if is_done { output.stdout } else { [output.stdout, output.stderr].concat() };
    Ok((is_done, String::from_utf8(said)?))
}

/// A change that the chain takes; the first height that it counts for.
async fn taken(cluster: &TestCluster, at: usize, words: &[&str]) -> Result<u64> {
    let (done, said) = change(cluster, at, words).await?;
    ensure!(done, "{words:?}: {said}");
    let answer: Value = serde_json::from_str(&said)?;
    answer["first_height"].as_u64().wrap_err("no first_height")
}

/// The same; the longest time without a block while the chain takes it.
pub(crate) async fn changed(cluster: &TestCluster, at: usize, words: &[&str]) -> Result<Duration> {
    let watch = cluster.watch_height()?;
    let begun = Instant::now();
    let first = taken(cluster, at, words).await?;
    cluster.wait_height(at, first + 3, LIMIT).await?;
    let gap = watch.longest_gap(begun, Instant::now());
    cluster.say(&format!("{} from height {first} on, {gap:.1?} without a block", words[0]));
    Ok(gap)
}

#[tokio::test]
async fn one_node_becomes_three_and_their_leader_leaves() -> Result<()> {
    let plan = Plan { mode: Mode::Single, stakes: vec![1], ..Plan::default() };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            let load = cluster.load(20).await?;
            let urls: Vec<String> = {
                for _ in 0..2 {
                    let newcomer = cluster.processes().add_node()?;
                    cluster.restart(newcomer)?;
                    cluster.wait_height(newcomer, cluster.height().await, LIMIT).await?;
                }
                cluster.cluster().nodes().iter().map(|node| node.rpc_url()).collect()
            };
            let first_config = std::fs::read(cluster.node(2)?.config_file())?;
            let never_written = std::fs::read(cluster.node(1)?.config_file())?;
            // Nobody is asked who has no say.
            let (done, said) = change(cluster, 1, &["promote", &urls[1]]).await?;
            ensure!(!done && said.contains("is not a member"), "{said}");

            changed(cluster, 0, &["add", "--mode", "raft", &urls[1], &urls[2]]).await?;
            ensure!(cluster.observe(2).await?.mode() == "raft", "another mode");
            cluster.kill(0).await?;
            cluster.wait_height(1, cluster.height().await + 3, LIMIT).await?;
            let (done, said) = change(cluster, 1, &["remove", &urls[2]]).await?;
            ensure!(!done && said.contains("would stall"), "{said}");
            let (done, said) = change(cluster, 1, &["promote", &urls[0]]).await?;
            ensure!(!done && said.contains("does not respond"), "{said}");
            cluster.restart(0)?;
            cluster.wait_height(0, cluster.height().await, LIMIT).await?;
            changed(cluster, 1, &["promote", &urls[2]]).await?;
            leads(cluster, 2).await?;
            changed(cluster, 1, &["remove", &urls[2]]).await?;
            // It has its last cluster from its own file, and follows the others.
            cluster.kill(2).await?;
            cluster.restart(2)?;
            cluster.wait_height(2, cluster.height().await + 3, LIMIT).await?;
            let seen = cluster.observe(2).await?;
            ensure!(seen.phase() == "following", "who was removed is {}", seen.phase());
            let report = load.finish().await?;

            // A snapshot has the changes that a configuration lacks.
            let file = cluster.dir().join("chain.snapshot");
            snapshot("export", cluster.node(1)?.dir(), &file).await?;
            cluster.kill(2).await?;
            std::fs::remove_dir_all(cluster.node(2)?.dir().join("data"))?;
            std::fs::write(cluster.node(2)?.config_file(), first_config)?;
            // A state has none of them.
            let mut fetch = tokio::process::Command::new(cli_binary()?);
            fetch.args(["snapshot", "fetch", "--from", &urls[1], "--config"]);
            let said = fetch.arg(cluster.node(2)?.config_file()).output().await?.stderr;
            let said = String::from_utf8_lossy(&said);
            ensure!(said.contains("a [[cluster]] section is missing"), "{said}");
            snapshot("import", cluster.node(2)?.dir(), &file).await?;
            cluster.restart(2)?;
            cluster.wait_included(&report.acknowledged).await?;
            agree(cluster).await?;

            // On a quiet chain a change comes before the last one counts. The file of this member has none of them.
            std::fs::write(cluster.node(1)?.config_file(), never_written)?;
            let joins = taken(cluster, 1, &["add", &urls[2]]).await?;
            let leads = taken(cluster, 1, &["promote", &urls[1]]).await?;
            ensure!(
                leads > joins,
                "the second change counts from {leads} on, the first from {joins}"
            );

            // Who is removed while it is down hears of it when it is back.
            let load = cluster.load(20).await?;
            cluster.wait_height(1, leads, LIMIT).await?;
            cluster.kill(0).await?;
            let without = taken(cluster, 1, &["remove", &urls[0]]).await?;
            cluster.wait_height(1, without + 2, LIMIT).await?;
            cluster.restart(0)?;
            cluster.wait_height(0, without + 3, LIMIT).await?;

            // Who is told to stop does not start again for a change that comes while it drains.
            cluster.stop(0).await?;
            let drain = [("ANDE_SHUTDOWN__DRAIN_MS".to_owned(), "600000".to_owned())];
            cluster.processes().start_node_with(0, &drain)?;
            cluster.wait_height(0, cluster.height().await, LIMIT).await?;
            let leaving = cluster.processes().node_mut(0)?.process().wrap_err("not started")?;
            leaving.signal(Signal::TERM)?;
            taken(cluster, 1, &["add", &urls[0]]).await?;
            let leaving = cluster.processes().node_mut(0)?.process().wrap_err("not started")?;
            ensure!(leaving.wait(LIMIT).await?.success(), "it has failed");
            load.finish().await.map(drop)
        })
        .await
}

#[tokio::test]
async fn a_cluster_that_never_makes_a_block_is_replaced() -> Result<()> {
    let plan = Plan { mode: Mode::Raft, stakes: vec![1], ..Plan::default() };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            let load = cluster.load(20).await?;
            let newcomer = cluster.processes().add_node()?;
            cluster.restart(newcomer)?;
            cluster.wait_height(newcomer, cluster.height().await, LIMIT).await?;
            let url = cluster.cluster().nodes()[newcomer].rpc_url();
            let first = taken(cluster, 0, &["add", &url]).await?;
            // One of two is no majority.
            cluster.kill(newcomer).await?;
            cluster.wait_height(0, first - 1, LIMIT).await?;
            wait_until("transactions pile up", LIMIT, async || {
                Ok((cluster.observe(0).await?.pooled() >= 40).then_some(()))
            })
            .await?;
            ensure!(cluster.observe(0).await?.height() == first - 1, "one of two went on");

            cluster.stop(0).await?;
            let file = cluster.cluster().nodes()[0].config_file();
            let text = std::fs::read_to_string(&file)?;
            let last = text.rfind("[[cluster]]").wrap_err("no section")?;
            std::fs::write(&file, &text[..last])?;
            name_members(cluster, 0, first, &[0])?;
            cluster.restart(0)?;
            cluster.wait_height(0, first + 3, LIMIT).await?;
            load.finish().await.map(|_| ())
        })
        .await
}
