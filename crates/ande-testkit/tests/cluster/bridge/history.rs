//! Every fault once, in the order of `ANDE_HISTORY_SEED`, each while a deposit and a withdrawal are under way.

use std::time::Instant;

use alloy::{
    primitives::{Address, Bytes, U256},
    providers::Provider as _,
    sol_types::SolCall as _,
};
use ande_contracts::{AndeGate, AndeSequencerCoordinator};
use ande_devnet::{wait_until, wei};
use ande_execution::{COURIER, GATE};
use ande_testkit::TestCluster;
use eyre::{ContextCompat as _, Result, ensure};
use rand::{Rng as _, SeedableRng as _, rngs::StdRng, seq::SliceRandom as _};
use serde_json::{Value, json};

use super::{addresses, bridge, gate, mismatches, start};
use crate::{
    devnet::BUSY,
    eras::{HOUR, in_era, send},
    rebuild::{restore_one, wait_final},
    snapshot::{begin_with_state, replace_data},
};

/// Who get deposits and withdrawals. They send nothing, so they pay no gas.
const INSIDE: Address = Address::repeat_byte(0x1a);
const OUTSIDE: Address = Address::repeat_byte(0x2a);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    Escape,
    Halt,
    Pause,
    Reorganisation,
    Coordinator,
}

#[tokio::test]
async fn no_fault_changes_what_users_have_by_a_wei() -> Result<()> {
    let seed = std::env::var("ANDE_HISTORY_SEED").map_or(Ok(1), |seed| seed.parse())?;
    let mut random = StdRng::seed_from_u64(seed);
    let mut faults =
        [Fault::Escape, Fault::Halt, Fault::Pause, Fault::Reorganisation, Fault::Coordinator];
    faults.shuffle(&mut random);
    start()
        .await?
        .observed(async |cluster| {
            first_deposit(cluster).await?;
            queue_as_stranger(cluster).await?;
            for fault in faults {
                suffer(cluster, fault, &mut random).await?;
                let sums = check_sums(cluster).await?;
                cluster.say(&format!("after {fault:?} and kill -9 of all nodes: {sums}"));
            }
            restore_one(cluster, 3).await?;
            replace_data(cluster).await?;
            cluster.wait_in_sync(BUSY).await?;
            cluster.check_agreement().await?;
            begin_with_state(cluster, 3, false).await?;
            withdraw(cluster, 5).await?;
            claim_all(cluster, 3).await?;
            cluster.say(&format!("after restore and snapshots: {}", check_sums(cluster).await?));

            // All validators take a stranger's entry for the bridge's: their blocks and roots agree.
            restart_all(cluster, &[("ANDE_FAILPOINT".into(), "forced-as-messages:corrupt".into())])
                .await?;
            queue_as_stranger(cluster).await?;
            let found = async || Ok(mismatches(cluster, 0).await.filter(|found| *found == 1));
            wait_until("the watch finds a deposit that nobody made", BUSY, found).await.map(drop)
        })
        .await
}

async fn first_deposit(cluster: &TestCluster) -> Result<()> {
    let rpc = cluster.rpc(0)?;
    deposit(cluster, u64::MAX).await?;
    let known = async || Ok(rpc.call::<Option<Value>>("ande_getDeposit", json!([0])).await?);
    wait_until("the deposit is final", BUSY, known).await?;
    let (since, height) = (Instant::now(), rpc.height().await?);
    arrived(cluster).await?;
    let block = &known().await?.wrap_err("forgotten")?["blockNumber"];
    cluster.say(&format!(
        "a deposit was final at block {height}, and arrived in {block}, after {:.1?}",
        since.elapsed()
    ));
    Ok(())
}

async fn suffer(cluster: &mut TestCluster, fault: Fault, random: &mut StdRng) -> Result<()> {
    let (contract, bridge) = (cluster.consensus()?, addresses(cluster)?.bridge.to_string());
    let (consensus, era) = (contract.address().to_string(), contract.era().call().await?);
    let present =
        AndeSequencerCoordinator::new(contract.coordinator().call().await?, cluster.l1()?);
    if fault == Fault::Coordinator {
        let next = AndeSequencerCoordinator::deploy(cluster.l1()?, *contract.address()).await?;
        send(cluster, &consensus, &["proposeCoordinator(address)", &next.address().to_string()])
            .await?;
        wait_final(cluster, cluster.height().await).await?;
        cluster.pass_on_l1(HOUR * 24 * 35).await?;
        wait_final(cluster, cluster.height().await + 1).await?;
    }
    // Nobody posts: both get into blocks that are in no batch.
    cluster.fund_nodes(0).await?;
    deposit(cluster, random.random()).await?;
    withdraw(cluster, random.random_range(1..1 << 60)).await?;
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
        Fault::Pause => send(cluster, &bridge, &["pause()"]).await?,
        Fault::Reorganisation => {
            cluster.l1()?.raw_request("anvil_reorg".into(), json!([2, []])).await?
        }
        Fault::Coordinator => send(cluster, &consensus, &["acceptCoordinator()"]).await?,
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
    if fault == Fault::Pause {
        send(cluster, &bridge, &["unpause()"]).await?;
    }
    claim_all(cluster, 0).await
}

