//! The attesters of a test cluster, which have their own indices.

use alloy::signers::local::PrivateKeySigner;
use ande_devnet::Node;
use eyre::{ContextCompat as _, Result};

use crate::TestCluster;

impl TestCluster {
    /// Returns an attester by index.
    ///
    /// # Errors
    /// There is no such attester.
    pub fn attester(&self, index: usize) -> Result<&Node> {
        self.cluster().attesters().get(index).wrap_err_with(|| format!("no attester {index}"))
    }

    /// Returns the key with which an attester signs.
    ///
    /// # Errors
    /// There is no such attester.
    pub fn attester_key(&self, index: usize) -> Result<PrivateKeySigner> {
        Ok(self.attester(index)?.keys().validator.clone())
    }

    /// Returns an attester's `/metrics`.
    ///
    /// # Errors
    /// The attester does not respond.
    pub async fn attester_metrics(&self, index: usize) -> Result<String> {
        let response = self.get(format!("{}/metrics", self.attester(index)?.ops_url())).await?;
        Ok(response.error_for_status()?.text().await?)
    }

    /// Returns one of an attester's counters.
    ///
    /// # Errors
    /// The attester does not respond, or has no such counter.
    pub async fn attester_counter(&self, index: usize, name: &str) -> Result<u64> {
        ande_util::telemetry::sample(&self.attester_metrics(index).await?, name)
            .wrap_err_with(|| format!("no metric {name} with a whole number"))
    }

    /// Stops an attester with SIGTERM.
    ///
    /// # Errors
    /// The attester cannot be stopped.
    pub async fn stop_attester(&mut self, index: usize) -> Result<()> {
        self.processes().attester_mut(index)?.stop().await
    }

    /// Starts a stopped attester.
    ///
    /// # Errors
    /// The attester is running or cannot be started.
    pub fn restart_attester(&mut self, index: usize) -> Result<()> {
        self.processes().start_attester(index)
    }
}
