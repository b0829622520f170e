//! The user's own source for the bridge's address. A rollup node could name a contract that keeps
//! the money.

use alloy::primitives::Address;
use ande_config::NetworkFile;
use eyre::{ContextCompat as _, Result, ensure};

/// The bridge that the user names.
#[derive(Debug)]
pub enum TrustedBridge {
    /// The user names no bridge, so only the rollup node does.
    Unnamed,
    /// The bridge's address on L1.
    Address(Address),
    /// The origin of a network file, for messages, and its content.
    Network(String, Box<NetworkFile>),
}

impl TrustedBridge {
    /// Returns the bridge that the user names for the L1 with this chain ID.
    pub(super) fn address(&self, l1_chain_id: u64) -> Result<Option<Address>> {
        let (source, network) = match self {
            Self::Unnamed => return Ok(None),
            Self::Address(address) => return Ok(Some(*address)),
            Self::Network(source, network) => (source, network),
        };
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
