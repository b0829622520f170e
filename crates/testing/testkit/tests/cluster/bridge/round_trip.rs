//! A deposit and a withdrawal, in two halves, so that a test can do other work during the delay.

use alloy::providers::Provider as _;
use ande_client::{amount::wei, wait::wait_until};
use ande_contracts::AndeGate;
use ande_devnet::Account;
use ande_execution::GATE;
use ande_testkit::TestCluster;
use eyre::{Result, ensure};
use serde_json::{Value, json};

use super::{INSIDE, OUTSIDE, bridge, deposit};
use crate::devnet::BUSY;

/// Deposits ether and withdraws some of it, both through `node`.
pub(crate) async fn deposit_and_withdraw(cluster: &TestCluster, node: usize) -> Result<()> {
    let l2 = Account::bank(&cluster.node(node)?.rpc_url())?;
    deposit(cluster, 0).await?;
    wait_until("the deposit arrives", BUSY, async || {
        Ok((l2.provider().get_balance(INSIDE).await? > wei(19)).then_some(()))
    })
    .await?;
    let gate = AndeGate::new(GATE, l2.provider());
    let withdrawal = gate.withdraw(OUTSIDE).value(wei(1)).into_transaction_request();
    l2.send("withdraw", withdrawal).await.map(drop)
}

/// Waits until the validators have recorded the withdrawal's attested root, and claims it.
pub(crate) async fn claim(cluster: &TestCluster, node: usize) -> Result<()> {
    let rpc = cluster.rpc(node)?;
    let input = wait_until("the withdrawal is ready", BUSY, async || {
        let proof: Value = rpc.call("ande_getMessageProof", json!([0])).await?;
        Ok(proof["claim"].as_str().filter(|_| proof["state"] == "ready").map(str::to_owned))
    })
    .await?;
    let request = alloy::rpc::types::TransactionRequest::default()
        .to(*bridge(cluster)?.address())
        .input(input.parse::<alloy::primitives::Bytes>()?.into());
    Account::bank(&cluster.cluster().l1_url())?.send("claim", request).await?;
    ensure!(cluster.l1()?.get_balance(OUTSIDE).await? == wei(1), "the claim paid another amount");
    cluster.say("20 ether were deposited, and 1 ether was withdrawn and claimed");
    Ok(())
}
