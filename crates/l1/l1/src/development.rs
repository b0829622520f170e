//! Decides whether L1 is a development chain, on which ether and keys are worth nothing.
//!
//! Only what the user's own L1 endpoint or configuration says counts. A rollup node's word does not,
//! and neither does a loopback URL, because people run their own mainnet node there.

use alloy::{providers::Provider, transports::TransportResult};

use crate::L1Client;

/// Number of blocks, including its own, that a command's transaction needs on a public L1.
const CONFIRMATIONS: u64 = 3;
/// The default chain IDs of anvil and Hardhat, and of `geth --dev`.
const CHAIN_IDS: [u64; 2] = [31_337, GETH_DEV];
const GETH_DEV: u64 = 1_337;
/// How `web3_clientVersion` begins on the simulators, which can run with any chain ID.
const SIMULATORS: [&str; 2] = ["anvil/", "HardhatNetwork/"];

/// Returns whether a chain ID is one that only development chains use.
#[must_use]
pub fn is_development_chain_id(chain_id: u64) -> bool {
    CHAIN_IDS.contains(&chain_id)
}

/// Returns whether an L1 endpoint has a development chain ID, or is anvil or Hardhat.
///
/// # Errors
/// The endpoint does not return its chain ID.
pub async fn is_development_chain(l1: &impl Provider) -> TransportResult<bool> {
    if is_development_chain_id(l1.get_chain_id().await?) {
        return Ok(true);
    }
    Ok(is_simulator(l1).await)
}

async fn is_simulator(l1: &impl Provider) -> bool {
    // Some providers do not serve this method. `anvil_nodeInfo` can make anvil 1.7.1 hang.
    let version = l1.get_client_version().await.unwrap_or_default();
    SIMULATORS.iter().any(|name| version.starts_with(name))
}

impl L1Client {
    /// Returns the confirmations that a command's transaction needs, including its own block. The
    /// simulators and `geth --dev` have no reorgs, and may mine only when a transaction arrives.
    pub async fn confirmations(&self) -> u64 {
        let is_local = self.chain_id() == GETH_DEV || is_simulator(&self.provider()).await;
        if is_local { 1 } else { CONFIRMATIONS }
    }
}

#[cfg(test)]
mod tests {
    use alloy::{primitives::U64, providers::ProviderBuilder, transports::mock::Asserter};

    use super::*;

    #[tokio::test]
    async fn only_a_development_chain_id_or_a_simulator_counts() {
        for (chain_id, version, expected) in [
            (31_337, None, true),
            (1_337, Some("Geth/v1.16.7"), true),
            (11_155_111, Some("anvil/v1.7.1"), true),
            (1, Some("HardhatNetwork/2.22.0"), true),
            (1, Some("Geth/anvil/v1.16.7"), false),
            (11_155_111, None, false),
        ] {
            let responses = Asserter::new();
            responses.push_success(&U64::from(chain_id));
            match version {
                Some(version) => responses.push_success(&version),
                None => responses.push_failure_msg("the method does not exist"),
            }
            let l1 = ProviderBuilder::new().connect_mocked_client(responses);
            assert_eq!(is_development_chain(&l1).await.unwrap(), expected, "{version:?}");
        }
    }
}