async fn restart_all(cluster: &mut TestCluster, env: &[(String, String)]) -> Result<()> {
    for node in 0..cluster.size() {
        cluster.kill(node).await?;
        cluster.processes().start_node_with(node, env)?;
    }
    Ok(())
}

async fn deposit(cluster: &TestCluster, amount: u64) -> Result<()> {
    let (bridge, value) = (bridge(cluster)?, wei(1) + U256::from(amount));
    ensure!(bridge.deposit(INSIDE).value(value).send().await?.get_receipt().await?.status());
    Ok(())
}

async fn withdraw(cluster: &TestCluster, amount: u64) -> Result<()> {
    let gate = gate(cluster)?;
    ensure!(
        gate.withdraw(OUTSIDE)
            .value(U256::from(amount))
            .send()
            .await?
            .get_receipt()
            .await?
            .status()
    );
    Ok(())
}

async fn queue_as_stranger(cluster: &TestCluster) -> Result<()> {
    let message =
        AndeGate::Message { number: 99, to: INSIDE, amount: wei(1), ..Default::default() };
    let input = Bytes::from(AndeGate::deliverCall { message }.abi_encode()).to_string();
    let coordinator = cluster.consensus()?.coordinator().call().await?.to_string();
    send(cluster, &coordinator, &["enqueueForced(bytes)", &input, "--value", "0.001ether"]).await
}

async fn arrived(cluster: &TestCluster) -> Result<()> {
    let (bridge, gate) = (bridge(cluster)?, gate(cluster)?);
    wait_until("all deposits have arrived", BUSY, async || {
        let sent = bridge.sent().call().await?;
        Ok(gate.arrived().call().await.is_ok_and(|arrived| arrived == sent).then_some(()))
    })
    .await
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

/// While nothing is under way.
async fn check_sums(cluster: &TestCluster) -> Result<String> {
    let (bridge, gate, reserve) = (bridge(cluster)?, gate(cluster)?, wei(1_000_000_000));
    let (l1, l2) = (bridge.provider(), gate.provider());
    let deposits = bridge.Sent_filter().from_block(0).query().await?;
    let withdrawals = gate.Sent_filter().from_block(0).query().await?;
    let deposited: U256 = deposits.iter().map(|(sent, _)| sent.amount).sum();
    let withdrawn: U256 = withdrawals.iter().map(|(sent, _)| sent.amount).sum();
    let has = (l2.get_balance(INSIDE).await?, l1.get_balance(OUTSIDE).await?);
    ensure!(has == (deposited, withdrawn), "users have {has:?} of {deposited} and {withdrawn}");
    let held = l1.get_balance(*bridge.address()).await?;
    ensure!(held == deposited - withdrawn && held + l2.get_balance(GATE).await? == reserve, "I1");
    let mut burnt = U256::ZERO;
    for (number, (received, log)) in (0..).zip(gate.Received_filter().from_block(0).query().await?)
    {
        ensure!(received.number == number, "I3");
        let hash = log.transaction_hash.wrap_err("of no transaction")?;
        let said: Value = cluster.rpc(0)?.call("ande_getDeposit", json!([number])).await?;
        ensure!(said["txHash"] == json!(hash) && said["delivered"] == true, "{said}");
        let receipt = l2.get_transaction_receipt(hash).await?.wrap_err("no receipt")?;
        burnt += U256::from(u128::from(receipt.gas_used) * receipt.effective_gas_price);
    }
    ensure!(l2.get_balance(COURIER).await? + burnt == reserve, "I4");
    for node in 0..cluster.size() {
        ensure!(mismatches(cluster, node).await == Some(0), "I5, by node-{}", node + 1);
    }
    Ok(format!(
        "{} deposits, {} withdrawals, {held} wei held and as many on the rollup",
        deposits.len(),
        withdrawals.len()
    ))
}
