//! Rebuilds the state by replaying the stored blocks. This is the command `ande-node resync`.

use std::sync::Arc;

use ande_config::{Genesis, NodeConfig};
use ande_membership::chain_identity;
use ande_primitives::Height;
use ande_sequencer::SenderCache;
use ande_store::Store;

use crate::{
    data_dir::{remove_whole, set_aside, state_dir},
    error::SyncError,
    execution,
    imported_state::GenesisStateFile,
    last_failure::LastFailure,
};

/// Suffix of the old state directory while the new state is built.
const REPLACED: &str = "replaced";

/// Replaces the state of a stopped node by replaying its blocks, and compares each result with the
/// certified header. Returns the height of the last block.
///
/// # Errors
/// The node is running, has no state, or its blocks do not execute to the certified results. The
/// old state is kept until the new state is complete.
pub async fn rebuild_state(config: &NodeConfig) -> Result<Height, SyncError> {
    let genesis = Genesis::read(config)?;
    if matches!(genesis, Genesis::None(_)) {
        let reason = "the executor \"none\" has no state";
        return Err(SyncError::RebuildState { reason, source: None });
    }
    // This fails while the node is running.
    let store =
        Store::open(&config.data_dir, chain_identity(config, genesis.payload().hash())).await?;
    if store.oldest().await? > Height(1) {
        let reason = "this node does not keep all blocks since the genesis: move the data directory away, \
             keep the slashing protection file, and run `ande snapshot fetch`";
        return Err(SyncError::RebuildState { reason, source: None });
    }
    // Keep the old state in place if the new one cannot be built.
    if let Genesis::Evm(genesis, _) = &genesis
        && let Some(file) = GenesisStateFile::locate(config, genesis)
    {
        file.verify()?;
    }
    let state = state_dir(&config.data_dir);
    let replaced = state.with_added_extension(REPLACED);
    set_aside(&state, &replaced).map_err(|source| SyncError::RebuildState {
        reason: "the old state cannot be moved away; it must be no mount point, and its parent must be writable",
        source: Some(source),
    })?;
    let execution =
        execution::open(genesis, None, config, &store, Arc::new(SenderCache::new())).await?;
    let height = ande_sequencer::recover(&store, &*execution.executor).await?;
    execution.close().await;
    store.close().await;
    remove_whole(&replaced).map_err(|source| SyncError::RebuildState {
        reason: "the new state is complete, but the old one cannot be removed",
        source: Some(source),
    })?;
    LastFailure::clear(&config.data_dir);
    Ok(height)
}
