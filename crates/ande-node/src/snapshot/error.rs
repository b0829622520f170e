//! Why a snapshot is not made or not taken.

use std::path::PathBuf;

use alloy_primitives::B256;
use ande_execution::{
    ExecutionError,
    state::{BadChunk, StateError},
};
use ande_primitives::{CommitError, Height};
use ande_store::{ChainIdentity, StoreError};

use crate::{NodeError, draft_dir::DataDirError, file_error::FileError, snapshot::FormatError};

/// Why a block is not the next one of the chain.
#[derive(Debug, thiserror::Error)]
pub enum Refusal {
    /// Not the next height.
    #[error("it says that it is block {got}")]
    Height {
        /// What must come.
        expected: Height,
        /// What came.
        got: Height,
    },
    /// On another block.
    #[error("it extends {got}, the block before it is {expected}")]
    Parent {
        /// Hash of the block before.
        expected: B256,
        /// Parent that it names.
        got: B256,
    },
    /// Not what a quorum of its epoch signed.
    #[error(transparent)]
    Commit(#[from] CommitError),
    /// It does not execute to what it says.
    #[error("{0}")]
    Execution(String),
    /// The end of the snapshot is not what its header says.
    #[error("the header names {expected}, the block is {got}")]
    Last {
        /// Hash in the header.
        expected: B256,
        /// Hash of the block.
        got: B256,
    },
}

impl From<BadChunk> for SnapshotError {
    fn from(chunk: BadChunk) -> Self {
        Self::State(chunk.into())
    }
}

/// Why a snapshot is not made or not taken.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    /// A file operation failed.
    #[error(transparent)]
    File(#[from] FileError),
    /// Something is there that would be replaced.
    #[error("{0} exists; a snapshot replaces nothing")]
    Exists(PathBuf),
    /// The data directory cannot be made.
    #[error(transparent)]
    DataDir(#[from] DataDirError),
    /// No block.
    #[error("the chain has no block yet")]
    Empty,
    /// The chain was rewound while it was read.
    #[error(
        "the chain changed while it was read, as it does when a new era begins: export it again"
    )]
    Changed,
    /// A snapshot of another chain.
    #[error("the snapshot is of another chain. snapshot: {found}. configured: {expected}")]
    WrongChain {
        /// Identity in the snapshot.
        found: Box<ChainIdentity>,
        /// Identity in the configuration.
        expected: Box<ChainIdentity>,
    },
    /// The file is no snapshot.
    #[error("{path} is not a snapshot that this software reads")]
    Header {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        #[source]
        source: FormatError,
    },
    /// The file is damaged.
    #[error("the snapshot is damaged at block {height}")]
    Damaged {
        /// Block that could not be read; the one after the last for what follows it.
        height: Height,
        /// What is wrong.
        #[source]
        source: FormatError,
    },
    /// A block that is none of this chain.
    #[error("block {height} of the snapshot is refused")]
    Refused {
        /// Its place in the snapshot.
        height: Height,
        /// What is wrong.
        #[source]
        source: Refusal,
    },
    /// A block whose validators are not known.
    #[error(
        "the validator set of block {0} is not final on the settlement chain: try again when it is"
    )]
    NoSet(Height),
    /// The settlement contract has no sets.
    #[error("the settlement chain has no validator sets: the chain is not launched, or is halted")]
    NotLaunched,
    /// Configuration, settlement chain or state.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// The chain executes nothing, so it has no state.
    #[error("a chain with executor \"none\" has no state; use `ande snapshot export` and `import`")]
    NoState,
    /// The first blocks are not here.
    #[error(
        "this node does not keep the first blocks: export from one that does, or the newest state with `--state`"
    )]
    OldBlocks,
    /// An execution client executes all blocks by itself.
    #[error(
        "[execution_client] needs all blocks since the first: start the node without a snapshot, or take one of \
         all blocks"
    )]
    Client,
    /// The blocks that come with a state do not reach back far enough.
    #[error("the state comes with too few blocks: take it from another node")]
    TooFewBlocks,
    /// They do not fit into memory.
    #[error("the state comes with too many blocks: take it when more of them are settled")]
    TooManyBlocks,
    /// All pieces came, and yet they are not the state.
    #[error(
        "what was copied is not the state of the block ({0}); the next copy begins anew, best from another node"
    )]
    Copied(String),
    /// Another node no longer has a state.
    #[error(
        "{0} no longer holds this state, so the next copy begins anew. A node holds one for ten minutes without a question, six hours in all, and until it has written 1 GiB more"
    )]
    Gone(url::Url),
    /// Another node does not give its state.
    #[error("{source_url}: {reason}")]
    Source {
        /// The node.
        source_url: url::Url,
        /// What it does instead.
        reason: String,
    },
    /// A file cannot be written.
    #[error("the snapshot cannot be written")]
    Write(#[source] std::io::Error),
    /// The process ends.
    #[error("the copy was interrupted; the next one goes on")]
    Interrupted,
    /// A piece of the state is wrong, or it cannot be stored.
    #[error(transparent)]
    State(#[from] StateError),
    /// The database.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The state.
    #[error(transparent)]
    Execution(#[from] ExecutionError),
}
