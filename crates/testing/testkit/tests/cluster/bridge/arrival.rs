//! How deposits arrive on a busy chain, and after an outage.

use std::time::Duration;

use alloy::{eips::BlockId, primitives::U256, providers::Provider as _};
use ande_client::{amount::wei, wait::wait_until};
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};

use super::{INSIDE, arrived, bridge, deposit, gate};
use crate::{devnet::BUSY, eras::HOUR};

#[tokio::test]
async fn at_most_one_block_lies_between_finality_and_arrival() -> Result<()> {
    // Both as nodes have them by default.
    let block_time = Duration::from_secs(2);
    let env = vec![("ANDE_L1__IDLE_INTERVAL_MS".into(), "30000".into())];
    TestCluster::start(Plan { bridge: true, block_time, env, ..Plan::default() })
        .await?
        .observed(async |cluster| {
            let away = 3;
            let (load, l1) = (cluster.load_without(Some(away), 20).await?, cluster.l1()?);
            for running in [4, 4, 3] {
                if running < cluster.size() {
                    cluster.kill(away).await?;
                }
                let block = deposit(cluster, 0).await?;
                wait_until("the deposit is final", BUSY, async || {
                    let last = l1.get_block(BlockId::finalized()).await?;
                    Ok(last.filter(|last| last.header.number >= block))
                })
                .await?;
                let head = cluster.height().await;
                arrived(cluster).await?;
                let last = gate(cluster)?.Received_filter().from_block(0).query().await?.pop();
                let arrival = last.and_then(|(_, log)| log.block_number).wrap_err("no event")?;
                cluster
                    .say(&format!("{running} nodes: final at block {head}, arrived in {arrival}"));
                ensure!(arrival <= head + 2);
            }
            load.finish().await.map(drop)
        })
        .await
}

#[tokio::test]
async fn returning_validators_work_off_deposits_that_are_a_day_overdue() -> Result<()> {
    /// More than one batch consumes.
    const DEPOSITS: u64 = 40;
    TestCluster::start(Plan { bridge: true, ..Plan::default() })
        .await?
        .observed(async |cluster| {
            // Nobody can pay for posting, so the outage begins with unposted blocks.
            cluster.fund_nodes(0).await?;
            let unposted = cluster.height().await + 3;
            cluster.wait_height(0, unposted, BUSY).await?;
            let before = cluster.chain(0)?.block(unposted).await?.wrap_err("no block")?.header;
            for node in [2, 3] {
                cluster.kill(node).await?;
            }
            let (bridge, mut pending) = (bridge(cluster)?, Vec::new());
            for _ in 0..DEPOSITS {
                pending.push(
                    bridge
                        .deposit(INSIDE)
                        .value(wei(1) / U256::from(10))
                        .gas(500_000)
                        .send()
                        .await?,
                );
            }
            for deposit in pending {
                ensure!(deposit.get_receipt().await?.status(), "a deposit failed");
            }
            cluster.pass_on_l1(HOUR * 26).await?;
            cluster.fund_nodes(100).await?;
            for node in [2, 3] {
                cluster.restart(node)?;
            }

            arrived(cluster).await?;
            cluster.wait_batched(cluster.height().await, BUSY).await?;
            let queue = cluster.coordinator()?.forcedState().call().await?;
            ensure!((queue.head, queue.tail) == (DEPOSITS, DEPOSITS), "{} consumed", queue.head);
            let received = gate(cluster)?.Received_filter().from_block(0).query().await?;
            ensure!(received.len() as u64 == DEPOSITS, "{} arrived", received.len());
            let after = cluster.chain(0)?.block(unposted).await?.wrap_err("no block")?.header;
            ensure!(after == before, "block {unposted} was reorged out");
            cluster.wait_in_sync(BUSY).await?;
            cluster.check_invariants(&[]).await.map(drop)
        })
        .await
}
