//! Validators with and without SIMD cryptography make one chain.

use std::time::Duration;

use ande_devnet::wait_until;
use ande_testkit::{Plan, TestCluster};
use eyre::{Result, ensure};

const LIMIT: Duration = Duration::from_secs(60);

#[tokio::test]
async fn nodes_with_faulty_or_disabled_simd_use_the_reference_libraries() -> Result<()> {
    TestCluster::start(Plan::default())
        .await?
        .observed(async |cluster| {
            let nodes = [
                (0, "ANDE_CRYPTO__SIMD", "false", 0),
                (1, "ANDE_FAILPOINT", "simd-keccak:corrupt", 1),
            ];
            for (node, variable, value, mismatches) in nodes {
                cluster.kill(node).await?;
                cluster.processes().start_node_with(node, &[(variable.into(), value.into())])?;
                let metrics = wait_until("the node exports its backends", LIMIT, async || {
                    let metrics = cluster.metrics(node).await.ok();
                    Ok(metrics.filter(|it| backends(it).len() == 3))
                })
                .await?;
                let backends = backends(&metrics);
                ensure!(backends.iter().all(|it| it.contains("\"scalar\"")), "{backends:?}");
                let counted = cluster.counter(node, "ande_crypto_mismatches_total").await?;
                let expected = if cfg!(target_arch = "x86_64") { mismatches } else { 0 };
                ensure!(counted == expected, "node {node} counts {counted} mismatches");
            }

            // Every quorum has one of the two.
            cluster.wait_in_sync(LIMIT).await?;
            let load = cluster.load(50).await?;
            let height = cluster.height().await + 5;
            cluster.wait_height(0, height, LIMIT).await?;
            let report = load.finish().await?.all_taken()?;
            cluster.wait_in_sync(LIMIT).await?;
            cluster.check_invariants(&report.acknowledged).await.map(|_| ())
        })
        .await
}

fn backends(metrics: &str) -> Vec<&str> {
    metrics.lines().filter(|line| line.starts_with("ande_crypto_backend_info{")).collect()
}
