//! The invariants of `docs/spec/bridge.md`, read from both chains of a cluster.

use alloy::{primitives::U256, providers::Provider as _};
use ande_client::amount::wei;
use ande_contracts::{AndeRewards, AndeToken};
use ande_devnet::{Account, fund};
use ande_execution::{COURIER, GATE};
use ande_testkit::TestCluster;
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

use super::{INSIDE, OUTSIDE, addresses, bridge, gate, mismatches};
use crate::{eras::send, rebuild::wait_final};

const PER_EPOCH: u64 = 1_000_003;

/// While nothing is under way.
pub(super) async fn check_sums(cluster: &TestCluster) -> Result<String> {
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
    let alarms = cluster.attester_counter(0, "ande_bridge_mismatches_total").await?;
    ensure!(alarms == 0, "I5, by the attester");
    Ok(format!(
        "{} deposits, {} withdrawals, {held} wei held and as many on the rollup",
        deposits.len(),
        withdrawals.len()
    ))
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
