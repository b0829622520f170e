//! The user's own source for the bridge's address. A rollup node could name a contract that keeps
//! the money.

use alloy::primitives::Address;
use ande_client::address::parse_address;
use clap::Args;
use eyre::{ContextCompat as _, Result, ensure};

use crate::commands::join::Source;

/// Names the bridge.
#[derive(Debug, Default, Args)]
pub(super) struct TrustedBridge {
    /// The chain's network.json, as a path or an HTTPS URL, which names the bridge. Sending needs
    /// this or --bridge, unless L1 is a development chain
    #[arg(long, value_name = "FILE_OR_URL", env = Source::VARIABLE, hide_env_values = true)]
    network: Option<Source>,
    /// Address of the bridge on L1, instead of --network
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    pub(super) bridge: Option<Address>,
}

impl TrustedBridge {
    /// Returns the bridge that the user names for the L1 with this chain ID.
    pub(super) async fn address(&self, l1_chain_id: u64) -> Result<Option<Address>> {
        let (None, Some(source)) = (self.bridge, &self.network) else { return Ok(self.bridge) };
        let network = source.parse().await?;
        // A deployer gets the same addresses on every chain, so check the chain ID.
        ensure!(
            network.l1_chain_id == l1_chain_id,
            "the network of {source} is on chain {}, but --l1-rpc serves chain {l1_chain_id}",
            network.l1_chain_id
        );
        let bridge = network.contracts.bridge;
        bridge.map(Some).wrap_err_with(|| format!("the network of {source} has no bridge"))
    }
}
