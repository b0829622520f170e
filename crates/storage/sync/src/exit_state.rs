//! Opens the state of a stopped node at the exit block, against which holders prove their funds
//! if the bridge ends.
//!
//! A running node limits how far it rolls its trie back for a proof. This module rolls back a copy
//! of the state database instead, which works in bounded memory over any number of blocks.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

use ande_bridge::read_withdrawal;
use ande_config::{Genesis, NodeConfig};
use ande_contracts::AndeGate::Message;
use ande_execution::{
    EmbeddedExecutor, EvmConfig, EvmReader, ExecutionError, NoSenders, state::StateStore,
};
use ande_membership::chain_identity;
use ande_primitives::Height;
use ande_sequencer::{SenderCache, recover};
use ande_store::{ChainReader, Store};
use ande_util::file_error::FileError;

use crate::{
    data_dir::{remove_dir, remove_whole, state_dir},
    draft_dir::{DataDirError, draft_of, publish},
    error::SyncError,
    execution,
    rewind::try_rewind_state,
};

/// The subdirectory of the data directory that holds the copy.
const COPY_DIR: &str = "exit-state";

/// The exit state cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum ExitStateError {
    /// The data directory has no state of an EVM chain.
    #[error("the data directory {0} has no chain")]
    Empty(PathBuf),
    /// The chain in the data directory ends before the exit block.
    #[error("the data directory ends at block {0}")]
    Behind(Height),
    /// The node has pruned the state, or began later with state sync.
    #[error("the oldest state in the data directory is that of block {0}")]
    Pruned(u64),
    /// The node is running, or its databases cannot be used.
    #[error(transparent)]
    Sync(#[from] SyncError),
}

/// A state whose newest block is the exit block.
#[derive(Debug)]
pub struct ExitState {
    evm: EvmReader,
    store: Store,
}

impl ExitState {
    /// Opens the state after block `height` in the data directory of a stopped node. If the node is
    /// past that block, calls `on_copy` with the directory of a copy and rolls the copy back. The
    /// copy stays for later calls, and an interrupted rollback resumes.
    ///
    /// # Errors
    /// The node is running or lacks that state.
    pub async fn open(
        config: &NodeConfig,
        height: Height,
        on_copy: impl FnOnce(&Path),
    ) -> Result<Self, ExitStateError> {
        let empty = || ExitStateError::Empty(config.data_dir.clone());
        // Opening the store would create a database.
        let found = ChainReader::find(&config.data_dir).await.map_err(SyncError::from)?;
        found.ok_or_else(empty)?.close().await;
        let (store, execution) = open_node(config).await?;
        let evm = execution.reader().ok_or_else(empty)?;
        if store.latest() < height {
            return Err(ExitStateError::Behind(store.latest()));
        }
        if store.latest() == height {
            return Ok(Self { evm, store });
        }
        let oldest = evm.retention().map_err(unreadable)?.oldest_state;
        if oldest > height.0 {
            return Err(ExitStateError::Pruned(oldest));
        }
        let forks = execution.forks.clone();
        // The database must be closed while its files are copied.
        drop((evm, execution));
        let dir = config.data_dir.join(COPY_DIR);
        on_copy(&dir);
        let evm = roll_back_copy(config, dir, height).await?.ok_or_else(empty)?;
        forks.apply_to(&evm);
        Ok(Self { evm, store })
    }

    /// Reads and proves the state.
    #[must_use]
    pub const fn evm(&self) -> &EvmReader {
        &self.evm
    }

    /// Returns a message to L1, or `None` if the node has never had its receipt.
    ///
    /// # Errors
    /// A database cannot be read.
    pub async fn withdrawal(&self, number: u64) -> Result<Option<Message>, SyncError> {
        Ok(read_withdrawal(&self.store, &self.evm, number).await?)
    }

    /// Closes the databases.
    pub async fn close(self) {
        self.store.close().await;
    }
}

/// Opens the databases, and replays the blocks that a crash has left out of the state.
async fn open_node(config: &NodeConfig) -> Result<(Store, execution::Execution), SyncError> {
    let genesis = Genesis::read(config)?;
    let identity = chain_identity(config, genesis.payload().hash());
    let store = Store::open(&config.data_dir, identity).await?;
    let execution =
        execution::open(genesis, None, config, &store, Arc::new(SenderCache::new())).await?;
    recover(&store, &*execution.executor).await?;
    execution.flush().await;
    Ok((store, execution))
}

/// Returns `None` for a chain without an EVM.
async fn roll_back_copy(
    config: &NodeConfig,
    dir: PathBuf,
    height: Height,
) -> Result<Option<EvmReader>, SyncError> {
    let Genesis::Evm(genesis, state) = Genesis::read(config)? else { return Ok(None) };
    let head = dir.exists().then(|| StateStore::open(&dir, state.clone()).ok()?.head()).flatten();
    if head.is_none_or(|head| head.number < height.0) {
        let draft = draft_of(&dir, "copying");
        remove_whole(&dir)
            .and_then(|()| remove_dir(&draft))
            .and_then(|()| copy_dir(&state_dir(&config.data_dir), &draft))
            .map_err(|error| {
                DataDirError::from(FileError::when("copy the state to", &dir)(error))
            })?;
        publish(&draft, &dir)?;
    }
    try_rewind_state(dir.clone(), state.clone(), height).await?.map_err(SyncError::State)?;
    let settings = EvmConfig { genesis: *genesis, dir, state };
    Ok(Some(EmbeddedExecutor::open(settings, Arc::new(NoSenders))?.reader()))
}

fn copy_dir(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        if from.is_dir() {
            copy_dir(&from, &to)?;
        } else {
            fs::copy(from, to)?;
        }
    }
    Ok(())
}

fn unreadable(error: impl std::fmt::Display) -> SyncError {
    ExecutionError::State(error.to_string()).into()
}

#[cfg(test)]
mod tests;
