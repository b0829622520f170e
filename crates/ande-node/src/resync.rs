//! Makes the state again from the stored blocks.

use std::sync::Arc;

use ande_primitives::Height;
use ande_sequencer::SenderCache;
use ande_store::Store;
use ande_telemetry::init_tracing;

use crate::{
    config::NodeConfig,
    data_dir::{STATE_DIR, identity, remove_whole, set_aside},
    error::NodeError,
    execution::{self, Genesis},
};

/// Suffix of the old state while the new one is made.
const REPLACED: &str = "replaced";

/// Replaces the state of a stopped node by one made from its blocks, and compares the result of each
/// block with its certified header. Returns the height of the last one.
///
/// # Errors
/// The node runs, has no state, or its blocks do not execute to what was certified. The old state
/// stays beside the new one unless the new one is complete.
pub(crate) async fn resync(config: &NodeConfig) -> Result<Height, NodeError> {
    init_tracing(&config.log)?;
    let genesis = Genesis::read(config)?;
    if matches!(genesis, Genesis::None(_)) {
        let reason = "the executor \"none\" has no state";
        return Err(NodeError::Resync { reason, source: None });
    }
    // Refused while the node runs.
    let store = Store::open(&config.data_dir, identity(config, genesis.payload().hash())).await?;
    if store.oldest().await? > Height(1) {
        let reason = "blocks since the genesis are not kept here: move the data directory away, leave the \
                      sign guard, and begin again with `ande snapshot fetch`";
        return Err(NodeError::Resync { reason, source: None });
    }
    let state = config.data_dir.join(STATE_DIR);
    let replaced = state.with_added_extension(REPLACED);
    set_aside(&state, &replaced).map_err(|source| NodeError::Resync {
        reason: "the old state cannot be moved away",
        source: Some(source),
    })?;
    let execution =
        execution::open(genesis, None, config, &store, Arc::new(SenderCache::new())).await?;
    let height = ande_sequencer::recover(&store, &*execution.executor).await?;
    execution.close().await;
    store.close().await;
    remove_whole(&replaced).map_err(|source| NodeError::Resync {
        reason: "the new state is complete, but the old one cannot be removed",
        source: Some(source),
    })?;
    Ok(height)
}
