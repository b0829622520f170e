//! The way of a refund from an L1 receipt back to a separate posting key on L1, and the faults that
//! may delay it.

use alloy::{primitives::U256, providers::DynProvider};
use ande_client::{amount::wei, rpc::Rpc, wait::wait_until};
use ande_contracts::AndeBridge::AndeBridgeInstance;
use ande_devnet::{BridgeContracts, Node};
use ande_primitives::fees::{AndeFees, FUND};
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

use super::{
    GWEI,
    accounts::{self, Purpose, Spent, change, l1_client, l1_head, signers},
    fund, gwei,
    l1_price::L1Price,
    plan,
    posting_keys::{self, payer},
    users::{self, Action, Tip},
};
use crate::{devnet::BUSY, eras::HOUR};

const IDLE_INTERVAL_MS: u64 = 4_000;
/// The L1 blocks of the day that the nodes miss.
const MISSED_BLOCKS: u64 = 240;
/// Less than 200 claims at 1 gwei, so that a node collects its earnings early.
const LOW_BALANCE: u128 = 20_000_000 * GWEI;

#[tokio::test]
async fn faults_stop_no_block_and_refunds_reach_l1_once_afterwards() -> Result<()> {
    // Epochs of 40 blocks, so that some batches freeze a validator set too.
    let plan = Plan { windows_per_epoch: 4, ..plan(json!({ "idleIntervalMs": IDLE_INTERVAL_MS })) };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            let (price, rpc) = (L1Price::hold(cluster, GWEI).await?, users::client(cluster, 0)?);
            posting_keys::switch_all(cluster).await?;
            ensure!(bridge(cluster)?.strike(0).send().await?.get_receipt().await?.status());
            let debt = wait_until("the fund is empty and in debt", BUSY, async || {
                let available = fund::ask(&rpc, AndeFees::availableCall {}).await?;
                let debt = fund::ask(&rpc, AndeFees::debtCall {}).await?;
                Ok((available == 0 && debt > 100_000 * GWEI).then_some(debt))
            })
            .await?;
            users::force(cluster, &[Action::Transfer]).await?;
            cluster.say(&format!(
                "a forced transaction ran during a strike and with a debt of {} gwei",
                debt / GWEI
            ));
            miss_a_day_of_l1(cluster, &rpc, &price).await?;

            ensure!(bridge(cluster)?.lift().send().await?.get_receipt().await?.status());
            let first = l1_head(cluster).await?;
            sponsor(cluster, &rpc).await?;
            collect_across_restarts(cluster, &rpc, first).await?;
            unpaid_batches_have_waited(cluster).await?;
            cluster.check_invariants(&[]).await.map(drop)
        })
        .await
}

fn bridge(cluster: &TestCluster) -> Result<AndeBridgeInstance<DynProvider>> {
    let contracts = BridgeContracts::load(cluster.dir())?.wrap_err("no bridge")?;
    Ok(AndeBridgeInstance::new(contracts.bridge, cluster.l1()?))
}

/// L1 is down for a few blocks, because no chain outlasts its frozen validator sets, with or
/// without fees. When L1 is back, a day has passed on it, and nobody declares a halt.
async fn miss_a_day_of_l1(cluster: &mut TestCluster, rpc: &Rpc, price: &L1Price) -> Result<()> {
    cluster.processes().anvil().stop().await?;
    let stopped = rpc.height().await?;
    users::send(rpc, &[Action::Transfer], Tip::Suggested).await?;
    cluster.wait_height(0, stopped + 10, BUSY).await?;
    cluster.say("ten blocks and a transfer without L1");

    cluster.processes().anvil().start().await?;
    let interval = (24 * HOUR).as_secs() / MISSED_BLOCKS;
    l1_client(cluster)?.call::<Value>("anvil_mine", json!([MISSED_BLOCKS, interval])).await?;
    price.set(GWEI).await?;
    let back = l1_head(cluster).await?;
    users::force(cluster, &[Action::Transfer]).await?;
    cluster.say("a forced transaction ran after a day of L1 time");
    fund::wait_reported(rpc, back + 8).await?;
    let reports = fund::reports(rpc).await?;
    let late: Vec<_> = reports.iter().filter(|report| !report.has_prices).collect();
    let longest = late.iter().map(|report| report.l1_blocks.clone().count()).max();
    cluster
        .say(&format!("{} reports had no prices, the longest of {longest:?} blocks", late.len()));
    ensure!(longest == Some(128), "no late report covered 32 ranges");
    ensure!(reports.last().is_some_and(|report| report.has_prices), "{:?}", reports.last());
    Ok(())
}

async fn sponsor(cluster: &TestCluster, rpc: &Rpc) -> Result<()> {
    let debt = fund::ask(rpc, AndeFees::debtCall {}).await?;
    let bridge = bridge(cluster)?;
    ensure!(bridge.deposit(FUND).value(wei(1)).send().await?.get_receipt().await?.status());
    let is_paid = async || Ok((fund::ask(rpc, AndeFees::debtCall {}).await? == 0).then_some(()));
    wait_until("the sponsor's deposit pays all debts", BUSY, is_paid).await?;
    cluster.say(&format!("a sponsor paid the debt of {} gwei", debt / GWEI));
    Ok(())
}

