//! Validators that are not ready for a fork: who is named, who stops, and how they come back.

use std::{fs, ops::Range};

use ande_client::wait::wait_until;
use ande_contracts::AndeForks;
use ande_deploy::genesis::genesis_file;
use ande_devnet::{Fork, cli_binary};
use ande_testkit::{Monitoring, Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::{
    devnet::BUSY,
    rebuild::{lose_data, restored, wait_final},
};

/// Seconds from locking a fork in to its beginning.
const NOTICE: u64 = 20;
/// The node that is the last to hear of anything.
const LATE: usize = 3;

pub(crate) fn now() -> u64 {
    ande_util::clock::now_ms() / 1_000
}

/// Starts a node again with a genesis file of its own, whose `config` has these members too.
pub(crate) async fn configure(cluster: &mut TestCluster, index: usize, more: Value) -> Result<()> {
    let shared = genesis_file(cluster.dir());
    let node = cluster.processes().node_mut(index)?;
    let own = genesis_file(node.dir());
    let mut genesis: Value =
        serde_json::from_slice(&fs::read(if own.exists() { &own } else { &shared })?)?;
    for (key, value) in more.as_object().wrap_err("no members")? {
        genesis["config"][key] = value.clone();
    }
    node.stop().await?;
    fs::write(own, genesis.to_string())?;
    let config = fs::read_to_string(node.config_file())?;
    fs::write(node.config_file(), config.replace("../genesis.json", "genesis.json"))?;
    cluster.restart(index)
}

/// What the status of a node has at `pointer`, once that is as wanted.
pub(crate) async fn wait_status(
    cluster: &TestCluster,
    node: usize,
    pointer: &str,
    is_wanted: impl Fn(&Value) -> bool,
) -> Result<Value> {
    wait_until(&format!("node-{} has another {pointer}", node + 1), BUSY, async || {
        let status = cluster.status(node).await.unwrap_or_default();
        Ok(status.pointer(pointer).filter(|value| is_wanted(value)).cloned())
    })
    .await
}

pub(crate) async fn wait_fork(
    cluster: &TestCluster,
    nodes: Range<usize>,
    fork: &str,
) -> Result<()> {
    for node in nodes {
        wait_status(cluster, node, "/chain/fork", |has| has == fork).await?;
    }
    Ok(())
}

/// Height of the first block with this timestamp or a later one.
pub(crate) async fn first_block_of(cluster: &TestCluster, time: u64) -> Result<u64> {
    let rpc = cluster.rpc(0)?;
    let mut height = rpc.height().await?;
    while rpc.block(height).await?.wrap_err("no block")?.timestamp.0 >= time {
        height -= 1;
    }
    Ok(height + 1)
}

/// Runs a command of `ande` for a node until a line of its answer has these words.
async fn wait_said(cluster: &TestCluster, node: usize, command: &str, words: &str) -> Result<()> {
    let node = cluster.node(node)?;
    let mut ande = Command::new(cli_binary()?);
    ande.args(command.split(' '));
    match command {
        "doctor" => ande.arg("--config").arg(node.config_file()),
        _ => ande.arg("--node").arg(node.ops_url()),
    };
    let what = format!("`ande {command}` says {words}");
    let line = wait_until(&what, BUSY, async || {
        let said = String::from_utf8(ande.output().await?.stdout)?;
        Ok(said.lines().find(|line| line.contains(words)).map(str::to_owned))
    });
    cluster.say(&format!("ande {command}, {}: {}", node.name(), line.await?));
    Ok(())
}

#[tokio::test]
async fn no_fork_splits_the_chain_whoever_is_not_ready() -> Result<()> {
    // One long epoch: nobody is jailed for the windows that it misses here.
    let plan = Plan {
        fork: Fork::Cancun,
        load_balancer: true,
        windows_per_epoch: 1_000,
        ..Plan::default()
    };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            let monitoring = Monitoring::start(cluster).await?;
            let prague = two_of_four_stop_at_a_time_of_the_genesis(cluster).await?;
            let source = cluster.node(0)?.rpc_url();
            let follower = cluster.processes().add_follower(&[source])?;
            a_follower_that_lacks_a_fork_waits_before_it(cluster, follower, prague).await?;
            // From now on it hears of nothing but blocks.
            configure(cluster, follower, json!({ "pragueTime": prague })).await?;

            let load = cluster.load_without(Some(LATE), 5).await?;
            let contract = two_of_four_postpone_a_time_of_the_contract(cluster).await?;
            one_of_four_stops_alone(cluster, &contract, monitoring).await?;
            let report = load.finish().await?;

            // Transfers end the same by both rules, so it went on. Now it executes them again.
            let top = cluster.wait_in_sync(BUSY).await?;
            configure(cluster, follower, contract).await?;
            wait_fork(cluster, follower..follower + 1, "osaka").await?;
            let process =
                cluster.processes().node_mut(follower)?.process().wrap_err("no process")?;
            ensure!(process.log_since_start().contains("executing blocks again"));

            // The settlement chain alone gives the blocks of all three rules.
            wait_final(cluster, top).await?;
            cluster.stop(LATE).await?;
            lose_data(cluster, LATE)?;
            ensure!(restored(cluster, LATE).await?["height"].as_u64() >= Some(top));
            cluster.restart(LATE)?;
            cluster.wait_in_sync(BUSY).await?;
            cluster.check_invariants(&report.acknowledged).await.map(drop)
        })
        .await
}

