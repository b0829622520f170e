//! The long-running children of a rehearsal.

use std::time::{Duration, Instant};

use ande_client::{rpc::Rpc, text::note, wait::wait_until};
use eyre::{Result, bail};
use futures::future::join_all;

use super::{
    clock::Clock,
    l1::L1,
    layout::{Layout, TIMEOUT},
};
use crate::{Launch, OnOrphan, Process};

/// Timeout for a validator to become ready, or to post a batch.
const READY_TIMEOUT: Duration = Duration::from_secs(180);
/// Exceeds the 20 minutes after which even a quiet chain posts a batch.
const MAX_UNPOSTED_SECS: u64 = 3_600;
const WATCH_INTERVAL: Duration = Duration::from_millis(250);

/// The children that have been started so far.
#[derive(Default)]
pub(super) struct Processes {
    pub(super) l1: Option<L1>,
    nodes: Vec<Process>,
}

impl Processes {
    /// Starts L1's miner and all nodes, and waits until the validators serve clients.
    pub(super) async fn start_chain(
        &mut self,
        layout: &Layout,
        env: &[(String, String)],
    ) -> Result<()> {
        if let Some(l1) = &mut self.l1 {
            l1.start_mining().await?;
        }
        for node in layout.validators.iter().chain(&layout.attesters) {
            let config = layout.dir.join(node.config());
            let launch = Launch::node(&node.name, &config, OnOrphan::Terminate)?;
            self.nodes.push(Process::spawn(&Launch { env: env.to_vec(), ..launch })?);
        }
        for node in &layout.validators {
            // `/readyz` also fails in a rehearsal of a stalled or ended bridge.
            let url = format!("{}/lbz", node.rpc).parse()?;
            let http = ande_net::http_client::within([&url], TIMEOUT).build()?;
            wait_until(&format!("{url} reports ready"), READY_TIMEOUT, async || {
                self.check()?;
                let response = http.get(url.clone()).send().await;
                Ok(response.is_ok_and(|response| response.status().is_success()).then_some(()))
            })
            .await?;
        }
        Ok(())
    }

    /// Returns after `duration`, or with an error when L1 exits. A node may exit, so that an owner
    /// can rehearse an outage.
    pub(super) async fn watch(&mut self, duration: Option<Duration>) -> Result<()> {
        let start = Instant::now();
        while duration.is_none_or(|duration| start.elapsed() < duration) {
            self.nodes.retain_mut(|node| {
                let Some(status) = node.try_wait() else { return true };
                note(&format!(
                    "{} exited with {status}; the next run starts it again",
                    node.name()
                ));
                false
            });
            self.l1.iter_mut().try_for_each(|l1| require_running(&mut l1.process))?;
            tokio::time::sleep(WATCH_INTERVAL).await;
        }
        Ok(())
    }

    /// Stops the nodes, and then L1.
    pub(super) async fn stop(&mut self) -> Result<()> {
        let stopped = join_all(self.nodes.iter_mut().map(|node| node.stop(TIMEOUT))).await;
        if let Some(l1) = &mut self.l1 {
            l1.stop().await?;
        }
        stopped.into_iter().try_for_each(|status| status.map(drop))
    }

    fn check(&mut self) -> Result<()> {
        let l1 = self.l1.as_mut().map(|l1| &mut l1.process);
        self.nodes.iter_mut().chain(l1).try_for_each(require_running)
    }
}

fn require_running(process: &mut Process) -> Result<()> {
    match process.try_wait() {
        Some(status) => bail!("{} exited with {status}:\n{}", process.name(), process.log_tail(10)),
        None => Ok(()),
    }
}

/// Waits for a batch if the last one is old. After a long pause or a jump of the clock, nodes reject
/// transactions until L1 has accepted a new batch.
pub(super) async fn wait_for_recent_batch(layout: &Layout, clock: &Clock) -> Result<()> {
    let node = Rpc::new(layout.l2_rpc(), TIMEOUT)?;
    let oldest = clock.now()?.saturating_sub(MAX_UNPOSTED_SECS);
    wait_until("L1 has a recent batch", READY_TIMEOUT, async || {
        // A chain without batches counts from its first block.
        let posted = node.block("safe").await?.filter(|block| block.number.0 > 0);
        let last = match posted {
            Some(block) => Some(block),
            None => node.block(1_u64).await?,
        };
        Ok(last.filter(|block| block.timestamp.0 >= oldest).map(drop))
    })
    .await
}
