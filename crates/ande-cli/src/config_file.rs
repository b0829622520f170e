//! The configuration file of a node, named on the command line.

use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    path::PathBuf,
};

use ande_config::{NodeConfig, Overrides};
use ande_membership::present;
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
        present_with_members(ande_config::load(&self.path, &Overrides::default())?).await
    }
}

/// Resolves a configuration to the chain's current phase, with the membership changes that only the
/// data directory records.
pub(crate) async fn present_with_members(config: NodeConfig) -> Result<NodeConfig> {
    let mut config = present(config).await?;
    // A node may be unable to write its configuration, and a user unable to read its data.
    if !config.settles()
        && let Ok(clusters) = ande_membership::known_clusters(&config).await
    {
        config.clusters = clusters;
    }
    Ok(config)
}

/// Returns the URL at which a local listener is reached.
pub(crate) fn local_url(listen: SocketAddr) -> String {
    let ip: IpAddr = match listen.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    format!("http://{}/", SocketAddr::new(ip, listen.port()))
}
