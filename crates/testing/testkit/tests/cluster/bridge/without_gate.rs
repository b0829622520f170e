//! I9: on a chain without the gate, a random history of bridge actions has no special effect.

use alloy::{
    primitives::{Address, U256, keccak256},
    providers::{Provider as _, ProviderBuilder},
    signers::local::PrivateKeySigner,
};
use ande_client::{amount::wei, wait::wait_until};
use ande_contracts::AndeGate;
use ande_deploy::genesis::account_key;
use ande_execution::{COURIER, GATE};
use ande_testkit::TestCluster;
use eyre::{ContextCompat as _, Result, ensure};
use rand::{RngExt as _, seq::SliceRandom as _};
use serde_json::{Value, json};

use super::{OUTSIDE, gate, history::queue_as_stranger, random};
use crate::{devnet::BUSY, upgrade::released_cluster};

#[derive(Clone, Copy)]
enum Step {
    Message,
    Withdrawal,
    Courier,
    Kill,
    Reorganisation,
}

#[tokio::test]
async fn no_block_changes_by_a_bit() -> Result<()> {
    use Step::{Courier, Kill, Message, Reorganisation, Withdrawal};
    let mut random = random()?;
    let mut steps = [Message, Withdrawal, Courier, Kill, Reorganisation].repeat(2);
    steps.shuffle(&mut random);
    released_cluster()
        .await?
        .observed(async |cluster| {
            pay(cluster, account_key(0)?, COURIER, wei(1)).await?;
            let mut sent = U256::ZERO;
            for step in steps {
                sent += take(cluster, step, U256::from(random.random::<u32>())).await?;
            }
            let (top, l2) = (cluster.wait_in_sync(BUSY).await?, gate(cluster)?.provider().clone());
            ensure!(l2.get_balance(GATE).await? == sent, "the gate is no plain account");
            for height in 1..=top {
                let block = l2.get_block(height.into()).await?.wrap_err("block lost")?;
                ensure!(block.header.mix_hash.is_zero(), "block {height} has a root");
            }
            cluster.wait_batched(top, BUSY).await?;
            let equal = cluster.check_agreement().await?.len();
            cluster.say(&format!("{equal} equal blocks"));
            Ok(())
        })
        .await
}

/// Returns the ether that went to the address of the gate.
async fn take(cluster: &mut TestCluster, step: Step, amount: U256) -> Result<U256> {
    match step {
        Step::Withdrawal => return pay(cluster, account_key(0)?, GATE, amount).await,
        Step::Courier => {
            let courier = PrivateKeySigner::from_bytes(&keccak256("ANDE courier"))?;
            return pay(cluster, courier, GATE, amount).await;
        }
        Step::Message => {
            let (index, rpc) =
                (cluster.coordinator()?.forcedState().call().await?.tail, cluster.rpc(0)?);
            queue_as_stranger(cluster).await?;
            wait_until("the message is skipped", BUSY, async || {
                let entry: Value = rpc.call("ande_forcedTransaction", json!([index])).await?;
                Ok((entry["status"] == "skipped").then_some(()))
            })
            .await?;
        }
        Step::Kill => restart_all(cluster).await?,
        Step::Reorganisation => {
            cluster.l1()?.raw_request("anvil_reorg".into(), json!([1, []])).await?
        }
    }
    Ok(U256::ZERO)
}

/// Sends ether with the calldata of a withdrawal.
async fn pay(
    cluster: &TestCluster,
    from: PrivateKeySigner,
    to: Address,
    amount: U256,
) -> Result<U256> {
    let provider =
        ProviderBuilder::new().wallet(from).connect_http(cluster.node(0)?.rpc_url().parse()?);
    let sent = AndeGate::new(to, &provider).withdraw(OUTSIDE).value(amount).send().await?;
    ensure!(sent.get_receipt().await?.status());
    Ok(amount)
}

/// Kills all nodes, and starts them again.
async fn restart_all(cluster: &mut TestCluster) -> Result<()> {
    let height = cluster.height().await;
    for node in 0..cluster.size() {
        cluster.kill(node).await?;
    }
    for node in 0..cluster.size() {
        cluster.restart(node)?;
    }
    cluster.wait_height(0, height + 2, BUSY).await
}
