//! Whether a cluster works: it orders what it is sent, and posts it.

use std::time::{Duration, Instant};

use ande_client::{
    rpc::{Rpc, RpcError},
    wait::wait_until,
};
use eyre::{ContextCompat as _, Result, ensure};

use super::Cluster;
use crate::node::Node;

/// Timeout for a node to respond, and to accept a transaction.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// Timeout for a transaction to be in a block on every node.
const INCLUSION_TIMEOUT: Duration = Duration::from_secs(60);
/// Timeout for the contract to accept the first batch.
const FIRST_BATCH_TIMEOUT: Duration = Duration::from_secs(120);

impl Cluster {
    /// Waits until the cluster works: a transaction sent to each node is in the same block of all
    /// nodes, and the contract accepted a batch that was made in this run.
    ///
    /// # Errors
    /// After a deadline or when a process ends; with the end of the log.
    pub async fn wait_healthy(&mut self, say: &dyn Fn(&str)) -> Result<()> {
        let accepted = match self.config.settles {
            true => Some(self.tip().await?.batchIndex),
            false => None,
        };
        let started = Instant::now();
        let rpcs = self.nodes.iter().map(Node::rpc).collect::<Result<Vec<_>>>()?;
        self.wait_answers().await?;
        say("all nodes respond; sending a transaction to each");
        let top = self.order_everywhere(&rpcs).await?;
        say(&format!(
            "certified blocks on all nodes (height {top}, {:.1} s)",
            started.elapsed().as_secs_f64()
        ));

        let Some(accepted) = accepted else { return Ok(()) };
        let tip = wait_until("the contract accepts a batch", FIRST_BATCH_TIMEOUT, async || {
            self.check_alive()?;
            // anvil answers nothing while its first blob makes it load the KZG setup.
            Ok(self.tip().await.ok().filter(|tip| tip.batchIndex > accepted))
        })
        .await?;
        say(&format!(
            "batch {} up to height {} accepted by the contract ({:.1} s)",
            tip.batchIndex,
            tip.endHeight,
            started.elapsed().as_secs_f64()
        ));
        Ok(())
    }

    async fn wait_answers(&mut self) -> Result<()> {
        let all = self.nodes.iter().chain(&self.attesters);
        let all = all.map(|node| Ok((format!("{} responds", node.name()), node.rpc()?)));
        for (what, rpc) in all.collect::<Result<Vec<_>>>()? {
            wait_until(&what, READY_TIMEOUT, async || {
                self.check_alive()?;
                Ok(rpc.height().await.ok())
            })
            .await?;
        }
        Ok(())
    }

    /// Sends a transaction to each node and waits until all of them are in blocks that all nodes
    /// agree on; returns the highest of these.
    async fn order_everywhere(&mut self, rpcs: &[Rpc]) -> Result<u64> {
        let mut wallet = self.wallet().await?;
        let mut hashes = Vec::new();
        for rpc in rpcs {
            let signed = wallet.next_transfer()?;
            wait_until("a node accepts a transaction", READY_TIMEOUT, async || {
                self.check_alive()?;
                match rpc.send_raw(&signed.raw).await {
                    Ok(_) => Ok(Some(())),
                    // Not ready yet, or restarting.
                    Err(RpcError::Transport(_) | RpcError::Server { .. }) => Ok(None),
                    Err(error @ RpcError::Shape(_)) => Err(error.into()),
                }
            })
            .await?;
            hashes.push(signed.hash);
        }
        let mut top = 0;
        for hash in &hashes {
            for rpc in rpcs {
                let what = "a transaction is in a block on every node";
                let height = wait_until(what, INCLUSION_TIMEOUT, async || {
                    self.check_alive()?;
                    Ok(rpc.transaction_height(*hash).await.ok().flatten())
                })
                .await?;
                top = top.max(height);
            }
        }
        let mut seen = None;
        for rpc in rpcs {
            let hash = rpc.block(top).await?.wrap_err("a node lost its block")?.hash;
            ensure!(
                *seen.get_or_insert(hash) == hash,
                "two nodes have different blocks at height {top}"
            );
        }
        Ok(top)
    }
}
