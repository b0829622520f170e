//! Every fault once, in the order of `HISTORY_SEED`, each while a deposit and a withdrawal are under way.

use std::time::Duration;

use alloy::{
    primitives::{Bytes, U256},
    providers::Provider as _,
    sol_types::SolCall as _,
};
use ande_client::{amount::wei, wait::wait_until};
use ande_contracts::{AndeGate, AndeSequencerCoordinator};
use ande_devnet::cli_binary;
use ande_execution::state::BLOCK_HASHES;
use ande_l1::test_support::{Liar, Lie};
use ande_testkit::{Plan, TestCluster, run_program};
use eyre::{ContextCompat as _, Result, ensure};
use rand::{RngExt as _, rngs::StdRng, seq::SliceRandom as _};
use serde_json::{Value, json};

use super::{
    INSIDE, OUTSIDE, addresses, arrived, bridge, deposit, gate,
    invariants::{check_rewards, check_sums, fund_rewards},
    invented::attester_reports,
    mismatches, random,
};
use crate::{
    devnet::BUSY,
    endpoints::read_over,
    eras::{HOUR, in_era, send},
    rebuild::{restore_one, verify, wait_final, wait_final_at},
    snapshot::{begin_with_state, replace_data},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    Escape,
    Halt,
    Strike,
    Reorganisation,
}

#[tokio::test]
async fn no_fault_changes_what_users_have_by_a_wei() -> Result<()> {
    let mut random = random()?;
    let mut faults = [Fault::Escape, Fault::Halt, Fault::Strike, Fault::Reorganisation];
    faults.shuffle(&mut random);
    // Epochs of half a minute, so that the faults fall into paid ones.
    let heartbeat = Duration::from_millis(700);
    TestCluster::start(Plan { bridge: true, rotation: 5, heartbeat, ..Plan::default() })
        .await?
        .observed(async |cluster| {
            let first_paid = fund_rewards(cluster).await?;
            queue_as_stranger(cluster).await?;
            for fault in faults {
                suffer(cluster, fault, &mut random).await?;
                let sums = check_sums(cluster).await?;
                cluster.say(&format!("after {fault:?} and kill -9 of all nodes: {sums}"));
            }
            let after_faults = cluster.height().await;
            cluster.say(&check_rewards(cluster, first_paid).await?);
            let words =
                ["batches", "--config", "node.toml", "--last", "9999", "--json"].map(str::to_owned);
            let listed = run_program(&cli_binary()?, &words, cluster.node(0)?.dir()).await?;
            let oldest = serde_json::from_str::<Vec<Value>>(&listed)?.pop().wrap_err("no batch")?;
            ensure!(oldest["index"] == 1, "the first batch is not listed");
            restore_one(cluster, 3).await?;
            replace_data(cluster).await?;
            let load = cluster.load(10).await?;
            cluster.wait_height(0, after_faults + BLOCK_HASHES + 1, BUSY).await?;
            load.finish().await?;
            cluster.wait_in_sync(BUSY).await?;
            cluster.check_agreement().await?;
            let _endpoint = begin_without_old_logs(cluster, 3).await?;
            withdraw(cluster, wei(50)).await?;
            claim_all(cluster, 3).await?;
            cluster.say(&format!("after restore and snapshots: {}", check_sums(cluster).await?));
            forge_deposit(cluster).await
        })
        .await
}

async fn suffer(cluster: &mut TestCluster, fault: Fault, random: &mut StdRng) -> Result<()> {
    let (contract, bridge) = (cluster.consensus()?, addresses(cluster)?.bridge.to_string());
    let (consensus, era) = (contract.address().to_string(), contract.era().call().await?);
    let present =
        AndeSequencerCoordinator::new(contract.coordinator().call().await?, cluster.l1()?);
    // Nobody posts: both get into blocks that are in no batch.
    cluster.fund_nodes(0).await?;
    deposit(cluster, random.random()).await?;
    withdraw(cluster, U256::from(random.random_range(1..u64::MAX))).await?;
    arrived(cluster).await?;
    // This one has not arrived when the fault comes.
    for node in 0..cluster.size() {
        cluster.kill(node).await?;
    }
    deposit(cluster, random.random()).await?;
    let first = present.tip().call().await?.endHeight + 1;
    match fault {
        Fault::Escape => {
            for wait in [26, 1] {
                cluster.pass_on_l1(HOUR * wait).await?;
                send(cluster, &present.address().to_string(), &["escapeBatch()"]).await?;
            }
        }
        Fault::Halt => {
            cluster.pass_on_l1(HOUR * 25).await?;
            send(cluster, &consensus, &["declareHalt()"]).await?;
        }
        Fault::Strike => send(cluster, &bridge, &["strike(uint64)", "0"]).await?,
        Fault::Reorganisation => {
            cluster.l1()?.raw_request("anvil_reorg".into(), json!([2, []])).await?
        }
    }
    cluster.fund_nodes(100).await?;
    (0..cluster.size()).try_for_each(|node| cluster.restart(node))?;
    if fault == Fault::Halt {
        cluster.relaunch(BUSY).await?;
    }
    if matches!(fault, Fault::Escape | Fault::Halt) {
        in_era(cluster, era + 1, first).await?;
    }
    arrived(cluster).await?;
    if fault == Fault::Strike {
        wait_final(cluster, cluster.height().await).await?;
        ensure!(deposit(cluster, 0).await.is_err(), "a deposit passed the strike");
        send(cluster, &bridge, &["lift()"]).await?;
    }
    claim_all(cluster, 0).await
}

