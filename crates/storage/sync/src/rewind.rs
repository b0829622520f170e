//! Rolls a node back to an earlier block: the last block of an ended era, or the last honest block
//! before a bridge forgery.

use std::path::PathBuf;

use ande_bridge::FraudLog;
use ande_config::{ExecutorConfig, NodeConfig, genesis_hash};
use ande_execution::{
    ExecutionError,
    state::{StateError, StateOptions, StateStore},
};
use ande_membership::chain_identity;
use ande_primitives::{Height, with_causes};
use ande_store::Store;
use tracing::warn;

use crate::{
    data_dir::{remove_wal, remove_whole, state_dir},
    error::SyncError,
    last_failure::LastFailure,
};

/// Drops the blocks after `to` from a stopped node, and pins the node to that block. A node can
/// prove only its latest states, and the users of a bridge need those proofs months later.
/// `force` rewinds although the fraud log is empty.
///
/// # Errors
/// The node is running, has detected no forgery, lacks the block, or cannot roll back its state.
pub async fn rewind(config: &NodeConfig, to: Height, force: bool) -> Result<(), SyncError> {
    let genesis_hash = genesis_hash(config)?;
    let store = Store::open(&config.data_dir, chain_identity(config, genesis_hash)).await?;
    let refused = |reason| Err(SyncError::NotRewound { to, reason });
    if store.commit_at(to).await?.is_none() {
        return refused("this node does not have that block");
    }
    if !config.settles() {
        return refused("this chain has no contracts, or has left them");
    }
    let findings = FraudLog::new(&config.data_dir, store.era());
    if !force && !findings.exists() {
        return refused(
            "this node has found no forgery; pass --force to pin it to that block anyway",
        );
    }
    match drop_above(config, store, to).await {
        Err(SyncError::CannotRewind { .. }) => {
            return refused("this node no longer has that state; use a node with more history");
        }
        dropped => dropped?,
    }
    LastFailure::clear(&config.data_dir);
    findings.hold().map_err(|source| SyncError::Rewind { source })
}

/// Drops the blocks above a height, with their state and the consensus WAL, and closes the store.
pub(crate) async fn drop_above(
    config: &NodeConfig,
    store: Store,
    to: Height,
) -> Result<(), SyncError> {
    // Drop the blocks last, so that an interrupted rewind can be repeated.
    rewind_state(config, &store, to).await?;
    remove_wal(&config.data_dir).map_err(|source| SyncError::Rewind { source })?;
    Ok(store.rewind(to).await?)
}

/// Rolls the state back to a block. If the history is too short, removes the state, which the node
/// then rebuilds from the blocks.
async fn rewind_state(config: &NodeConfig, store: &Store, to: Height) -> Result<(), SyncError> {
    let dir = state_dir(&config.data_dir);
    let ExecutorConfig::Evm { kept, .. } = &config.chain.executor else { return Ok(()) };
    if !dir.exists() {
        return Ok(());
    }
    let Err(source) = try_rewind_state(dir.clone(), kept.clone(), to).await? else { return Ok(()) };
    if store.oldest().await? > Height(1) {
        return Err(SyncError::CannotRewind { to, source });
    }
    warn!(
        error = with_causes(&source),
        "cannot roll the state back; rebuilding it from all blocks"
    );
    remove_whole(&dir).map_err(|source| SyncError::Rewind { source })
}

/// Rolls the state back to a block. The inner error means that the state can never go back to that
/// block.
///
/// # Errors
/// A failure that may be temporary, and is no reason to remove the state.
pub(crate) async fn try_rewind_state(
    dir: PathBuf,
    kept: StateOptions,
    to: Height,
) -> Result<Result<(), StateError>, SyncError> {
    let rewound = tokio::task::spawn_blocking(move || StateStore::rewind(&dir, &kept, to.0));
    match rewound.await.map_err(|_| SyncError::Task("rewinding the state"))? {
        Err(
            error @ (StateError::Disk { .. } | StateError::InUse { .. } | StateError::Thread(_)),
        ) => Err(ExecutionError::State(with_causes(&error)).into()),
        outcome => Ok(outcome),
    }
}
