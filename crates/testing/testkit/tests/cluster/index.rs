//! A node with the log index returns the same logs as a node without it.

use std::time::Duration;

use alloy::{
    consensus::TxEip1559,
    primitives::{B256, TxKind, U64},
};
use ande_client::wait::wait_until;
use ande_deploy::genesis::{L2_CHAIN_ID, account_key};
use ande_devnet::sign;
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};
use serde_json::{Value, json};

use crate::{
    eras::{HOUR, in_era, send},
    rebuild::wait_final_at,
};

const LIMIT: Duration = Duration::from_secs(120);
const INDEXED: usize = 0;
const UNINDEXED: usize = 1;
/// The number of blocks after which the index writes to disk.
const GROUP: u64 = 64;
/// The cluster's health check uses the first funded accounts.
const FIRST_ACCOUNT: usize = 100;
const PRUNING: [(&str, &str); 2] =
    [("ANDE_EVM__HISTORY_BLOCKS", "2"), ("ANDE_EVM__RECEIPT_BLOCKS", "2")];

/// Kills a node with SIGKILL, starts it with more settings, and waits until it has caught up.
async fn crash(cluster: &mut TestCluster, node: usize, settings: &[(&str, &str)]) -> Result<()> {
    let height = cluster.height().await;
    cluster.kill(node).await?;
    let index = (node == UNINDEXED).then_some(("ANDE_EVM__INDEX", "false"));
    let env = settings.iter().copied().chain(index);
    let env: Vec<_> = env.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    cluster.processes().start_node_with(node, &env)?;
    cluster.wait_height(node, height, LIMIT).await
}

fn any_topic(rng: &mut StdRng) -> u8 {
    rng.random_range(1..6)
}

/// Has an unused account emit random logs, and returns the block with the last of them.
async fn emit(cluster: &TestCluster, rng: &mut StdRng, account: usize) -> Result<u64> {
    const PUSH0: u8 = 0x5f;
    const PUSH1: u8 = 0x60;
    const LOG2: u8 = 0xa2;
    let (rpc, key, mut last) =
        (cluster.rpc(INDEXED)?, account_key(FIRST_ACCOUNT + account)?, B256::ZERO);
    for nonce in 0..12 {
        let logs =
            (0..3).flat_map(|_| [PUSH1, any_topic(rng), PUSH1, any_topic(rng), PUSH0, PUSH0, LOG2]);
        let creation = TxEip1559 {
            chain_id: L2_CHAIN_ID,
            nonce,
            gas_limit: 100_000,
            max_fee_per_gas: 10_000_000_000,
            max_priority_fee_per_gas: 1_000_000_000,
            to: TxKind::Create,
            input: logs.collect(),
            ..TxEip1559::default()
        };
        let signed = sign(&key, creation)?;
        cluster.submit(&rpc, &signed).await?;
        last = signed.hash;
    }
    wait_until("the logs are in a block", LIMIT, async || Ok(rpc.transaction_height(last).await?))
        .await
}

/// Waits until both nodes have block `last`, and compares random filters from block `first` to it.
async fn compare(cluster: &TestCluster, rng: &mut StdRng, first: u64, last: u64) -> Result<()> {
    cluster.wait_height(UNINDEXED, last, LIMIT).await?;
    wait_until("the index has the blocks", LIMIT, async || {
        Ok((cluster.counter(INDEXED, "ande_index_height").await? >= last).then_some(()))
    })
    .await?;
    ensure!(cluster.counter(UNINDEXED, "ande_index_height").await? == 0, "the index is not off");
    ensure!(cluster.counter(INDEXED, "ande_index_rebuilds_total").await? == 0, "it was rebuilt");
    let (indexed, unindexed) = (cluster.rpc(INDEXED)?, cluster.rpc(UNINDEXED)?);
    let range = json!({ "fromBlock": U64::from(first), "toBlock": U64::from(last) });
    let (all, mut found) = (unindexed.call::<Vec<Value>>("eth_getLogs", json!([range])).await?, 0);
    for _ in 0..20 {
        let (mut filter, log) = (range.clone(), all.choose(rng).wrap_err("there are no logs")?);
        let topic = B256::with_last_byte(any_topic(rng));
        filter["topics"] = match rng.random_range(0..3) {
            0 => json!([topic]),
            1 => json!([null, [topic, log["topics"][1]]]),
            _ => json!([log["topics"][0], topic]),
        };
        if rng.random_ratio(1, 3) {
            filter["address"] = log["address"].clone();
        }
        let expected: Vec<Value> = unindexed.call("eth_getLogs", json!([filter])).await?;
        let got: Vec<Value> = indexed.call("eth_getLogs", json!([filter])).await?;
        ensure!(got == expected, "{filter}: {got:?}, not {expected:?}");
        found += got.len();
    }
    ensure!(found > 0, "no filter matches a log");
    cluster.say(&format!("both nodes return the same {found} logs of blocks {first} to {last}"));
    Ok(())
}

async fn oldest_logs(cluster: &TestCluster, node: usize) -> Result<u64> {
    let kept: Value = cluster.rpc(node)?.call("eth_capabilities", json!([])).await?;
    Ok(serde_json::from_value::<U64>(kept["logs"]["oldestBlock"].clone())?.to())
}

#[tokio::test]
async fn the_index_changes_no_response_after_a_crash_a_new_era_and_pruning() -> Result<()> {
    let block_time = Duration::from_millis(100);
    let plan = Plan { stakes: vec![1000; 2], block_time, heartbeat: block_time, ..Plan::default() };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            let rng = &mut StdRng::seed_from_u64(1);
            crash(cluster, UNINDEXED, &[]).await?;
            let posted = emit(cluster, rng, 0).await?;
            cluster.wait_batched(posted, LIMIT).await?;

            // These logs reach the index's disk, but never L1.
            cluster.fund_nodes(0).await?;
            let written = emit(cluster, rng, 1).await?.next_multiple_of(GROUP);
            cluster.wait_height(INDEXED, written, LIMIT).await?;
            compare(cluster, rng, 0, written).await?;
            let last = emit(cluster, rng, 2).await?;
            crash(cluster, INDEXED, &[]).await?;
            compare(cluster, rng, 0, last).await?;

            let consensus = cluster.cluster().contracts().consensus.to_string();
            cluster.pass_on_l1(HOUR * 25).await?;
            send(cluster, &consensus, &["declareHalt()"]).await?;
            let kept = cluster.coordinator()?.tip().call().await?.endHeight;
            ensure!(kept < written, "the new era reorgs nothing that the index has written");
            cluster.pass_on_l1(HOUR * 72).await?;
            cluster.fund_nodes(100).await?;
            cluster.relaunch(LIMIT).await?;
            in_era(cluster, 1, kept + 1).await?;
            let last = emit(cluster, rng, 3).await?.max(written + 1);
            compare(cluster, rng, 0, last).await?;

            // Each node prunes the first group and then stops pruning, so that the range stays valid.
            let mut first = 0;
            for node in [INDEXED, UNINDEXED] {
                wait_final_at(cluster, node, GROUP + 1).await?;
                crash(cluster, node, &PRUNING).await?;
                wait_until("the receipts are pruned", LIMIT, async || {
                    Ok((oldest_logs(cluster, node).await? > GROUP).then_some(()))
                })
                .await?;
                crash(cluster, node, &[]).await?;
                first = first.max(oldest_logs(cluster, node).await?);
            }
            let last = emit(cluster, rng, 4).await?;
            compare(cluster, rng, first, last).await
        })
        .await
}
