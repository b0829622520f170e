//! A running chain switches fees on, and every way to get its state gives the same fund.

use std::{fs, path::Path};

use alloy::{primitives::Address, rpc::types::Header};
use ande_client::{rpc::Rpc, wait::wait_until};
use ande_deploy::genesis::genesis_file;
use ande_primitives::fees::{AndeFees, FUND, FeeParams};
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

use super::{
    GWEI,
    accounts::{self, l1_head},
    entry, fund,
    l1_price::L1Price,
    plan,
    users::{self, Action, STORAGE, Tip},
};
use crate::{
    devnet::BUSY,
    eras::{HOUR, in_era, send},
    forks::{first_block_of, now},
    rebuild::{restore_one, verify_up_to},
    snapshot::replace_data,
};

/// The validator that gets the new genesis file too late.
const LATE: usize = 3;
/// About ten steps below the gas limit of block 0.
const GAS_LIMIT: u64 = 99_000_000;

#[tokio::test]
async fn a_chain_switches_fees_on_and_refunds_once_through_eras_and_restores() -> Result<()> {
    TestCluster::start(Plan { fees: Some(json!([])), ..plan(json!({})) })
        .await?
        .observed(async |cluster| {
            let (_price, rpc) = (L1Price::hold(cluster, GWEI).await?, users::client(cluster, 0)?);
            let first = switch_without_one_validator(cluster).await?;
            users::send(&rpc, &[Action::Transfer], Tip::Suggested).await?;
            check_headers(cluster, &rpc, first).await?;
            cluster.wait_batched(cluster.height().await, BUSY).await?;
            reorg_out_a_refund(cluster, &rpc).await?;

            let top = cluster.wait_in_sync(BUSY).await?;
            verify_up_to(cluster, top).await?;
            restore_one(cluster, 2).await?;
            replace_data(cluster).await?;
            forced_transactions_ignore_the_floor(cluster, &rpc).await?;

            // Without the votes of the two rebuilt nodes there would be no further report.
            fund::wait_reported(&rpc, l1_head(cluster).await?).await?;
            cluster.wait_in_sync(BUSY).await?;
            // The first report refunds no maintenance calls.
            accounts::audit(cluster, &rpc, &fund::reports(&rpc).await?[1..]).await?;
            cluster.check_invariants(&[]).await.map(drop)
        })
        .await
}

/// Adds members to `config` in the genesis file that the nodes of a directory share.
pub(crate) fn schedule(dir: &Path, lists: &[(&str, Value)]) -> Result<()> {
    let mut genesis: Value = serde_json::from_slice(&fs::read(genesis_file(dir))?)?;
    for (key, entry) in lists {
        genesis["config"][key] = json!([entry]);
    }
    Ok(fs::write(genesis_file(dir), genesis.to_string())?)
}

/// Returns the height of the first block with fees.
async fn switch_without_one_validator(cluster: &mut TestCluster) -> Result<u64> {
    // Without these three no block is made, however long they take to start.
    for node in 0..LATE {
        cluster.stop(node).await?;
    }
    cluster.stop_attester(0).await?;
    let time = now() + 5;
    // With this target, one large transaction raises the floor by all 20 doublings.
    let fees = json!({ "idleIntervalMs": 3_000, "gasTarget": 100_000, "doubling": 7 });
    let gas_limit = json!({ "time": time, "gasLimit": GAS_LIMIT });
    schedule(cluster.dir(), &[("fees", entry(time, fees)), ("gasLimits", gas_limit)])?;
    (0..LATE).try_for_each(|node| cluster.restart(node))?;
    cluster.restart_attester(0)?;

    let upgrade = wait_until("node-1 names the validator that is not ready", BUSY, async || {
        let status = cluster.status(0).await.unwrap_or_default();
        let mut upgrades = status["forks"]["upgrades"].as_array().into_iter().flatten();
        let is_fees = |it: &Value| it["fork"].as_str().is_some_and(|it| it.starts_with("fees"));
        Ok(upgrades.find(|it| is_fees(it) && it["unheard"] == json!([])).cloned())
    })
    .await?;
    cluster.say(&format!("readiness: {upgrade}"));
    let not_ready = upgrade["not_ready"].as_array().wrap_err("no list")?;
    ensure!(not_ready.len() == 1 && not_ready[0].to_string().contains("node-4"), "{upgrade}");

    let rpc = users::client(cluster, 0)?;
    wait_until("a block has the time of the switch", BUSY, async || {
        Ok(rpc.block("latest").await?.filter(|block| block.timestamp.0 >= time))
    })
    .await?;
    let first = first_block_of(cluster, time).await?;
    cluster.wait_height(0, first + 2, BUSY).await?;
    let stopped = cluster.rpc(LATE)?.height().await?;
    ensure!(stopped < first, "fees begin with block {first}, and node-4 is at {stopped}");
    cluster.stop(LATE).await?;
    cluster.restart(LATE)?;
    cluster.wait_in_sync(BUSY).await?;
    Ok(first)
}

