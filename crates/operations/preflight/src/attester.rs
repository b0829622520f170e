//! Checks that an attester has a bridge to attest for.

use ande_config::{Genesis, NodeConfig};

use crate::error::PreflightError;

/// Checks that a node with an attester key is on a chain with a bridge.
///
/// # Errors
/// [`PreflightError::AttesterWithoutBridge`].
pub fn check_attester(config: &NodeConfig, genesis: &Genesis) -> Result<(), PreflightError> {
    if config.attester.is_some() && genesis.bridge().is_none() {
        return Err(PreflightError::AttesterWithoutBridge);
    }
    Ok(())
}
