//! How far the nodes of a test cluster are, and waiting for it.

use std::time::Duration;

use ande_client::{rpc::Rpc, wait::wait_until};
use ande_devnet::Observation;
use eyre::{Result, eyre};

use crate::{HeightWatch, TestCluster};

/// Waits until a count reaches `target`. The `limit` is for each step: how long many steps take says more of the
/// machine than of the nodes.
///
/// # Errors
/// That of `count`, or after `limit` without a higher one.
pub async fn wait_rising(
    what: &str,
    target: u64,
    limit: Duration,
    count: impl AsyncFn() -> Result<Option<u64>>,
) -> Result<()> {
    let mut reached = None;
    while reached < Some(target) {
        let step = format!("{what} rises from {reached:?} towards {target}");
        let higher = async || Ok(count().await?.filter(|count| Some(*count) > reached));
        reached = Some(wait_until(&step, limit, higher).await?);
    }
    Ok(())
}

impl TestCluster {
    /// What a node's metrics say.
    ///
    /// # Errors
    /// When it does not answer.
    pub async fn observe(&self, index: usize) -> Result<Observation> {
        Observation::fetch(&self.http, &self.node(index)?.ops_url()).await
    }

    /// Position of the node whose validator proposes now, as the nodes say.
    ///
    /// # Errors
    /// When no node names one of the cluster's validators in time.
    pub async fn proposer(&self) -> Result<usize> {
        wait_until("a node names the proposer", Duration::from_secs(10), async || {
            for index in 0..self.size() {
                let Ok(observed) = self.observe(index).await else { continue };
                let Some(id) = observed.proposer() else { continue };
                let position =
                    self.cluster().nodes().iter().position(|node| u64::from(node.id()) == id);
                return Ok(Some(position.ok_or_else(|| eyre!("validator {id} has no node"))?));
            }
            Ok(None)
        })
        .await
    }

    /// Highest certified height that any node has.
    pub async fn height(&self) -> u64 {
        let Ok(rpcs) = self.rpcs() else { return 0 };
        let heights = futures::future::join_all(rpcs.iter().map(Rpc::height)).await;
        heights.into_iter().flatten().max().unwrap_or(0)
    }

    /// Waits until a node's certified height is at least `height`.
    ///
    /// # Errors
    /// After `limit` without a new block.
    pub async fn wait_height(&self, index: usize, height: u64, limit: Duration) -> Result<()> {
        let rpc = self.rpc(index)?;
        let what = format!("the height of {}", self.node(index)?.name());
        wait_rising(&what, height, limit, async || Ok(rpc.height().await.ok())).await
    }

    /// Waits until every node has the block that is the tip of the highest one now.
    ///
    /// # Errors
    /// After `limit`.
    pub async fn wait_in_sync(&self, limit: Duration) -> Result<u64> {
        let top = self.height().await;
        for index in 0..self.size() {
            self.wait_height(index, top, limit).await?;
        }
        Ok(top)
    }

    /// Watches the height of all nodes.
    ///
    /// # Errors
    /// When a client cannot be made.
    pub fn watch_height(&self) -> Result<HeightWatch> {
        let quick = self
            .cluster()
            .nodes()
            .iter()
            .map(|node| Rpc::new(node.rpc_url(), Duration::from_millis(500)))
            .collect::<Result<_>>()?;
        Ok(HeightWatch::start(quick))
    }
}
