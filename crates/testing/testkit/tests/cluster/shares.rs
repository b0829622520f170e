//! Seven validators. A large block travels in shares and is posted in two transactions, and two of them may fail.

use std::time::Duration;

use alloy::primitives::keccak256;
use ande_client::wait::wait_until;
use ande_deploy::genesis::L2_CHAIN_ID;
use ande_devnet::SignedTransaction;
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

use crate::{outage::transaction_with, rebuild::verify_up_to};

const VALIDATORS: usize = 7;
/// Of 45 KiB each, which do not compress: seven blobs.
const TRANSACTIONS: u64 = 18;
/// Limit of what a busy machine does late.
const BUSY: Duration = Duration::from_secs(120);

fn large_transaction(nonce: u64) -> Result<SignedTransaction> {
    let words = (0..(45 << 10) / 32).flat_map(|word| keccak256(format!("{nonce} {word}")).0);
    transaction_with(L2_CHAIN_ID, 1000, nonce, words.collect())
}

fn max_blobs(count: usize) -> Vec<(String, String)> {
    vec![("ANDE_BATCHER__MAX_BLOBS".to_owned(), count.to_string())]
}

/// The proposer is frozen and its neighbour killed. Both catch up, and then their votes are needed while two others fail.
async fn fail_in_pairs(cluster: &mut TestCluster) -> Result<()> {
    let proposer = cluster.proposer().await?;
    for first in [proposer, proposer + 2] {
        let [frozen, killed, running] = [0, 1, 2].map(|step| (first + step) % VALIDATORS);
        cluster.freeze(frozen, true)?;
        cluster.kill(killed).await?;
        // They may have voted for two blocks that this node does not have yet.
        let height = cluster.rpc(running)?.height().await? + 3;
        cluster.wait_height(running, height, BUSY).await?;
        cluster.freeze(frozen, false)?;
        cluster.restart(killed)?;
        cluster.wait_in_sync(BUSY).await?;
    }
    Ok(())
}

#[tokio::test]
async fn seven_validators_certify_a_block_in_shares_at_once_post_it_and_go_on_without_two()
-> Result<()> {
    let plan = Plan {
        stakes: vec![1000; VALIDATORS],
        block_time: Duration::from_secs(2),
        propose_timeout: Duration::from_secs(20),
        batch_interval: Duration::from_secs(4),
        takeover: BUSY,
        env: max_blobs(16),
        ..Plan::default()
    };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            let rpcs = cluster.rpcs()?;
            for rpc in &rpcs {
                wait_until("a node is connected to all others", BUSY, async || {
                    let status: Value = rpc.call("ande_status", json!([])).await?;
                    Ok((status["consensus"]["peers"] == VALIDATORS - 1).then_some(()))
                })
                .await?;
            }
            // The first nonce comes last, so all of them are due for one block.
            for nonce in (0..TRANSACTIONS).rev() {
                let signed = large_transaction(nonce)?;
                for rpc in &rpcs {
                    cluster.submit(rpc, &signed).await?;
                }
            }
            let last = large_transaction(TRANSACTIONS - 1)?.hash;
            let included = async || Ok(rpcs[0].transaction_height(last).await?);
            let height = wait_until("the transactions are in a block", BUSY, included).await?;
            let first = rpcs[0].transaction_height(large_transaction(0)?.hash).await?;
            ensure!(first == Some(height), "they are in blocks {first:?} to {height}");
            let block = cluster.chain(0)?.block(height).await?.wrap_err("no block")?;
            ensure!(block.vote.round.0 == 0, "certified in round {}", block.vote.round);

            let mut relays = 0;
            for index in 0..VALIDATORS {
                cluster.wait_height(index, height, BUSY).await?;
                let metrics = cluster.metrics(index).await?;
                relays += usize::from(metrics.contains(r#"{route="share",outcome="ok"}"#));
            }
            cluster.say(&format!("block {height}: {relays} validators were handed shares"));
            ensure!(relays > 0, "the block was streamed whole");
            verify_up_to(cluster, height).await?;
            fail_in_pairs(cluster).await?;

            // What is certified is no matter of a follower's limits.
            let follower = cluster.processes().add_follower(&[])?;
            cluster.processes().start_node_with(follower, &max_blobs(6))?;
            cluster.wait_height(follower, height, BUSY).await?;
            cluster.check_agreement().await.map(drop)
        })
        .await
}
