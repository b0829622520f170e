//! Resolves a node's configuration to the chain's current members.

use std::path::Path;

use ande_config::{NodeConfig, Overrides};
use ande_membership::present;
use eyre::Result;

/// Resolves a configuration to the chain's current phase, with the membership changes that only the
/// data directory records.
pub async fn present_with_members(config: NodeConfig) -> Result<NodeConfig> {
    let mut config = present(config).await?;
    // A node may be unable to write its configuration, and a user unable to read its data.
    if !config.settles()
        && let Ok(clusters) = ande_membership::known_clusters(&config).await
    {
        config.clusters = clusters;
    }
    Ok(config)
}

/// Loads a configuration file, and resolves it like [`present_with_members`].
pub async fn load_with_members(file: &Path) -> Result<NodeConfig> {
    present_with_members(ande_config::load(file, &Overrides::default())?).await
}
