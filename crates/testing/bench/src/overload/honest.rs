//! A client that waits for each of its transactions before it sends the next.

use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

use ande_deploy::genesis::L2_CHAIN_ID;
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::Value;

use crate::{
    drive::{WATCH_EVERY, Watcher, percentile},
    http::{Connection, write_request},
    signed::{Sender, Work, sign_all},
    target::Target,
};

/// Transactions of the honest client in each phase.
const HONEST: usize = 30;
/// Pause of the honest client after a refusal.
const RETRY: Duration = Duration::from_millis(50);
/// Longest wait of the honest client for one block.
const INCLUSION_TIMEOUT: Duration = Duration::from_secs(60);

/// A client that sends its next transaction when the last one is in a block.
pub(super) struct Honest {
    sender: Sender,
    address: SocketAddr,
}

/// What an honest client saw.
#[derive(Debug)]
pub(crate) struct Waited {
    /// Times from the first attempt to the certified block, sorted.
    pub(crate) latencies: Vec<Duration>,
    /// Attempts that were refused.
    pub(crate) refused: usize,
}

impl Waited {
    /// The latency that this share does not exceed.
    pub(crate) fn latency(&self, share: f64) -> Duration {
        percentile(&self.latencies, share)
    }
}

impl Honest {
    /// A client with an account that comes after the first `others`.
    pub(super) async fn new(target: &Target, others: usize, address: SocketAddr) -> Result<Self> {
        let sender = target.senders(others + 1).await?.pop().wrap_err("no account")?;
        Ok(Self { sender, address })
    }

    /// Sends one transaction after the other; says how long each took.
    pub(super) async fn run(&mut self) -> Result<Waited> {
        // Between two runs a node would close them.
        let mut connection = Connection::open(self.address).await?;
        let mut watcher = Watcher::open(self.address).await?;
        let mut waited = Waited { latencies: Vec::with_capacity(HONEST), refused: 0 };
        let senders = std::slice::from_mut(&mut self.sender);
        let transactions = sign_all(senders, L2_CHAIN_ID, Work::Transfer, HONEST, 3)?;
        let mut body = Vec::new();
        for signed in &transactions {
            let start = Instant::now();
            write_request(&mut body, std::slice::from_ref(signed));
            loop {
                let answer = connection.post(&body).await?;
                let answer: Value = serde_json::from_slice(answer)?;
                if answer.get("result").is_some() {
                    break;
                }
                waited.refused += 1;
                ensure!(
                    start.elapsed() < INCLUSION_TIMEOUT,
                    "the node rejected the honest client: {answer}"
                );
                tokio::time::sleep(RETRY).await;
            }
            loop {
                let new = watcher.new_transactions().await?;
                if let Some((_, seen)) = new.iter().find(|(hash, _)| *hash == signed.hash) {
                    waited.latencies.push(seen.duration_since(start));
                    break;
                }
                ensure!(start.elapsed() < INCLUSION_TIMEOUT, "the honest client is in no block");
                tokio::time::sleep(WATCH_EVERY).await;
            }
        }
        waited.latencies.sort_unstable();
        Ok(waited)
    }
}
