//! New eras: what the contract made void goes, and the node starts again from what it settled.

use std::{os::unix::process::CommandExt as _, path::PathBuf, process::Command};

use ande_execution::{
    ExecutionError,
    state::{StateError, StateOptions, StateStore},
};
use ande_l1::L1View;
use ande_primitives::{Era, Height, with_causes};
use ande_store::{ChainIdentity, Store};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::{
    cluster,
    config::{ExecutorConfig, NodeConfig},
    error::NodeError,
    execution::STATE_DIR,
    node::{Sockets, is_held},
    resync::{remove, remove_whole},
};

/// Directory of the ordering engine's log.
pub(crate) const ENGINE_DIR: &str = "engine";

/// Opens the store without the blocks that are void since a new era began. The state is made again
/// from the others where it cannot go back, and the engine's log of heights that are decided anew goes too: whatever this
/// node signed in it was for the ended era, and its guard does not forget.
///
/// # Errors
/// The store cannot be used, or the old state cannot be removed.
pub(crate) async fn open_store(
    config: &NodeConfig,
    identity: ChainIdentity,
) -> Result<Store, NodeError> {
    let store = Store::open(&config.data_dir, identity).await?;
    if !config.clusters.is_empty() {
        let clusters = cluster::known(&config.clusters, &store).await?;
        cluster::store_sets(&clusters, &store).await?;
    }
    let void = store.void_from().await?.filter(|_| !is_held(&config.data_dir));
    let Some(first) = void else { return Ok(store) };
    let (to, latest) = (Height(first.0.saturating_sub(1)), store.latest());
    warn!(
        era = store.era().0,
        from = first.0,
        to = latest.0,
        "dropping blocks that are void in this era"
    );
    drop_above(config, store, to).await?;
    let store = Store::open(&config.data_dir, identity).await?;
    info!(height = store.latest().0, "the chain goes on from the last settled block");
    Ok(store)
}

/// Drops the blocks above a height with what came of them, and closes the store.
pub(crate) async fn drop_above(
    config: &NodeConfig,
    store: Store,
    to: Height,
) -> Result<(), NodeError> {
    // Both before the blocks: interrupted, it can all be done again.
    rewind_state(config, &store, to).await?;
    remove(&config.data_dir.join(ENGINE_DIR)).map_err(|source| NodeError::Rewind { source })?;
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
    let Err(source) = take_state_back(dir.clone(), kept.clone(), to).await? else { return Ok(()) };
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
pub(crate) async fn take_state_back(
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

/// Ends the node when an era after `known` is final on the settlement chain.
///
/// # Errors
/// [`NodeError::NewEra`], always unless the node stops before.
pub(crate) async fn watch_era(
    mut l1: watch::Receiver<L1View>,
    store: Store,
    known: Era,
    stop: CancellationToken,
) -> Result<(), NodeError> {
    let changed = async {
        // The view shows an era only with all its sets, and the chain gives no height as soon as the store has it.
        l1.wait_for(|_| store.era() > known).await.ok().map(|_| store.era())
    };
    match stop.run_until_cancelled(changed).await.flatten() {
        Some(era) => Err(NodeError::NewEra(era)),
        None => {
            stop.cancelled().await;
            Ok(())
        }
    }
}

/// Replaces this process by a fresh one with the same arguments and sockets. Returns only when it cannot.
pub(crate) fn start_again(sockets: &Sockets) -> std::io::Error {
    let program = match std::env::current_exe() {
        Ok(program) => program,
        Err(error) => return error,
    };
    let mut arguments = std::env::args_os();
    let mut command = Command::new(program);
    if let Some(name) = arguments.next() {
        command.arg0(name);
    }
    match sockets.give(command.args(arguments)) {
        Ok(()) => command.exec(),
        Err(error) => error,
    }
}
