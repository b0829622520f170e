//! The configuration file of a node, named on the command line.

use std::path::PathBuf;

use ande_config::{NodeConfig, Overrides};
use ande_membership::present;
use ande_ops::config::load_with_members;
use eyre::Result;

/// The configuration file of a node.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct ConfigFile {
    /// Configuration file of the node
    #[arg(
        long = "config",
        short = 'c',
        value_name = "FILE",
        env = "ANDE_CONFIG",
        hide_env_values = true
    )]
    pub(crate) path: PathBuf,
}

impl ConfigFile {
    /// Loads the configuration for the chain's current phase.
    pub(crate) async fn node(&self) -> Result<NodeConfig> {
        Ok(present(ande_config::load(&self.path, &Overrides::default())?).await?)
    }

    /// Like [`Self::node`], with the membership changes that only the data directory records.
    pub(crate) async fn node_with_members(&self) -> Result<NodeConfig> {
        load_with_members(&self.path).await
    }
}