/// Returns the time of Prague, which all nodes have reached.
async fn two_of_four_stop_at_a_time_of_the_genesis(cluster: &mut TestCluster) -> Result<u64> {
    configure(cluster, 0, json!({ "pragueTime": 1 })).await?;
    let process = cluster.processes().node_mut(0)?.process().wrap_err("no process")?;
    ensure!(process.wait(BUSY).await?.code() == Some(78), "it started with a time in the past");
    ensure!(process.log_since_start().contains("config.pragueTime is 1 "));

    // Without these two no block is made, however long they take to start.
    cluster.stop(1).await?;
    let time = now() + 5;
    let prague = json!({ "pragueTime": time });
    for node in [0, 1] {
        configure(cluster, node, prague.clone()).await?;
    }
    let half = "2 of 4 validators (50 % of the stake) are ready for prague";
    for node in [0, LATE] {
        wait_said(cluster, node, "why-stalled --after 1s", half).await?;
    }
    wait_fork(cluster, 0..4, "cancun").await?;
    for node in [2, LATE] {
        configure(cluster, node, prague.clone()).await?;
        wait_fork(cluster, 0..node + 1, "prague").await?;
    }
    Ok(time)
}

async fn a_follower_that_lacks_a_fork_waits_before_it(
    cluster: &mut TestCluster,
    follower: usize,
    time: u64,
) -> Result<()> {
    let of_validators = [("ANDE_FOLLOW__SOURCES".to_owned(), "[]".to_owned())];
    let last = first_block_of(cluster, time).await? - 1;
    // At its second start the next block is the first of the fork.
    for _ in 0..2 {
        cluster.processes().start_node_with(follower, &of_validators)?;
        cluster.wait_height(follower, last, BUSY).await?;
        wait_status(cluster, follower, "/forks/stop/time", |stop| *stop == time).await?;
        cluster.wait_height(0, cluster.height().await + 10, BUSY).await?;
        ensure!(cluster.rpc(follower)?.height().await? == last, "it has passed its stop");
        cluster.stop(follower).await?;
    }
    Ok(())
}

/// Returns what a genesis says of the contract.
async fn two_of_four_postpone_a_time_of_the_contract(cluster: &mut TestCluster) -> Result<Value> {
    let consensus = cluster.cluster().contracts().consensus;
    let forks = AndeForks::deploy(cluster.l1()?, consensus, NOTICE).await?;
    let time = now() + 5;
    ensure!(forks.announce("osaka".into(), time).send().await?.get_receipt().await?.status());
    let contract = json!({ "forkContractAddress": forks.address() });
    for node in [0, 1] {
        configure(cluster, node, contract.clone()).await?;
        cluster.wait_in_sync(BUSY).await?;
    }
    wait_said(cluster, 0, "status", "2 of 4 validators (50 % of the stake) are ready for osaka")
        .await?;
    let is_later = |ms: &Value| ms.as_u64() > Some((time + 2) * 1_000);
    wait_status(cluster, 0, "/blocks/0/timestamp_ms", is_later).await?;
    wait_fork(cluster, 0..4, "prague").await?;
    ensure!(forks.state().call().await?.lockedIn.is_empty());
    cluster.say("the announced time has passed, and the chain goes on with Prague");
    Ok(contract)
}

async fn one_of_four_stops_alone(
    cluster: &mut TestCluster,
    contract: &Value,
    monitoring: Option<Monitoring>,
) -> Result<()> {
    if let Some(monitoring) = monitoring {
        let alert =
            r#"ALERTS{alertname="AndeForkNotReady",alertstate="firing",validator=~"node-4 .*"}"#;
        let firing = async || Ok(monitoring.query(alert).await?.pop());
        cluster
            .say(&wait_until("the alert names node-4", BUSY, firing).await?["metric"].to_string());
    }
    configure(cluster, 2, contract.clone()).await?;
    let time = wait_status(cluster, 0, "/forks/schedule/osaka", Value::is_u64).await?;
    wait_status(cluster, LATE, "/forks/stop/time", |stop| *stop == time).await?;
    for command in ["status", "doctor"] {
        let words = format!("3 of 4 validators (75 % of the stake) are ready for osaka at {time}");
        wait_said(cluster, 0, command, &words).await?;
    }
    wait_said(cluster, LATE, "doctor", "fault [fork-stop] this node stops voting").await?;

    wait_fork(cluster, 0..LATE, "osaka").await?;
    let first = first_block_of(cluster, time.as_u64().wrap_err("no time")?).await?;
    // So far behind that it gets no clients.
    wait_status(cluster, LATE, "/checks/synced", |synced| *synced == false).await?;
    let stopped = cluster.rpc(LATE)?.height().await?;
    ensure!(stopped == first - 1, "Osaka begins with block {first}, node-4 is at {stopped}");
    cluster.say(&format!(
        "node-4 stands at block {stopped}, the others at {}",
        cluster.height().await
    ));

    configure(cluster, LATE, contract.clone()).await?;
    wait_fork(cluster, 0..4, "osaka").await?;
    // Without its vote there would be no quorum now.
    cluster.stop(1).await?;
    cluster.wait_height(LATE, cluster.height().await + 3, BUSY).await?;
    cluster.say("node-4 votes again");
    cluster.restart(1)
}