/// Has a node begin with a state, over an endpoint that has no event of an era or a deposit so far.
async fn begin_without_old_logs(cluster: &mut TestCluster, node: usize) -> Result<Liar> {
    let endpoint = Liar::start(cluster.cluster().l1_url().parse()?).await;
    endpoint.tell(Lie::LogsFrom(cluster.l1()?.get_block_number().await?));
    wait_final(cluster, cluster.height().await + 1).await?;
    read_over(cluster, node, std::slice::from_ref(&endpoint)).await?;
    begin_with_state(cluster, node, false).await?;
    let (number, rpc) = (bridge(cluster)?.sent().call().await?, cluster.rpc(node)?);
    deposit(cluster, 1).await?;
    wait_until("the new node knows of the next deposit", BUSY, async || {
        let said = rpc.call::<Value>("ande_getDeposit", json!([number])).await;
        Ok(said.is_ok_and(|said| said["delivered"] == true).then_some(()))
    })
    .await?;
    for method in ["ande_getDeposit", "ande_forcedTransaction"] {
        let refusal = format!("{:?}", rpc.call::<Value>(method, json!([number - 1])).await);
        ensure!(refusal.contains("older than the state"), "{method}: {refusal}");
    }
    wait_until("its watch has compared that deposit alone", BUSY, async || {
        Ok((cluster.counter(node, "ande_bridge_deposits_total").await? == 1).then_some(()))
    })
    .await?;
    Ok(endpoint)
}

async fn restart_from(
    cluster: &mut TestCluster,
    first: usize,
    env: &[(String, String)],
) -> Result<()> {
    for node in first..cluster.size() {
        cluster.kill(node).await?;
        cluster.processes().start_node_with(node, env)?;
    }
    Ok(())
}

async fn withdraw(cluster: &TestCluster, amount: U256) -> Result<()> {
    let gate = gate(cluster)?;
    ensure!(gate.withdraw(OUTSIDE).value(amount).send().await?.get_receipt().await?.status());
    Ok(())
}

pub(super) async fn queue_as_stranger(cluster: &TestCluster) -> Result<()> {
    let message =
        AndeGate::Message { number: 99, to: INSIDE, amount: wei(1), ..Default::default() };
    let input = Bytes::from(AndeGate::deliverCall { message }.abi_encode()).to_string();
    let coordinator = cluster.consensus()?.coordinator().call().await?.to_string();
    send(cluster, &coordinator, &["enqueueForced(bytes)", &input, "--value", "0.001ether"]).await
}

/// With the proofs of one node. The nodes record the roots by themselves.
async fn claim_all(cluster: &TestCluster, node: usize) -> Result<()> {
    let (bridge, rpc) = (bridge(cluster)?, cluster.rpc(node)?);
    wait_final(cluster, cluster.height().await).await?;
    for number in 0..gate(cluster)?.sent().call().await? {
        if bridge.claimed(number).call().await? {
            continue;
        }
        let claim = wait_until("a root with the withdrawal is recorded", BUSY, async || {
            let proof: Value = rpc.call("ande_getMessageProof", json!([number])).await?;
            Ok(proof["claim"].as_str().map(str::to_owned))
        });
        let (claim, to) = (claim.await?, bridge.address().to_string());
        cluster.pass_on_l1(HOUR / 60).await?;
        send(cluster, &to, &[&claim]).await?;
        ensure!(send(cluster, &to, &[&claim]).await.is_err(), "I2: {number} was claimed twice");
    }
    Ok(())
}

/// A quorum takes a stranger's entry for the bridge's: their blocks and roots agree.
async fn forge_deposit(cluster: &mut TestCluster) -> Result<()> {
    let made = bridge(cluster)?.sent().call().await?;
    let honest = json!({ "queued": made, "agree": true });
    ensure_verified(cluster, cluster.height().await, &honest, 0).await?;
    let corrupt = [("ANDE_FAILPOINT".into(), "forced-as-messages:corrupt".into())];
    restart_from(cluster, 1, &corrupt).await?;
    queue_as_stranger(cluster).await?;
    finds_the_forgery(cluster, 0).await?;
    attester_reports(cluster, "forged forced transactions in block").await?;
    let last = gate(cluster)?.Received_filter().from_block(0).query().await?.pop();
    let forged = last.and_then(|(_, log)| log.block_number).wrap_err("nothing arrived")?;
    let found = json!({ "queued": made, "agree": false });
    ensure_verified(cluster, forged, &found, 3).await?;

    restart_from(cluster, 0, &[]).await?;
    let finding = format!("forged deposits after block {}, up to {forged}", forged - 1);
    let log = cluster.node(0)?.dir().join("node.log");
    let said =
        async || Ok((std::fs::read_to_string(&log)?.matches(&finding).count() == 2).then_some(()));
    wait_until(&format!("both starts of the node say: {finding}"), BUSY, said).await?;
    // Also the one that began with a state.
    finds_the_forgery(cluster, 3).await
}

/// What `ande verify-l1` says of the deposits once a height is final.
async fn ensure_verified(
    cluster: &TestCluster,
    top: u64,
    deposits: &Value,
    exit: i32,
) -> Result<()> {
    wait_final_at(cluster, 1, top).await?;
    let node = cluster.node(0)?;
    let done = verify(node.dir(), &node.rpc_url()).await?;
    ensure!(done.status.code() == Some(exit), "{done:?}");
    let found: Value = serde_json::from_slice(&done.stdout)?;
    ensure!(found["deposits"] == *deposits, "{found}");
    ensure!(found["node_agrees"] == json!((exit == 0).then_some(true)), "{found}");
    Ok(())
}

async fn finds_the_forgery(cluster: &TestCluster, node: usize) -> Result<()> {
    let found = async || Ok(mismatches(cluster, node).await.filter(|found| *found == 1).map(drop));
    wait_until("the watch finds a deposit that nobody made", BUSY, found).await
}
