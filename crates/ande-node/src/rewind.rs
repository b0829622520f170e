//! Takes a node back to a block: the last one of an ended era, or the last by which a bridge pays.

use std::path::PathBuf;

use ande_execution::{
    ExecutionError,
    state::{StateError, StateOptions, StateStore},
};
use ande_primitives::{Height, with_causes};
use ande_store::Store;
use ande_telemetry::init_tracing;
use tracing::warn;

use crate::{
    config::{ExecutorConfig, NodeConfig},
    data_dir::{ENGINE_DIR, STATE_DIR, identity, remove_dir, remove_whole},
    error::NodeError,
    execution::Genesis,
    findings::Findings,
};

/// Drops the blocks after this one from a stopped node, and holds it there. Only the newest states can be proved,
/// and the users of a bridge need those proofs two months later. `force` does it without a finding.
///
/// # Errors
/// The node runs, has found no forgery, lacks the block, or its state cannot go back.
pub(crate) async fn rewind(config: &NodeConfig, to: Height, force: bool) -> Result<(), NodeError> {
    init_tracing(&config.log)?;
    let genesis_hash = Genesis::read(config)?.payload().hash();
    let store = Store::open(&config.data_dir, identity(config, genesis_hash)).await?;
    let refused = |reason| Err(NodeError::NotRewound { to, reason });
    if store.commit_at(to).await?.is_none() {
        return refused("it does not have that block");
    }
    if !config.settles() {
        return refused("it has no contracts, or has left them");
    }
    let findings = Findings::of(&config.data_dir, store.era());
    if !force && !findings.exist() {
        return refused(
            "it has found no forgery; with --force it stays at that block all the same",
        );
    }
    match drop_above(config, store, to).await {
        Err(NodeError::CannotRewind { .. }) => {
            return refused("it no longer has that state; take one with more history");
        }
        dropped => dropped?,
    }
    findings.hold().map_err(|source| NodeError::Rewind { source })
}

/// Drops the blocks above a height with what came of them, and closes the store.
pub(crate) async fn drop_above(
    config: &NodeConfig,
    store: Store,
    to: Height,
) -> Result<(), NodeError> {
    // Both before the blocks: interrupted, it can all be done again.
    rewind_state(config, &store, to).await?;
    remove_dir(&config.data_dir.join(ENGINE_DIR)).map_err(|source| NodeError::Rewind { source })?;
    Ok(store.rewind(to).await?)
}

/// Takes the state back to a block. Where its history is too short, the state goes, and the blocks make it
/// again.
async fn rewind_state(config: &NodeConfig, store: &Store, to: Height) -> Result<(), NodeError> {
    let dir = config.data_dir.join(STATE_DIR);
    let ExecutorConfig::Evm { kept, .. } = &config.chain.executor else { return Ok(()) };
    if !dir.exists() {
        return Ok(());
    }
    let Err(source) = try_rewind_state(dir.clone(), kept.clone(), to).await? else { return Ok(()) };
    if store.oldest().await? > Height(1) {
        return Err(NodeError::CannotRewind { to, source });
    }
    warn!(error = with_causes(&source), "making the state again from all blocks");
    remove_whole(&dir).map_err(|source| NodeError::Rewind { source })
}

/// The inner error says why the state can never go back to this block.
///
/// # Errors
/// A fault that may pass, for which nobody should give up the state.
pub(crate) async fn try_rewind_state(
    dir: PathBuf,
    kept: StateOptions,
    to: Height,
) -> Result<Result<(), StateError>, NodeError> {
    let rewound = tokio::task::spawn_blocking(move || StateStore::rewind(&dir, &kept, to.0));
    match rewound.await.map_err(|_| NodeError::Service("rewinding the state"))? {
        Err(
            error @ (StateError::Disk { .. } | StateError::InUse { .. } | StateError::Thread(_)),
        ) => Err(ExecutionError::State(with_causes(&error)).into()),
        outcome => Ok(outcome),
    }
}
