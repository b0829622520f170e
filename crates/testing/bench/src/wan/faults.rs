//! Measures the longest time without a block when the proposer fails in the middle of its window.

use ande_client::wait::wait_until;
use eyre::{ContextCompat as _, Result, bail};
use serde::Serialize;

use super::{TIMEOUT, client, heads::Heads, latency::Load, network::Network};

/// The duration of the load during one fault. The measurement ends much sooner.
const LOAD_SECONDS: u32 = 120;
/// The number of blocks after a fault that count toward its gap.
const AFTERMATH_BLOCKS: u64 = 5;

#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Fault {
    /// SIGSTOP, after which the proposer's connections stay open.
    Frozen,
    /// SIGKILL, after which the kernel closes the proposer's connections.
    Killed,
}

impl Fault {
    /// Freezing comes first, because a restarted node has to learn the proposers' timing again.
    pub(super) const ALL: [Self; 2] = [Self::Frozen, Self::Killed];

    /// Injects the fault under load, repairs it, and returns the longest gap in milliseconds.
    pub(super) async fn measure(self, network: &mut Network) -> Result<u64> {
        let Load { work, arrivals } = Load::LIGHT;
        let signed = network.sign(work, arrivals.count(LOAD_SECONDS)).await?;
        let first_node = [network.target.endpoint()?];
        tokio::select! {
            sent = client::send(&first_node, &signed, arrivals) => {
                sent?;
                bail!("the load ended before the fault was over")
            }
            gap = self.inject(network) => gap,
        }
    }

    async fn inject(self, network: &mut Network) -> Result<u64> {
        let heads = Heads::watch(network.target.cluster()?.nodes()).await?;
        let rotation = u64::from(network.target.cluster()?.config().rotation);
        let earliest = network.height().await? + 2;
        // The first node takes the load and reports the blocks, so it must not fail.
        let (height, proposer) =
            wait_until("another node begins its window", TIMEOUT, async || {
                let height = network.height().await?;
                let proposer = network.block(height).await?.proposer;
                let is_due =
                    height >= earliest && height % rotation < rotation / 2 && proposer != 0;
                Ok(is_due.then_some((height, proposer)))
            })
            .await?;
        let node = network.target.cluster_mut()?.node_mut(proposer)?;
        match self {
            Self::Frozen => node.process().wrap_err("the proposer does not run")?.pause()?,
            Self::Killed => node.kill().await?,
        }
        wait_until("the chain continues", TIMEOUT, async || {
            Ok((network.height().await? >= height + AFTERMATH_BLOCKS).then_some(()))
        })
        .await?;
        let (gap, cluster) = (heads.longest_gap_ms(), network.target.cluster_mut()?);
        match self {
            Self::Frozen => {
                cluster.node_mut(proposer)?.process().wrap_err("the proposer ended")?.resume()?;
            }
            Self::Killed => cluster.start_node(proposer)?,
        }
        network.connected().await?;
        Ok(gap)
    }
}
