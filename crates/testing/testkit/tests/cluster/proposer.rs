//! The proposer dies, again and again.

use std::time::{Duration, Instant};

use ande_testkit::{Gaps, Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};

use crate::restarts::PATIENT_TIMEOUT;

/// Fewest and most.
const OUTAGES: [usize; 2] = [10, 30];
/// The outages go on until so many have hit a proposer between two blocks.
const BETWEEN_BLOCKS: usize = 3;
const TPS: u32 = 50;

#[tokio::test]
async fn proposer_killed_ten_times_under_load_loses_and_forks_nothing() -> Result<()> {
    // Windows of 20 blocks: an outage fits into one window.
    let mut plan = Plan { rotation: 20, propose_timeout: PATIENT_TIMEOUT, ..Plan::default() };
    plan.log.push_str(",ande_consensus_bft::service::start=debug");
    TestCluster::start(plan).await?.observed(async |cluster| {
        let load = cluster.load(TPS).await?;
        let watch = cluster.watch_height()?;
        let mut gaps = Gaps::default();
        let mut outages = Vec::new();
        let [fewest, most] = OUTAGES;
        while outages.len() < fewest || gaps.count() < BETWEEN_BLOCKS {
            let outage = outages.len() + 1;
            ensure!(outage <= most, "{most} kills hit too few proposers between blocks: {gaps}");
            let victim = cluster.proposer().await?;
            let before = watch.height();
            let killed = Instant::now();
            cluster.kill(victim).await?;
            let process = cluster.processes().node_mut(victim)?.process();
            let in_turn = is_in_turn(&process.wrap_err("not started")?.log_since_start())?;
            // Blocks flow again without it.
            let survivor = (victim + 1) % cluster.size();
            cluster.wait_height(survivor, before + 3, Duration::from_secs(20)).await?;
            let gap = watch.longest_gap(killed, Instant::now());
            cluster.restart(victim)?;
            let again = Instant::now();
            let top = cluster.height().await;
            cluster.wait_height(victim, top, Duration::from_secs(20)).await?;
            cluster.say(&format!(
                "outage {outage}: node-{} killed {} after height {before}, gap {} ms, in sync {} ms after its restart",
                victim + 1,
                if in_turn { "in its turn" } else { "between blocks" },
                gap.as_millis(),
                again.elapsed().as_millis()
            ));
            // One that dies in the middle of its turn may cost the timeout.
            if !in_turn {
                gaps.push(gap);
            }
            outages.push((cluster.cluster().nodes()[victim].address(), before, top));
        }
        let report = load.finish().await?.all_taken()?;
        drop(watch);
        ensure!(gaps.median() < PATIENT_TIMEOUT, "dead proposers are waited for: {gaps}");
        let top = cluster.wait_in_sync(Duration::from_secs(20)).await?;
        // What was acknowledged last is in a block a moment later.
        let last = report.acknowledged.last().wrap_err("no load")?.hash;
        let rpc = cluster.rpc(0)?;
        ande_client::wait::wait_until("the last acknowledged transaction is in a block", Duration::from_secs(15), async || {
            Ok(rpc.transaction_height(last).await?)
        })
        .await?;
        cluster.wait_in_sync(Duration::from_secs(20)).await?;

        // One timeout per outage: between kill and recovery the skip count grew once.
        for (victim, from, to) in outages {
            let timeouts = cluster.timeouts_between(from, to).await?;
            // A window that ends during the outage may begin with the dead proposer again.
            ensure!(timeouts <= 2, "{timeouts} timeouts between {from} and {to} while {victim} was down");
        }
        cluster.wait_batched(top, Duration::from_secs(30)).await?;
        cluster.check_invariants(&report.acknowledged).await?;
        cluster.say(&format!("kills of the proposer between blocks of 200 ms, {TPS} tx/s: {gaps}"));
        Ok(())
    })
    .await
}

/// Whether a node had started a height that it has not committed.
fn is_in_turn(log: &str) -> Result<bool> {
    let started = log.rfind("height started").wrap_err("the log names no height")?;
    Ok(!log[started..].contains("block certified"))
}
