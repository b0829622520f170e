//! A node dies at every step of building, validating, committing and persisting.

use std::time::{Duration, Instant};

use ande_testkit::{Plan, TestCluster};
use ande_util::failpoint::{CHAIN, REPLAY};
use eyre::Result;

/// A node passes every point within a round of windows.
const PASS: Duration = Duration::from_secs(60);
/// After this point the state is behind the chain at the next start.
const BEHIND: &str = "state-before-write";
/// The history is short, so that every block prunes.
const PRUNING: [(&str, &str); 1] = [("ANDE_EVM__HISTORY_BLOCKS", "2")];

#[tokio::test]
async fn nodes_killed_at_every_step_of_a_block_come_back_with_the_same_state() -> Result<()> {
    let plan = Plan { rotation: 4, windows_per_epoch: 30, ..Plan::default() };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            let load = cluster.load(50).await?;
            for (step, point) in CHAIN.into_iter().enumerate() {
                let victim = step % cluster.size();
                cluster.kill(victim).await?;
                cluster.die_at(victim, point, &PRUNING, PASS).await?;
                if point == BEHIND {
                    for point in REPLAY {
                        cluster.die_at(victim, point, &PRUNING, PASS).await?;
                    }
                }
                let height = cluster.height().await;
                let start = Instant::now();
                cluster.restart(victim)?;
                cluster.wait_height(victim, height, Duration::from_secs(30)).await?;
                cluster.say(&format!(
                    "node-{} died {point} and was at height {height} again after {} ms",
                    victim + 1,
                    start.elapsed().as_millis()
                ));
            }
            let report = load.finish().await?.all_taken()?;
            cluster.wait_in_sync(Duration::from_secs(20)).await?;
            cluster.check_invariants(&report.acknowledged).await.map(|_| ())
        })
        .await
}
