//! A full block of seven validators travels in shares.

use std::time::Duration;

use ande_devnet::{L2_CHAIN_ID, SignedTransaction, wait_until};
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

use crate::outage::transaction_with;

const VALIDATORS: usize = 7;
/// Of 90 KiB each.
const TRANSACTIONS: u64 = 8;
/// Limit of what a busy machine does late.
const BUSY: Duration = Duration::from_secs(120);

fn large_transaction(nonce: u64) -> Result<SignedTransaction> {
    transaction_with(L2_CHAIN_ID, 1000, nonce, vec![0; 90 << 10])
}

#[tokio::test]
async fn a_full_block_is_handed_over_in_shares_and_certified_in_its_first_round() -> Result<()> {
    let plan = Plan {
        stakes: vec![1000; VALIDATORS],
        block_time: Duration::from_secs(2),
        propose_timeout: Duration::from_secs(20),
        batch_interval: Duration::from_secs(4),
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
            let block = cluster.chain(0)?.block(height).await?.wrap_err("no block")?;
            ensure!(block.vote.round.0 == 0, "certified in round {}", block.vote.round);

            let mut relays = 0;
            for index in 0..VALIDATORS {
                cluster.wait_height(index, height, BUSY).await?;
                let url = format!("{}/metrics", cluster.node(index)?.ops_url());
                let metrics = reqwest::get(url).await?.text().await?;
                relays += usize::from(metrics.contains(r#"{route="share",outcome="ok"}"#));
            }
            cluster.say(&format!("block {height}: {relays} validators were handed shares"));
            ensure!(relays > 0, "the block was streamed whole");
            cluster.check_agreement().await.map(drop)
        })
        .await
}