async fn check_headers(cluster: &TestCluster, rpc: &Rpc, first: u64) -> Result<()> {
    let header = async |height: u64| -> Result<(Address, u64)> {
        let request = json!([format!("{height:#x}"), false]);
        let header: Header = rpc.call("eth_getBlockByNumber", request).await?;
        Ok((header.beneficiary, header.gas_limit))
    };
    let (beneficiary, before) = header(first - 1).await?;
    ensure!(beneficiary != FUND && before == header(0).await?.1);
    cluster.wait_height(0, first + 12, BUSY).await?;
    let mut limits = vec![before];
    for height in first..=first + 12 {
        let ((beneficiary, limit), parent) = (header(height).await?, limits[limits.len() - 1]);
        ensure!(beneficiary == FUND, "block {height} pays {beneficiary}");
        ensure!(limit < parent || limit == GAS_LIMIT, "{limit} follows {limits:?}");
        ensure!(parent - limit < parent / 1_024, "{limit} follows {limits:?}");
        limits.push(limit);
    }
    cluster.say(&format!("fees begin with block {first}; gas limits: {limits:?}"));
    ensure!(limits.last() == Some(&GAS_LIMIT));
    Ok(())
}

/// The refund of the last batch is in a block that is never posted, so the next era must report it
/// again.
async fn reorg_out_a_refund(cluster: &mut TestCluster, rpc: &Rpc) -> Result<()> {
    fund::wait_reported(rpc, 0).await?;
    accounts::next_batch(cluster, cluster.cluster().tip().await?.batchIndex).await?;
    cluster.fund_nodes(0).await?;
    fund::wait_reported(rpc, l1_head(cluster).await? + 2).await?;
    let first = cluster.cluster().tip().await?.endHeight + 1;
    let mut lost = fund::reports(rpc).await?;
    lost.retain(|report| report.height >= first && !report.refunds.is_empty());
    ensure!(!lost.is_empty(), "every refund is in a posted block");

    for node in 0..cluster.size() {
        cluster.kill(node).await?;
    }
    cluster.pass_on_l1(25 * HOUR).await?;
    let consensus = cluster.cluster().contracts().consensus.to_string();
    send(cluster, &consensus, &["declareHalt()"]).await?;
    cluster.fund_nodes(100).await?;
    (0..cluster.size()).try_for_each(|node| cluster.restart(node))?;
    cluster.relaunch(BUSY).await?;
    in_era(cluster, 1, first).await?;
    fund::wait_reported(rpc, l1_head(cluster).await?).await?;
    cluster.say(&format!("era 1 replaced {} reports with refunds", lost.len()));
    Ok(())
}

async fn forced_transactions_ignore_the_floor(cluster: &TestCluster, rpc: &Rpc) -> Result<()> {
    let price = u128::from(FeeParams::default().min_fee);
    let is_calm = async || Ok((users::floor(rpc).await? == price).then_some(()));
    wait_until("the floor is at its minimum", BUSY, is_calm).await?;
    users::force(cluster, &[Action::Slots(40); 20]).await?;
    let excess = fund::ask(rpc, AndeFees::excessCall {}).await?;
    ensure!(excess == 0 && users::floor(rpc).await? == price, "the excess is {excess} ms");
    cluster.say("20 forced transactions of 940,000 gas left the floor at its minimum");

    users::send(rpc, STORAGE, Tip::Suggested).await?;
    users::force(cluster, &[Action::Transfer]).await?;
    let factor = users::floor(rpc).await? / price;
    cluster.say(&format!("a forced transfer without a tip ran at {factor} times the lowest floor"));
    ensure!(factor > 100);
    Ok(())
}
