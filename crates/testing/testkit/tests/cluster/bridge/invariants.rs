//! The invariants of `docs/spec/bridge.md`, read from both chains of a cluster.

use std::io::Write as _;

use alloy::{primitives::U256, providers::Provider as _, rpc::types::Log};
use ande_client::{amount::wei, wait::wait_until};
use ande_contracts::{AndeRewards, AndeToken};
use ande_devnet::{Account, BANK_KEY, cli_binary, fund};
use ande_execution::{COURIER, GATE};
use ande_testkit::TestCluster;
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};
use tokio::process::Command;

use super::{INSIDE, OUTSIDE, addresses, bridge, gate, mismatches};
use crate::{
    devnet::BUSY,
    eras::{HOUR, send},
    rebuild::wait_final,
};

const PER_EPOCH: u64 = 1_000_003;

/// While nothing is under way.
pub(super) async fn check_sums(cluster: &TestCluster) -> Result<String> {
    let (bridge, gate, reserve) = (bridge(cluster)?, gate(cluster)?, wei(1_000_000_000));
    let (l1, l2) = (bridge.provider(), gate.provider());
    let deposits = bridge.Sent_filter().from_block(0).query().await?;
    let withdrawals = gate.Sent_filter().from_block(0).query().await?;
    let deposited: U256 = deposits.iter().map(|(sent, _)| sent.amount).sum();
    let owed = bridge.owed(OUTSIDE).call().await?;
    let withdrawn: U256 = withdrawals.iter().map(|(sent, _)| sent.amount).sum::<U256>() - owed;
    let has = (l2.get_balance(INSIDE).await?, l1.get_balance(OUTSIDE).await?);
    ensure!(has == (deposited, withdrawn), "users have {has:?} of {deposited} and {withdrawn}");
    let held = l1.get_balance(*bridge.address()).await? - owed;
    ensure!(
        held + owed == deposited - withdrawn && held + l2.get_balance(GATE).await? == reserve,
        "I1"
    );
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
    let alarms = cluster.attester_counter(0, "ande_bridge_mismatches_total").await?;
    ensure!(alarms == 0, "I5, by the attester");
    check_days(cluster).await?;
    Ok(format!(
        "{} deposits, {} withdrawals, {held} wei held and as many on the rollup",
        deposits.len(),
        withdrawals.len()
    ))
}

/// I6: a day releases a tenth of what was held at its first payment, or 10 ether. A released debt may
/// be collected on a later day.
async fn check_days(cluster: &TestCluster) -> Result<()> {
    let bridge = bridge(cluster)?;
    let deposits = bridge.Sent_filter().from_block(0).query().await?;
    let place = |log: &Log| (log.block_number, log.log_index);
    let (mut today, mut left, mut paid) = (0, U256::ZERO, U256::ZERO);
    let mut owed = U256::ZERO;
    for (payment, log) in bridge.Paid_filter().from_block(0).query().await? {
        let day = log.block_timestamp.wrap_err("of no time")? / 86_400;
        if day != today {
            let before = deposits.iter().filter(|(_, sent)| place(sent) < place(&log));
            let held = before.map(|(sent, _)| sent.amount).sum::<U256>() - paid;
            (today, left) = (day, left.min(owed) + wei(10).max(held / U256::from(10)));
        }
        left = left.checked_sub(payment.paid).wrap_err("I6")?;
        paid += payment.paid;
        if payment.to == OUTSIDE {
            owed = payment.owed;
        }
    }
    Ok(())
}

/// I7: what the limit has held back of the last withdrawal gets out, with 10 ether a day or more.
pub(super) async fn collect_all(cluster: &TestCluster) -> Result<()> {
    let (bridge, last) = (bridge(cluster)?, gate(cluster)?.sent().call().await? - 1);
    let mut owed = bridge.owed(OUTSIDE).call().await?;
    ensure!(!owed.is_zero(), "the limit has held nothing back");
    let mut key = tempfile::NamedTempFile::new()?;
    key.write_all(BANK_KEY.as_bytes())?;
    let (l1, l2) = (cluster.cluster().l1_url(), cluster.node(0)?.rpc_url());
    let mut claim = Command::new(cli_binary()?);
    claim.args(["bridge", "claim", &last.to_string(), "--wait", "--l1-rpc", &l1, "--node", &l2]);
    claim.arg("--key").arg(key.path());
    while !owed.is_zero() {
        let backlog = bridge.backlog().call().await?;
        cluster.pass_on_l1(HOUR * 24).await?;
        wait_until("a validator applies the new day's limit", BUSY, async || {
            Ok((backlog.is_zero() || bridge.backlog().call().await? < backlog).then_some(()))
        })
        .await?;
        let claimed = claim.output().await?;
        let before = std::mem::replace(&mut owed, bridge.owed(OUTSIDE).call().await?);
        ensure!(claimed.status.code() == Some(if owed.is_zero() { 0 } else { 3 }), "{claimed:?}");
        ensure!(owed <= before.saturating_sub(wei(10)), "I7");
    }
    Ok(())
}

/// Makes program 1, and returns its first epoch.
pub(super) async fn fund_rewards(cluster: &TestCluster) -> Result<u64> {
    let (token, rewards) =
        (cluster.cluster().contracts().token, addresses(cluster)?.rewards.to_string());
    let bank = Account::bank(&cluster.cluster().l1_url())?;
    fund(&bank, token, bank.address(), 1).await?;
    let (token, pay) = (token.to_string(), PER_EPOCH.to_string());
    send(cluster, &token, &["approve(address,uint256)", &rewards, "1ether"]).await?;
    let length = cluster.heights_of(1).0;
    let first = (cluster.height().await + length / 2) / length + 1;
    send(
        cluster,
        &rewards,
        &["fund(address,uint64,uint32,uint96)", &token, &first.to_string(), "1000", &pay],
    )
    .await?;
    Ok(first)
}

/// I8: every member of every closed epoch claims.
pub(super) async fn check_rewards(cluster: &TestCluster, first: u64) -> Result<String> {
    wait_final(cluster, cluster.heights_of(first + 1).0).await?;
    let (consensus, l1) = (cluster.consensus()?, cluster.l1()?);
    let rewards = AndeRewards::new(addresses(cluster)?.rewards, &l1);
    let token = AndeToken::new(cluster.cluster().contracts().token, &l1);
    let mut paid = Vec::new();
    for epoch in first..consensus.currentEpoch().call().await? {
        let before = token.balanceOf(*rewards.address()).call().await?;
        for (place, member) in (0..).zip(consensus.getValidatorSet(epoch).call().await?) {
            let claim = rewards.claim(U256::ONE, member.id, vec![epoch], vec![place]);
            ensure!(claim.send().await?.get_receipt().await?.status());
            ensure!(claim.call().await.is_err(), "I8: epoch {epoch} pays twice");
        }
        paid.push((before - token.balanceOf(*rewards.address()).call().await?).to::<u64>());
    }
    ensure!(paid.iter().max().is_some_and(|most| (1..=PER_EPOCH).contains(most)), "I8: {paid:?}");
    Ok(format!("epochs paid {paid:?} of {PER_EPOCH} each"))
}
