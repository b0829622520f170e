//! The attesters of a cluster: followers that sign the bridge's roots. They have their own indices,
//! and the load balancer does not use them.

use eyre::{ContextCompat as _, Result};

use super::Cluster;
use crate::node::Node;

impl Cluster {
    /// Returns the attesters in the order of the committee.
    #[must_use]
    pub fn attesters(&self) -> &[Node] {
        &self.attesters
    }

    /// Returns an attester by index.
    ///
    /// # Errors
    /// There is no such attester.
    pub fn attester_mut(&mut self, index: usize) -> Result<&mut Node> {
        self.attesters.get_mut(index).wrap_err_with(|| format!("there is no attester {index}"))
    }

    /// Starts an attester that is not running.
    ///
    /// # Errors
    /// The attester cannot be started.
    pub fn start_attester(&mut self, index: usize) -> Result<()> {
        self.start_attester_with(index, &[])
    }

    /// Starts an attester with additional environment variables.
    ///
    /// # Errors
    /// The attester cannot be started.
    pub fn start_attester_with(&mut self, index: usize, env: &[(String, String)]) -> Result<()> {
        let on_orphan = self.config.on_orphan;
        let env = [&self.config.nodes.env, env].concat();
        self.attester_mut(index)?.start(&env, on_orphan)
    }
}
