//! The measured node: one validator with a bridge and fees, the largest blocks that an operator can
//! configure, all namespaces, and the default limits of the RPC and the mempool.

use std::{
    fs,
    net::SocketAddr,
    path::Path,
    time::{Duration, Instant},
};

use ande_client::wait::wait_until;
use ande_deploy::fees::Fees;
use ande_devnet::{Mode, REACHABLE_GAS_LIMIT};
use eyre::{ContextCompat as _, Result};

use super::programs;
use crate::{
    options::Options,
    process::Usage,
    target::{self, Target},
};

const SETTINGS: [(&str, &str); 3] = [
    ("ANDE_RPC__NAMESPACES", r#"["eth","net","web3","ande","txpool","debug","trace","ots"]"#),
    ("ANDE_RPC__PENDING_TRANSACTIONS", "true"),
    // Otherwise a case would reuse the memory that the case before has freed, and seem to need none.
    ("_RJEM_MALLOC_CONF", "background_thread:true,dirty_decay_ms:50"),
];
/// The shortest block time, with which the node makes its history.
pub(super) const FIRST_BLOCK_TIME: Duration = Duration::from_millis(50);
/// The block time after a restart, which is long enough to execute a full block.
pub(super) const BLOCK_TIME: Duration = Duration::from_millis(500);
const START_TIMEOUT: Duration = Duration::from_secs(60);
/// The node is idle when it uses at most a quarter of a core for this long.
const IDLE_WINDOW: Duration = Duration::from_millis(100);
/// The node is restarted if it is still busy this long after its clients have left.
const BUSY_TIMEOUT: Duration = Duration::from_secs(2);

/// A running node with its L1.
pub(super) struct Node(pub(super) Target);

/// The resources that the node has used since a [`Meter`] started.
#[derive(Clone, Copy, Debug)]
pub(super) struct Used {
    /// CPU time until the clients left.
    pub(super) cpu: Duration,
    pub(super) elapsed: Duration,
    /// CPU time after the clients left, within [`BUSY_TIMEOUT`].
    pub(super) cpu_afterwards: Duration,
    /// The peak of the resident memory above its size at the start.
    pub(super) extra_bytes: u64,
}

/// The node's usage at the start of a measurement.
pub(super) struct Meter {
    pid: u32,
    before: Usage,
    start: Instant,
}

impl Node {
    pub(super) async fn start(dir: &Path, options: &Options) -> Result<Self> {
        let max_blobs = ande_batch_codec::MAX_BLOBS.to_string();
        let env = [&SETTINGS[..], &[("ANDE_BATCHER__MAX_BLOBS", &*max_blobs)]].concat();
        let mut config = target::config(dir, Mode::Contract, 1, options, &env)?;
        config.ports = config.ports.with_free_attesters(1)?;
        config.accounts = Some(programs::allocation());
        (config.fees, config.gas_limit) = (Some(Fees::L1), REACHABLE_GAS_LIMIT);
        config.block_time = FIRST_BLOCK_TIME;
        // Only a later block completes a batch.
        config.nodes.heartbeat = Duration::from_secs(2);
        let mut target = Target::healthy(config).await?;
        // Without attestations the exit block stays old, so the node serves the oldest proofs.
        target.cluster_mut()?.attester_mut(0)?.kill().await?;
        Ok(Self(target))
    }

    pub(super) fn ws(&self) -> Result<SocketAddr> {
        Ok(SocketAddr::from(([127, 0, 0, 1], self.0.cluster()?.nodes()[0].ports().ws)))
    }

    /// Ends the node's running work and removes its filters.
    pub(super) async fn restart(&mut self) -> Result<()> {
        let (cluster, block_time) = (self.0.cluster_mut()?, BLOCK_TIME.as_millis().to_string());
        cluster.node_mut(0)?.kill().await?;
        cluster.start_node_with(0, &[("ANDE_CHAIN__BLOCK_TIME_MS".into(), block_time)])?;
        let rpc = self.0.rpc()?;
        wait_until("the node responds", START_TIMEOUT, async || Ok(rpc.height().await.ok()))
            .await?;
        self.0.idle().await.map(drop)
    }

    pub(super) fn meter(&self) -> Result<Meter> {
        let pid = self.0.pids().pop().wrap_err("the node is not running")?;
        // Resets the peak of the resident memory.
        fs::write(format!("/proc/{pid}/clear_refs"), "5")?;
        Ok(Meter { pid, before: Usage::read(pid)?, start: Instant::now() })
    }

    /// Ends a measurement whose clients have just left, and leaves the node idle.
    pub(super) async fn finish(&mut self, Meter { pid, before, start }: Meter) -> Result<Used> {
        let (elapsed, left_at) = (start.elapsed(), Usage::read(pid)?.cpu);
        let mut cpu = left_at;
        let is_idle = loop {
            tokio::time::sleep(IDLE_WINDOW).await;
            let now = Usage::read(pid)?.cpu;
            let is_idle = now.saturating_sub(cpu) <= IDLE_WINDOW / 4;
            if is_idle || start.elapsed() > elapsed + BUSY_TIMEOUT {
                break is_idle;
            }
            cpu = now;
        };
        let extra_bytes = Usage::peak_memory(pid)?.saturating_sub(before.memory);
        if !is_idle {
            self.restart().await?;
        }
        Ok(Used {
            cpu: left_at.saturating_sub(before.cpu),
            elapsed,
            cpu_afterwards: cpu.saturating_sub(left_at),
            extra_bytes,
        })
    }
}
