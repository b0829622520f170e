//! I9: a chain without the gate in a random history of what would mean something to one with it. With the
//! released program two validators run that one, so every block needs the votes of both.

use alloy::{
    primitives::{Address, U256, keccak256},
    providers::{Provider as _, ProviderBuilder},
    signers::local::PrivateKeySigner,
};
use ande_contracts::AndeGate;
use ande_devnet::{account_key, wait_until, wei};
use ande_execution::{COURIER, GATE};
use ande_testkit::TestCluster;
use eyre::{ContextCompat as _, Result, ensure};
use rand::{Rng as _, seq::SliceRandom as _};
use serde_json::{Value, json};

use super::{OUTSIDE, gate, history::queue_as_stranger, random};
use crate::{
    devnet::BUSY,
    released::Release,
    upgrade::{released_cluster, released_node},
};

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
    released_cluster(Release::V0_1)
        .await?
        .observed(async |cluster| {
            restart_mixed(cluster).await?;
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
            let (equal, is_mixed) =
                (cluster.check_agreement().await?.len(), released_node().is_some());
            cluster.say(&format!(
                "{equal} equal blocks; two nodes of the released program: {is_mixed}"
            ));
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
        Step::Kill => restart_mixed(cluster).await?,
        Step::Reorganisation => {
            cluster.l1()?.raw_request("anvil_reorg".into(), json!([1, []])).await?
        }
    }
    Ok(U256::ZERO)
}

/// With the input of a withdrawal.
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

/// After kill -9 of all nodes the first two run this program.
async fn restart_mixed(cluster: &mut TestCluster) -> Result<()> {
    let height = cluster.height().await;
    for node in 0..cluster.size() {
        cluster.kill(node).await?;
    }
    for node in 0..cluster.size() {
        cluster.processes().use_program(released_node().filter(|_| node >= 2));
        cluster.restart(node)?;
    }
    cluster.wait_height(0, height + 2, BUSY).await
}
