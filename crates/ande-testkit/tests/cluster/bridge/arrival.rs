//! How soon a deposit arrives on a busy chain.

use std::time::Duration;

use alloy::{eips::BlockId, providers::Provider as _};
use ande_devnet::wait_until;
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};

use super::{arrived, deposit, gate};
use crate::devnet::BUSY;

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
