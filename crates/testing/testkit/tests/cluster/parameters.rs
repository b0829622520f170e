//! The owner changes parameters on L1, and every node switches at the same block.

use std::{fs, os::unix::fs::PermissionsExt as _, time::Duration};

use alloy::rpc::types::Header;
use ande_client::wait::wait_until;
use ande_contracts::AndeForks;
use ande_deploy::genesis::genesis_file;
use ande_devnet::{BANK_KEY, cli_binary};
use ande_l1::test_support::{Liar, Lie};
use ande_testkit::{Plan, TestCluster, json_in, run_program};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

use crate::{
    devnet::BUSY,
    endpoints::read_over,
    fees::{entry, users},
    followers::follow,
    forks::{first_block_of, wait_status},
    rebuild::{restore_one, wait_final},
    snapshot::begin_with_state,
};

/// Seconds from locking a change in to its activation.
const NOTICE: u64 = 20;
/// The validator that loses L1.
const CUT_OFF: usize = 3;
const MIN_FEE: u128 = 20_000_000;
/// About ten steps below the gas limit of block 0.
const GAS_LIMIT: u64 = 99_000_000;
const BLOCK_TIME_MS: u64 = 400;
const BATCH_BYTES: usize = 90_000;

#[tokio::test]
async fn every_node_switches_at_one_block_without_a_restart_or_a_new_file() -> Result<()> {
    // One long epoch: nobody is jailed for the windows that it misses here.
    let plan = Plan {
        bridge: true,
        fees: Some(json!([entry(0, json!({ "idleIntervalMs": 0 }))])),
        heartbeat: Duration::from_millis(200),
        windows_per_epoch: 1_000,
        ..Plan::default()
    };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            let l1 = Liar::start(cluster.cluster().l1_url().parse()?).await;
            name_the_contract(cluster, &l1).await?;
            let load = cluster.load_without(Some(CUT_OFF), 5).await?;
            // This follower compares no schedules, so only its horizon protects it.
            let source = cluster.node(0)?.rpc_url();
            let follower = cluster.processes().add_follower(&[source])?;
            read_over(cluster, follower, std::slice::from_ref(&l1)).await?;
            cluster.wait_in_sync(BUSY).await?;
            ensure!(users::floor(&cluster.rpc(0)?).await? < MIN_FEE);
            let running = processes(cluster);

            l1.tell(Lie::Throttled);
            cluster.stop_attester(0).await?;
            let time = set_parameters(cluster).await?;
            let is_due = |ms: &Value| ms.as_u64() >= Some(time * 1_000);
            wait_status(cluster, 0, "/blocks/0/timestamp_ms", is_due).await?;
            let first = first_block_of(cluster, time).await?;
            check_blocks(cluster, first).await?;
            for node in [CUT_OFF, follower] {
                let height = cluster.rpc(node)?.height().await?;
                ensure!(height < first, "node-{} has block {height} without L1", node + 1);
            }

            l1.tell(Lie::None);
            cluster.restart_attester(0)?;
            let top = cluster.wait_in_sync(BUSY).await?;
            let attester = cluster.attester(0)?.rpc()?;
            let has_caught_up = async || Ok(attester.height().await.ok().filter(|it| *it >= top));
            wait_until("the attester has caught up", BUSY, has_caught_up).await?;
            for node in 0..=follower {
                wait_status(cluster, node, "/chain/block_time_ms", |it| *it == BLOCK_TIME_MS)
                    .await?;
                let floor = users::floor(&cluster.rpc(node)?).await?;
                ensure!((MIN_FEE..MIN_FEE * 11 / 10).contains(&floor), "the floor is {floor}");
            }
            ensure!(processes(cluster) == running, "a node has restarted");
            let report = load.finish().await?.all_taken()?;
            check_block_size(cluster).await?;

            // The genesis file and L1 are enough for a new node, a restore and a state sync.
            follow(cluster, None).await?;
            wait_final(cluster, top).await?;
            restore_one(cluster, 2).await?;
            cluster.wait_in_sync(BUSY).await?;
            cluster.check_invariants(&report.acknowledged).await?;
            begin_with_state(cluster, 1, false).await?;
            cluster.wait_in_sync(BUSY).await.map(drop)
        })
        .await
}

