//! A quorum delivers a deposit whose entry the queue never had.

use alloy::{
    primitives::{Bytes, U64},
    providers::Provider as _,
    sol_types::SolCall as _,
};
use ande_contracts::AndeGate;
use ande_devnet::{L2_CHAIN_ID, wait_until, wei};
use ande_primitives::{ForcedTransaction, forced_accumulator};
use ande_store::{ChainIdentity, Store};
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

use super::{INSIDE, addresses, arrived, deposit, forgery::forge_root, gate, mismatches};
use crate::{devnet::BUSY, eras::rewind};

#[tokio::test]
async fn the_guardian_learns_the_last_block_before_an_invented_deposit() -> Result<()> {
    TestCluster::start(Plan { bridge: true, ..Plan::default() })
        .await?
        .observed(async |cluster| {
            deposit(cluster, 0).await?;
            arrived(cluster).await?;
            let honest = gate(cluster)?.provider().get_balance(INSIDE).await?;
            cluster.wait_in_sync(BUSY).await?;
            for node in 1..cluster.size() {
                cluster.kill(node).await?;
                invent_entry(cluster, node).await?;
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
            forge_root(cluster, wei(1)).await?;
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

/// Adds an entry of the bridge to the queue of a stopped node.
async fn invent_entry(cluster: &TestCluster, node: usize) -> Result<()> {
    let contracts = cluster.cluster().contracts();
    let identity = ChainIdentity {
        l1_chain_id: gate(cluster)?.otherChainId().call().await?,
        consensus: contracts.consensus,
        coordinator: contracts.coordinator,
        l2_chain_id: L2_CHAIN_ID,
        genesis_hash: cluster.rpc(0)?.block(0).await?.wrap_err("no genesis")?.hash,
    };
    let store = Store::open(&cluster.node(node)?.dir().join("data"), identity).await?;
    let last = store.forced(0, usize::MAX).await?.pop().wrap_err("the deposit is not stored")?;
    let message = AndeGate::Message { number: 1, to: INSIDE, amount: wei(1), ..Default::default() };
    let raw = Bytes::from(AndeGate::deliverCall { message }.abi_encode());
    let (sender, index) = (addresses(cluster)?.bridge, last.index + 1);
    let acc = forced_accumulator(last.acc, sender, index, last.l1_block, last.enqueued_at, &raw);
    store.put_forced(&[ForcedTransaction { index, sender, acc, raw, ..last }]).await?;
    store.close().await;
    Ok(())
}
