//! Machines that are in order no more: the disk, the clock.

use std::time::Duration;

use ande_testkit::{Monitoring, TestCluster, WrongClock};
use eyre::Result;

use super::{paged, plan, quiet, small_disk::SmallDisk};

const CAUGHT_UP: Duration = Duration::from_secs(60);
/// The others do not vote for blocks that are more than 5 s ahead of their clocks.
const AHEAD_SECS: u32 = 8;

#[tokio::test]
async fn a_full_disk_and_a_wrong_clock_wake_somebody_for_themselves_alone() -> Result<()> {
    TestCluster::start(plan())
        .await?
        .observed(async |cluster| {
            let Some(monitoring) = Monitoring::start(cluster).await? else { return Ok(()) };
            cluster.kill(3).await?;
            let disk = SmallDisk::start(cluster, 3)?;
            if disk.is_none() {
                cluster.restart(3)?;
            }
            let clock = WrongClock::new()?;
            if let Some(clock) = &clock {
                cluster.kill(2).await?;
                cluster.processes().start_node_with(2, &clock.env())?;
            } else {
                cluster.say("faketime is not installed: the wrong clock is left out");
            }
            cluster.wait_in_sync(CAUGHT_UP).await?;
            quiet(cluster, &monitoring).await?;

            if let Some(disk) = disk {
                disk.fill()?;
                paged(cluster, &monitoring, "AndeDiskNearlyFull").await?;
                disk.clear()?;
                quiet(cluster, &monitoring).await?;
                disk.end().await?;
                cluster.restart(3)?;
            }
            if let Some(clock) = clock {
                clock.set(AHEAD_SECS)?;
                paged(cluster, &monitoring, "AndeClockSkew").await?;
                clock.set(0)?;
                quiet(cluster, &monitoring).await?;
            }
            cluster.wait_in_sync(CAUGHT_UP).await.map(|_| ())
        })
        .await
}
