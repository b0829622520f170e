//! A quorum delivers a deposit that the bridge never sent.

use std::path::Path;

use alloy::{
    primitives::{Bytes, U64},
    providers::Provider as _,
    sol_types::SolCall as _,
};
use ande_client::{amount::wei, wait::wait_until};
use ande_contracts::AndeGate;
use ande_deploy::genesis::L2_CHAIN_ID;
use ande_primitives::{ForcedTransaction, forced_accumulator};
use ande_store::{ChainIdentity, Store};
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

use super::{INSIDE, addresses, arrived, bridge, deposit, forgery::forge_batch, gate, mismatches};
use crate::{devnet::BUSY, eras::rewind};

#[tokio::test]
async fn the_guardian_learns_the_last_block_before_an_invented_deposit() -> Result<()> {
    TestCluster::start(Plan { bridge: true, ..Plan::default() })
        .await?
        .observed(async |cluster| {
            deposit(cluster, 0).await?;
            arrived(cluster).await?;
            let honest = gate(cluster)?.provider().get_balance(INSIDE).await?;
            record_again_after_a_strike(cluster).await?;
            cluster.wait_in_sync(BUSY).await?;
            // The attester's queue has the entry too, as if a replaced coordinator had invented it.
            cluster.stop_attester(0).await?;
            invent_entry(cluster, cluster.attester(0)?.dir()).await?;
            cluster.restart_attester(0)?;
            for node in 1..cluster.size() {
                cluster.kill(node).await?;
                invent_entry(cluster, cluster.node(node)?.dir()).await?;
            }
            let refused = format!("{:?}", rewind(cluster, 1, &["1"]).await);
            ensure!(refused.contains("has found no forgery"), "{refused}");
            (1..cluster.size()).try_for_each(|node| cluster.restart(node))?;
            let forged = wait_until("the honest node follows", BUSY, async || {
                let received = gate(cluster)?.Received_filter().from_block(0).query().await?;
                Ok(received.get(1).and_then(|(_, log)| log.block_number))
            });
            let forged = forged.await?;
            cluster.wait_height(0, forged + 3, BUSY).await?;
            attester_reports(cluster, "not the first 2 messages that the bridge sent").await?;
            forge_batch(cluster, wei(1)).await?;
            let finding = format!("forged deposits after block {}, up to {forged}", forged - 1);
            let log = cluster.node(0)?.dir().join("node.log");
            let said = async || Ok(std::fs::read_to_string(&log)?.contains(&finding).then_some(()));
            wait_until(&finding, BUSY, said).await?;

            // It could not find that again without the settlement chain.
            cluster.processes().anvil().stop().await?;
            cluster.kill(0).await?;
            for _ in 0..2 {
                rewind(cluster, 0, &[&(forged - 1).to_string()]).await?;
            }
            cluster.restart(0)?;
            let found = wait_until("it answers", BUSY, async || Ok(mismatches(cluster, 0).await));
            ensure!(found.await? > 0, "the findings are lost");
            let proof = cluster
                .rpc(0)?
                .call::<Value>("eth_getProof", json!([INSIDE, [], U64::from(forged - 1)]))
                .await?;
            ensure!(proof["balance"] == json!(honest), "{proof}");
            Ok(())
        })
        .await
}

/// The validators record the state although no withdrawal waits, and do so again once a
/// strike is lifted.
async fn record_again_after_a_strike(cluster: &TestCluster) -> Result<()> {
    let bridge = bridge(cluster)?;
    let recorded = async |count: usize| {
        wait_until("the validators record the state", BUSY, async || {
            let mut records = bridge.Recorded_filter().from_block(0).query().await?;
            Ok((records.len() >= count).then(|| records.swap_remove(count - 1).0.batchIndex))
        })
        .await
    };
    let struck = recorded(1).await?;
    let strike = bridge.strike(struck).send().await?.get_receipt().await?;
    let lift = bridge.lift().send().await?.get_receipt().await?;
    ensure!(strike.status() && lift.status() && recorded(2).await? >= struck);
    let newest: Value = cluster.rpc(0)?.call("ande_getBridgeRecord", json!([])).await?;
    let attester = cluster.attester(0)?.rpc()?;
    let signed = wait_until("the attester signs the newest settled batch", BUSY, async || {
        Ok(attester
            .call::<Option<Value>>("ande_getAttestation", json!([newest["batchIndex"]]))
            .await?)
    });
    ensure!(signed.await?["claim"] == newest["claim"], "{newest}");
    let unsettled: Value = attester.call("ande_getAttestation", json!([u64::MAX])).await?;
    ensure!(unsettled.is_null(), "{unsettled}");
    Ok(())
}

/// Waits until the attester rejects requests with a finding, and a validator's metrics show that.
pub(super) async fn attester_reports(cluster: &TestCluster, finding: &str) -> Result<()> {
    let (attester, address) = (cluster.attester(0)?.rpc()?, cluster.attester_key(0)?.address());
    wait_until(&format!("the attester reports: {finding}"), BUSY, async || {
        let said = attester.call::<Value>("ande_getAttestation", json!([1])).await;
        Ok(format!("{said:?}").contains(finding).then_some(()))
    })
    .await?;
    let disagrees = format!("ande_bridge_attester_disagrees{{attester=\"{address}\"}}");
    wait_until("AndeAttesterDisagrees's condition holds", BUSY, async || {
        Ok(cluster.counter(0, &disagrees).await.ok().filter(|flag| *flag == 1).map(drop))
    })
    .await
}

/// Opens the database of a stopped node.
pub(super) async fn open_store(cluster: &TestCluster, node: &Path) -> Result<Store> {
    let contracts = cluster.cluster().contracts();
    let identity = ChainIdentity {
        l1_chain_id: gate(cluster)?.otherChainId().call().await?,
        consensus: contracts.consensus,
        coordinator: contracts.coordinator,
        l2_chain_id: L2_CHAIN_ID,
        genesis_hash: cluster.rpc(0)?.block(0).await?.wrap_err("no genesis")?.hash,
    };
    Ok(Store::open(&node.join("data"), identity).await?)
}

/// Adds an entry of the bridge to the queue of a stopped node.
async fn invent_entry(cluster: &TestCluster, node: &Path) -> Result<()> {
    let store = open_store(cluster, node).await?;
    let last = store.forced(0, usize::MAX).await?.pop().wrap_err("the deposit is not stored")?;
    let message = AndeGate::Message { number: 1, to: INSIDE, amount: wei(1), ..Default::default() };
    let raw = Bytes::from(AndeGate::deliverCall { message }.abi_encode());
    let (sender, index) = (addresses(cluster)?.bridge, last.index + 1);
    let acc = forced_accumulator(last.acc, sender, index, last.l1_block, last.enqueued_at, &raw);
    store.put_forced(&[ForcedTransaction { index, sender, acc, raw, ..last }]).await?;
    store.close().await;
    Ok(())
}
