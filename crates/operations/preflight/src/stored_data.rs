//! Checks a node's slashing protection file and database without locking or changing them.

use std::io::ErrorKind;

use alloy_primitives::Address;
use ande_config::NodeConfig;
use ande_signing::slashing_protection::{GuardError, check_guard, inspect_guard};
use ande_store::ChainIdentity;

use crate::error::PreflightError;

/// Checks that the node could open `keys.guard` with `key`, the address of its local validator key.
/// `configured` has all phases of the chain, because the node switches the file between them.
///
/// # Errors
/// The file is damaged, unprotected or of another key or chain, or its directory does not exist.
pub fn check_slashing_protection(configured: &NodeConfig, key: Address) -> Result<(), GuardError> {
    let path = &configured.keys.guard;
    check_guard(path)?;
    let later_phases = [
        configured.later_contract.as_ref().map(|_| configured.clone().since_contract()),
        configured.fallback().map(|_| configured.clone().since_fallback()),
    ];
    let mut inspected = inspect_guard(path, key, &configured.domain());
    for phase in later_phases.iter().flatten() {
        if matches!(inspected, Err(GuardError::WrongDomain { .. })) {
            inspected = inspect_guard(path, key, &phase.domain());
        }
    }
    match inspected {
        // The node may run as another user.
        Err(GuardError::Io { source, .. }) if source.kind() == ErrorKind::PermissionDenied => {
            Ok(())
        }
        inspected => inspected,
    }
}

/// Checks that the database in `data_dir`, whose identity is `stored`, is of the configured chain.
///
/// # Errors
/// [`PreflightError::OtherChain`].
pub fn check_chain_identity(
    config: &NodeConfig,
    stored: ChainIdentity,
    configured: ChainIdentity,
) -> Result<(), PreflightError> {
    // The contracts of a data directory change when the node enters the next phase.
    let may_differ = config.until().is_some();
    if stored == configured || (may_differ && stored.genesis_hash == configured.genesis_hash) {
        return Ok(());
    }
    Err(PreflightError::OtherChain {
        dir: config.data_dir.clone(),
        stored: stored.to_string(),
        configured: configured.to_string(),
    })
}
