//! Observes a running target: its metrics, its disk use, and whether it has finished its work.

use std::time::{Duration, Instant};

use ande_client::wait::wait_until;
use ande_devnet::Observation;
use eyre::{ContextCompat as _, Result};
use serde_json::{Value, json};

use super::Target;
use crate::{disk::Disk, process::Usage, steps::metrics_pages};

const SETTLE_LIMIT: Duration = Duration::from_secs(300);
/// A target is idle when it uses at most a quarter of a core for this long.
const IDLE_WINDOW: Duration = Duration::from_millis(200);
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);

impl Target {
    /// Returns the highest value of a metric among the nodes, or `None` if no node has the metric.
    pub(crate) async fn metric(&self, name: &str) -> Result<Option<u64>> {
        let pages = metrics_pages(&self.ops_urls()).await?;
        Ok(pages.iter().filter_map(|page| ande_util::telemetry::sample(page, name)).max())
    }

    /// Counts the rounds that certified no block, from a height on. The nodes' metric also counts rounds
    /// that one node began while the others certified the round before, which cost no proposer anything.
    pub(crate) async fn lost_rounds(&self, first_height: u64) -> Result<u64> {
        let (rpc, mut lost) = (self.rpc()?, 0);
        for height in first_height..=rpc.height().await? {
            let params = json!([format!("{height:#x}")]);
            let certificate: Value = rpc.call("ande_getCertificate", params).await?;
            lost += certificate["vote"]["round"].as_u64().wrap_err("a certificate has no round")?;
        }
        Ok(lost)
    }

    /// Waits until the target has finished its background work, and returns the CPU time of that work.
    /// The wait ends after [`IDLE_TIMEOUT`] in any case.
    pub(crate) async fn idle(&self) -> Result<Duration> {
        // anvil defers no work, and never rests: it hashes its whole state even for empty blocks.
        if matches!(self, Self::Anvil { .. }) {
            return Ok(Duration::ZERO);
        }
        let cpu = || Ok::<_, eyre::Report>(Usage::of_all(&self.pids())?.cpu);
        let (start, first) = (Instant::now(), cpu()?);
        loop {
            let before = cpu()?;
            tokio::time::sleep(IDLE_WINDOW).await;
            let after = cpu()?;
            if after.saturating_sub(before) <= IDLE_WINDOW / 4 || start.elapsed() > IDLE_TIMEOUT {
                return Ok(after.saturating_sub(first));
            }
        }
    }

    /// The disk usage of the nodes.
    ///
    /// # Errors
    /// When their directories cannot be read.
    pub(crate) fn disk(&self) -> Result<Disk> {
        let mut disk = Disk::default();
        if let Self::Cluster(cluster) = self {
            for node in cluster.nodes() {
                disk.add(node.dir())?;
            }
        }
        Ok(disk)
    }

    /// Waits until L1 has accepted every current block, and returns how long that took. anvil
    /// as a yardstick has none.
    ///
    /// # Errors
    /// When it did not in five minutes, or the first node has ended.
    pub(crate) async fn settled(&self) -> Result<Duration> {
        let start = Instant::now();
        if matches!(self, Self::Anvil { .. }) {
            return Ok(start.elapsed());
        }
        let head = self.rpc()?.height().await?;
        let http = reqwest::Client::builder().no_proxy().build()?;
        let node = self.ops_urls().into_iter().next().wrap_err("no node")?;
        wait_until("all blocks are posted", SETTLE_LIMIT, async || {
            // Not the block `safe`: answering with its thousands of hashes would count as posting.
            let status = match Observation::fetch(&http, &node).await {
                // A busy machine may answer late.
                Err(error) if error.downcast_ref().is_some_and(reqwest::Error::is_timeout) => {
                    return Ok(None);
                }
                status => status?,
            };
            Ok(status.count("/chain/safe").filter(|safe| *safe >= head))
        })
        .await?;
        Ok(start.elapsed())
    }
}
