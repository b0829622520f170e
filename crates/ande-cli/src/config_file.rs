//! The configuration file of a node, named on the command line.

use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    path::PathBuf,
};

use ande_node::{
    config::{self, NodeConfig, Overrides},
    present,
};
use eyre::Result;
use url::Url;

/// The configuration file of a node.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct ConfigFile {
    /// Configuration of the node
    #[arg(
        long = "config",
        short = 'c',
        // What it was at first.
        short_alias = 'p',
        value_name = "FILE",
        env = "ANDE_CONFIG",
        hide_env_values = true
    )]
    pub(crate) path: PathBuf,
}

impl ConfigFile {
    /// The node of the file, as it is now.
    pub(crate) async fn node(&self) -> Result<NodeConfig> {
        Ok(present(config::load(&self.path, &Overrides::default())?).await?)
    }

    /// The same with the changes of members that only its data directory has.
    pub(crate) async fn node_with_members(&self) -> Result<NodeConfig> {
        present_with_members(config::load(&self.path, &Overrides::default())?).await
    }

    /// Where the node of the file is asked by operators on this machine.
    pub(crate) fn ops_url(&self) -> Result<Url> {
        let listen = config::load(&self.path, &Overrides::default())?.ops_listen;
        Ok(local_url(listen).parse()?)
    }
}

/// A configuration as it is now, with the changes of members that only its data directory has.
pub(crate) async fn present_with_members(config: NodeConfig) -> Result<NodeConfig> {
    let mut config = present(config).await?;
    // Not every node can write its configuration, and not every user can read its data.
    if !config.settles()
        && let Ok(clusters) = ande_node::known_clusters(&config).await
    {
        config.clusters = clusters;
    }
    Ok(config)
}

/// Where a listener of this machine is asked.
pub(crate) fn local_url(listen: SocketAddr) -> String {
    let ip: IpAddr = match listen.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    format!("http://{}/", SocketAddr::new(ip, listen.port()))
}
