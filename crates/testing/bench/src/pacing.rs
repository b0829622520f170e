//! Turns the command line into the way in which transactions are sent to a target.

use eyre::Result;

use crate::{drive::Drive, options::Options, target::Target};

/// Maximum number of connections that send batches. A node counts each as 32 calls, and allows 8,192.
const BATCH_CONNECTIONS: usize = 64;
/// Requests per second of a steady load whose latency is measured.
const STEADY_REQUESTS: u32 = 200;

impl Options {
    /// How transactions are sent to a target.
    pub(crate) fn drive(&self, target: &Target, batch: usize, rate: Option<u32>) -> Result<Drive> {
        Ok(Drive {
            endpoints: target.endpoints()?,
            connections: if batch > 1 {
                self.connections.min(BATCH_CONNECTIONS)
            } else {
                self.connections
            },
            batch,
            rate,
            pids: target.pids(),
            ops_urls: target.ops_urls(),
        })
    }

    /// Sends as fast as the target accepts, in batches of the last size of `--batch`.
    pub(crate) fn burst(&self, target: &Target) -> Result<Drive> {
        self.drive(target, self.batch.last().copied().unwrap_or(1), None)
    }

    /// Sends at a rate, in batches that are small enough to arrive evenly.
    pub(crate) fn steady(&self, target: &Target, rate: u32) -> Result<Drive> {
        self.drive(target, (rate / STEADY_REQUESTS).max(2) as usize, Some(rate))
    }
}