/// Gives the chain the contract, which `ande network` deploys at the launch.
async fn name_the_contract(cluster: &mut TestCluster, l1: &Liar) -> Result<()> {
    let consensus = cluster.cluster().contracts().consensus;
    let forks = AndeForks::deploy(cluster.l1()?, consensus, NOTICE).await?;
    let file = genesis_file(cluster.dir());
    let mut genesis: Value = serde_json::from_slice(&fs::read(&file)?)?;
    genesis["config"]["forkContractAddress"] = json!(forks.address());
    fs::write(file, genesis.to_string())?;
    for node in 0..CUT_OFF {
        cluster.stop(node).await?;
        cluster.restart(node)?;
    }
    read_over(cluster, CUT_OFF, std::slice::from_ref(l1)).await?;
    for node in 0..=CUT_OFF {
        wait_status(cluster, node, "/forks/horizon", Value::is_u64).await?;
    }
    Ok(())
}

fn processes(cluster: &TestCluster) -> Vec<Option<u32>> {
    cluster.cluster().nodes().iter().map(|node| node.pid()).collect()
}

async fn owner(cluster: &TestCluster, line: &str) -> Result<Value> {
    let line = format!("owner {line} --config node.toml --json");
    let words: Vec<_> = line.split(' ').collect();
    json_in(&run_program(&cli_binary()?, &words, cluster.node(0)?.dir()).await?)
}

/// Returns the time for which the validators have locked the change in.
async fn set_parameters(cluster: &TestCluster) -> Result<u64> {
    let key = cluster.node(0)?.dir().join("owner.key");
    fs::write(&key, BANK_KEY)?;
    fs::set_permissions(&key, fs::Permissions::from_mode(0o600))?;
    let set = format!(
        "set minFee=0.02gwei gasLimit={GAS_LIMIT} blockTimeMs={BLOCK_TIME_MS}ms \
         batchMaxBytes={BATCH_BYTES} --key owner.key"
    );
    ensure!(owner(cluster, &set).await?["state"] == "done");
    let is_locked_in = |upgrade: &Value| upgrade["is_announced"] == false;
    let upgrade = wait_status(cluster, 0, "/forks/upgrades/0", is_locked_in).await?;
    cluster.say(&format!("locked in: {upgrade}"));
    ensure!(upgrade["changes"].to_string().contains("minFee = 20000000"), "{upgrade}");
    let shown = owner(cluster, "show").await?;
    let scheduled = json!([{ "value": "20000000", "time": upgrade["time"], "is_locked_in": true }]);
    let min_fee = json!({ "name": "minFee", "value": "10000000", "scheduled": scheduled });
    // The notice may have ended while the command ran.
    let is_over = shown["chain_parameters"][0]["value"] == "20000000";
    ensure!(shown["chain_parameters"][0] == min_fee || is_over, "{shown}");
    ensure!(owner(cluster, &set).await?["steps"] == json!([]), "the change is announced twice");
    upgrade["time"].as_u64().wrap_err("no time")
}

/// Checks that the gas limit and the block time change with the block `first`.
async fn check_blocks(cluster: &TestCluster, first: u64) -> Result<()> {
    const BLOCKS: u64 = 20;
    let rpc = cluster.rpc(0)?;
    let header = async |height: u64| -> Result<Header> {
        Ok(rpc.call("eth_getBlockByNumber", json!([format!("{height:#x}"), false])).await?)
    };
    cluster.wait_height(0, first + BLOCKS, BUSY).await?;
    let (before, after, last) =
        (header(first - 1).await?, header(first).await?, header(first + BLOCKS).await?);
    ensure!(before.gas_limit == header(0).await?.gas_limit && after.gas_limit < before.gas_limit);
    ensure!(last.gas_limit == GAS_LIMIT, "the gas limit is {}", last.gas_limit);
    // Timestamps are whole seconds, and a busy machine only makes blocks slower.
    let seconds = last.timestamp - after.timestamp;
    ensure!(seconds + 1 >= BLOCKS * BLOCK_TIME_MS / 1_000, "{BLOCKS} blocks took {seconds} s");
    cluster.say(&format!("the change begins with block {first}; {BLOCKS} blocks took {seconds} s"));
    Ok(())
}

/// A transaction that no batch of the new size could hold is rejected.
async fn check_block_size(cluster: &TestCluster) -> Result<()> {
    let large = [users::Action::Data(BATCH_BYTES)];
    let sent = users::send(&cluster.rpc(0)?, &large, users::Tip::Suggested).await;
    let error = format!("{:#}", sent.err().wrap_err("the transaction is in a block")?);
    ensure!(error.contains("oversized"), "{error}");
    Ok(())
}