/// Lets the validator that has earned most run low, and kills its node before and after its claim.
async fn collect_across_restarts(cluster: &mut TestCluster, rpc: &Rpc, first: u64) -> Result<()> {
    let mut earnings = Vec::new();
    for (node, account) in signers(cluster).into_iter().enumerate() {
        let earned = fund::ask(rpc, AndeFees::accountsCall { account }).await?.earned;
        earnings.push((earned, node, account));
    }
    let (_, node, poor) = earnings.into_iter().max().wrap_err("no validator")?;
    let l1 = l1_client(cluster)?;
    l1.call::<Value>(
        "anvil_setBalance",
        json!([payer(cluster.node(node)?)?, U256::from(LOW_BALANCE)]),
    )
    .await?;
    let lowered = l1_head(cluster).await? + 2;

    let newest = AndeFees::payoutsCall { account: poor, limit: U256::ONE };
    let started = async || Ok(fund::ask(rpc, newest.clone()).await?.pop());
    let payout = wait_until("the validator collects its earnings", BUSY, started).await?;
    let bridge = bridge(cluster)?;
    let claimed = async || Ok(bridge.claimed(payout.number).call().await?.then_some(()));
    restart(cluster, node).await?;
    wait_until("its node claims them on L1", BUSY, claimed).await?;
    restart(cluster, node).await?;
    fund::wait_reported(rpc, l1_head(cluster).await? + 2).await?;

    let mut reports = fund::reports(rpc).await?;
    reports.retain(|report| report.l1_blocks.start > first);
    let spent = accounts::audit(cluster, rpc, &reports).await?;
    // With at most 16 candidates a batch freezes the next set, so nobody calls `freezeEpoch` here.
    for purpose in [Purpose::Attest, Purpose::Record] {
        ensure!(spent.iter().any(|it| it.purpose == purpose), "no {purpose:?} was audited");
    }
    let signers = signers(cluster);
    for Spent { purpose, .. } in &spent {
        if let Purpose::Batch { fee_recipient } = purpose {
            ensure!(signers.contains(fee_recipient), "a batch names {fee_recipient}");
        }
    }
    let last = reports.last().wrap_err("no report")?.l1_blocks.end - 1;
    for node in cluster.cluster().nodes() {
        let (signer, poster) = (node.address(), payer(node)?);
        let stranded = fund::ask(rpc, AndeFees::accountsCall { account: poster }).await?.refunds;
        ensure!(stranded == 0, "the fund credited {poster}, for which no node collects");
        let received = received(cluster, node, lowered..last).await?;
        // The next payout needs another record and its delay, but a busy machine may get that far.
        let limit = U256::from(16);
        let payouts = fund::ask(rpc, AndeFees::payoutsCall { account: signer, limit }).await?;
        let (mut paid_out, mut claims) = (0, 0);
        for payout in payouts {
            if bridge.claimed(payout.number).block(last.into()).call().await? {
                (paid_out, claims) = (paid_out + i128::try_from(payout.amount)?, claims + 1);
            }
        }
        let sent = spent.iter().filter(|it| it.from == signer && it.purpose == Purpose::Claim);
        ensure!(received == paid_out && sent.count() == claims, "{signer} received {received}");
        ensure!((received > 0) == (signer == poor), "{signer} received {received}");
        let received = gwei(received);
        cluster.say(&format!(
            "posting key {poster} received {received} gwei on L1 in {claims} claims"
        ));
    }
    Ok(())
}

async fn restart(cluster: &mut TestCluster, node: usize) -> Result<()> {
    cluster.kill(node).await?;
    cluster.restart(node)?;
    cluster.wait_in_sync(BUSY).await.map(drop)
}

/// Returns the change of a node's L1 balance that its transactions' costs do not explain.
async fn received(
    cluster: &TestCluster,
    node: &Node,
    blocks: std::ops::Range<u64>,
) -> Result<i128> {
    let spent = accounts::spent(cluster, blocks.start + 1..blocks.end + 1).await?;
    let spent: i128 = spent.iter().filter(|it| it.from == node.address()).map(|it| it.wei).sum();
    Ok(change(&l1_client(cluster)?, &[payer(node)?], blocks).await? + spent)
}

/// No batch of this test is paid for, so only an epoch's first and last batches may end early.
async fn unpaid_batches_have_waited(cluster: &TestCluster) -> Result<()> {
    let (chain, mut spans) = (cluster.chain(0)?, Vec::new());
    let header = async |height| eyre::Ok(chain.block(height).await?.wrap_err("no block")?.header);
    for batch in cluster.check_batches().await?.iter().skip(1) {
        let (before, last) = (header(batch.start - 1).await?, header(batch.end).await?);
        if before.epoch == last.epoch && batch.end != cluster.heights_of(last.epoch.0).1 {
            spans.push(last.timestamp_ms - before.timestamp_ms);
        }
    }
    cluster.say(&format!("unpaid batches covered {spans:?} ms"));
    ensure!(spans.iter().min().is_some_and(|shortest| *shortest >= IDLE_INTERVAL_MS));
    Ok(())
}
