//! The data directory: whose it is, its parts, and how they are removed so that a power cut leaves no half.

use std::{io, path::Path};

use alloy_primitives::B256;
use ande_store::{ChainIdentity, sync_parent};

use crate::config::NodeConfig;

/// Directory of the ordering engine's log.
pub(crate) const ENGINE_DIR: &str = "engine";
/// Directory of the EVM's state.
pub(crate) const STATE_DIR: &str = "state";

/// Identity of the chain, which the database remembers.
pub(crate) const fn identity(config: &NodeConfig, genesis_hash: B256) -> ChainIdentity {
    ChainIdentity {
        l1_chain_id: config.l1.chain_id,
        consensus: config.l1.consensus,
        coordinator: config.l1.coordinator,
        l2_chain_id: config.chain.l2_chain_id,
        genesis_hash,
    }
}

/// Gives a directory another name, until a new one is complete.
pub(crate) fn set_aside(dir: &Path, aside: &Path) -> io::Result<()> {
    // An earlier attempt has not ended: the directory is what it made.
    if aside.exists() {
        return remove_dir(dir);
    }
    match std::fs::rename(dir, aside) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        renamed => renamed.and_then(|()| sync_parent(aside)),
    }
}

/// Removes a directory so that no half of it stays under its name.
pub(crate) fn remove_whole(dir: &Path) -> io::Result<()> {
    let removed = dir.with_extension("removed");
    remove_dir(&removed)?;
    set_aside(dir, &removed)?;
    remove_dir(&removed)
}

/// Removes a directory that may not be there, durably.
pub(crate) fn remove_dir(dir: &Path) -> io::Result<()> {
    match std::fs::remove_dir_all(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.and_then(|()| sync_parent(dir)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_attempt_keeps_the_state_from_before_the_first() {
        let dir = tempfile::tempdir().unwrap();
        let (state, replaced) = (dir.path().join(STATE_DIR), dir.path().join("replaced"));
        for content in ["whole", "begun"] {
            std::fs::create_dir_all(state.join(content)).unwrap();
            set_aside(&state, &replaced).unwrap();
            assert!(replaced.join("whole").exists() && !state.exists());
        }
    }
}
