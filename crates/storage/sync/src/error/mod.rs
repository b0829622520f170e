//! The error types of this crate.

mod snapshot;

use std::io;

use ande_batcher::BatcherError;
use ande_bridge::BridgeError;
use ande_config::{GenesisFileError, data_layer::OpenError};
use ande_execution::{ExecutionError, state::StateError};
use ande_l1::{DeploymentError, L1Error, ReaderError};
use ande_membership::MembershipError;
use ande_primitives::Height;
use ande_sequencer::SequencerError;
use ande_signing::keys::KeyFileError;
use ande_store::StoreError;

pub use self::snapshot::{FormatError, Refusal, SnapshotError};
use crate::{draft_dir::DataDirError, imported_state::StateFileError};

/// A data directory cannot be opened, restored, rebuilt or rewound.
#[derive(Debug, thiserror::Error)]
pub enum SyncError {
    /// The genesis file cannot be used.
    #[error(transparent)]
    Genesis(#[from] GenesisFileError),
    /// A request to L1 failed, or its endpoints are invalid.
    #[error("L1 cannot be used")]
    L1(#[from] L1Error),
    /// The contracts on L1 do not belong to this chain, or lack something that it needs.
    #[error("the L1 deployment does not match this node")]
    Deployment(#[from] DeploymentError),
    /// The database failed.
    #[error("the database cannot be used")]
    Store(#[from] StoreError),
    /// A key or token file cannot be used.
    #[error(transparent)]
    Key(#[from] KeyFileError),
    /// The `[celestia]` section cannot be used.
    #[error(transparent)]
    Celestia(#[from] OpenError),
    /// The node cannot determine its validators, or cannot enter the next phase.
    #[error(transparent)]
    Membership(#[from] MembershipError),
    /// The L1 reader stopped because its stored data is in doubt.
    #[error("L1 contradicts what this node has stored")]
    Reader(#[from] ReaderError),
    /// The chain failed.
    #[error(transparent)]
    Sequencer(#[from] SequencerError),
    /// Batches cannot be read, verified or stored.
    #[error("cannot read or verify the batches on L1")]
    Batcher(#[from] BatcherError),
    /// The L1 reader made no progress.
    #[error("cannot read the validator sets from L1: {0}")]
    Sets(String),
    /// The node has never read the fork contract, so it does not know the hard forks.
    #[error(
        "config.forkContractAddress of the genesis cannot be read at a final block; correct the \
         address, or restart the node when L1 can serve it"
    )]
    UnreadForks(#[source] L1Error),
    /// The genesis file gives stored blocks other rules than they were executed with.
    #[error(
        "{change}: that changes the rules of stored blocks, the newest of which is from {head}. \
         Set the fork time in the genesis file to that of the other nodes; a new fork needs a \
         time that is still to come. If the file is right, sync the state again with `ande \
         snapshot fetch`"
    )]
    ForkChanged {
        /// The genesis key, with its old and new values.
        change: String,
        /// The time of the newest block.
        head: String,
    },
    /// A new entry of `config.fees` omits keys under rules that reset them.
    #[error(
        "the new entry of config.fees with the time {time} would reset {keys} to the default: add \
         \"version\": 2 to the entry on all nodes, so that it keeps the keys that it omits. If the \
         reset is intended, write the default values into the entry"
    )]
    FeesReset {
        /// The entry's time.
        time: u64,
        /// The omitted keys.
        keys: String,
    },
    /// The fork schedule in the database cannot be decoded.
    #[error(
        "the stored fork schedule cannot be used: run the version that wrote it, or a newer one"
    )]
    StoredForks(#[source] serde_json::Error),
    /// The executor or its state database failed.
    #[error("the L2 state cannot be used")]
    Execution(#[from] ExecutionError),
    /// The state database is damaged, or a newer version has written it.
    #[error("the L2 state cannot be used")]
    State(#[source] StateError),
    /// The imported state of the genesis cannot be loaded.
    #[error(transparent)]
    StateFile(#[from] StateFileError),
    /// The state is not that of any stored block.
    #[error(
        "the state is at block {state}, which does not match the stored blocks (the latest is \
         {latest}). This happens when a data directory is copied in part, or while its node runs. \
         {remedy}"
    )]
    StateMismatch {
        /// The block of the state.
        state: Height,
        /// The latest stored block.
        latest: Height,
        /// What the operator should do.
        remedy: &'static str,
    },
    /// The data directory cannot be created.
    #[error(transparent)]
    DataDir(#[from] DataDirError),
    /// The chain posts no batches.
    #[error("a chain in mode {0} has no L1 to restore it from; use a snapshot")]
    NotSettled(&'static str),
    /// The state cannot be rebuilt from the stored blocks.
    #[error("cannot rebuild the state: {reason}")]
    RebuildState {
        /// The reason, with the remedy if there is one.
        reason: &'static str,
        /// The error of the file system, if that is the cause.
        source: Option<io::Error>,
    },
    /// A precondition of `ande-node rewind` does not hold.
    #[error("cannot rewind to block {to}: {reason}")]
    NotRewound {
        /// The requested block.
        to: Height,
        /// The precondition that failed.
        reason: &'static str,
    },
    /// The file system failed during a rewind.
    #[error("cannot remove the data of the dropped blocks")]
    Rewind {
        /// The error of the file system.
        source: io::Error,
    },
    /// The state can neither be rolled back to the start of a new era nor be rebuilt.
    #[error(
        "the state cannot go back to block {to}, and this node lacks the blocks to rebuild it: \
         move the data directory away, keep the slashing protection file, and run `ande snapshot \
         fetch`, or `ande restore` if no other node has a state"
    )]
    CannotRewind {
        /// The last block that stays in the chain.
        to: Height,
        /// The reason why the rollback failed.
        source: StateError,
    },
    /// A background task panicked or ended early.
    #[error("{0} ended unexpectedly; see the log")]
    Task(&'static str),
}

impl From<BridgeError> for SyncError {
    fn from(error: BridgeError) -> Self {
        match error {
            BridgeError::Store(error) => Self::Store(error),
            BridgeError::L1(error) => Self::L1(error),
            BridgeError::Execution(error) => Self::Execution(error),
            BridgeError::Task(name) => Self::Task(name),
        }
    }
}
