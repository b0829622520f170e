//! Whether users pay for what validators spend on L1.

use ande_primitives::fees::FUND;
use ande_testkit::TestCluster;
use eyre::{Result, ensure};
use serde_json::json;

use super::{
    GWEI,
    accounts::{change, l1_client, l1_head, next_batch, signers},
    fund, gwei,
    l1_price::L1Price,
    plan, start_with_blobs,
    users::{self, Action, CALLDATA, STORAGE, TRANSFERS, Tip},
};

/// Each load has just enough gas to end a batch, which is the worst case for validators. The test
/// also shows that a paid batch does not wait for `idleIntervalMs`, which is 20 minutes here.
#[tokio::test]
async fn income_covers_cost_for_every_load_tip_and_l1_price() -> Result<()> {
    start_with_blobs(plan(json!({})))
        .await?
        .observed(async |cluster| {
            let (price, rpc) = (L1Price::hold(cluster, GWEI).await?, users::client(cluster, 0)?);
            let mut losses = Vec::new();
            for base_fee in [1, 30] {
                price.set(base_fee * GWEI).await?;
                fund::wait_priced_at(&rpc, base_fee * GWEI).await?;
                for (name, load) in
                    [("storage", STORAGE), ("transfers", TRANSFERS), ("calldata", CALLDATA)]
                {
                    // The lowest tip comes first, before a load has raised the floor.
                    for tip in [Tip::Lowest, Tip::Suggested] {
                        let (income, cost) = measure(cluster, load, tip).await?;
                        let line = format!(
                            "L1 at {base_fee} gwei, {name}, {tip:?} tip: income {} gwei, cost {} gwei, ratio {:.3}",
                            gwei(income),
                            gwei(cost),
                            income as f64 / cost as f64
                        );
                        cluster.say(&line);
                        losses.extend((income < cost).then_some(line));
                    }
                }
            }
            ensure!(losses.is_empty(), "{losses:#?}");
            Ok(())
        })
        .await
}

/// Returns what the blocks of a load's batch added to the rollup balances of the fund and the
/// validators, and what the validators' L1 balances lost meanwhile.
async fn measure(cluster: &TestCluster, load: &[Action], tip: Tip) -> Result<(i128, i128)> {
    let (rpc, signers) = (users::client(cluster, 0)?, signers(cluster));
    let (before, l1_before) = (cluster.cluster().tip().await?, l1_head(cluster).await?);
    users::send(&rpc, load, tip).await?;
    let after = next_batch(cluster, before.batchIndex).await?;
    let earners = [&signers[..], &[FUND]].concat();
    let income = change(&rpc, &earners, before.endHeight..after.endHeight).await?;
    let cost = -change(&l1_client(cluster)?, &signers, l1_before..l1_head(cluster).await?).await?;
    ensure!(cost > 0, "the batch cost nothing");
    Ok((income, cost))
}
