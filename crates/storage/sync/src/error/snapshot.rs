//! The errors of snapshots and state sync.

use std::{io, path::PathBuf};

use alloy_primitives::B256;
use ande_config::{GenesisFileError, NodeConfig};
use ande_execution::{
    ExecutionError,
    state::{BadChunk, StateError},
};
use ande_membership::MembershipError;
use ande_primitives::{CommitError, DecodeError, Height};
use ande_store::{ChainIdentity, StoreError};
use ande_util::file_error::FileError;

use crate::{draft_dir::DataDirError, error::SyncError};

/// A file is not a complete snapshot.
#[derive(Debug, thiserror::Error)]
pub enum FormatError {
    /// Reading or decompressing the file failed.
    #[error("it cannot be read")]
    Read(#[source] io::Error),
    /// The file ends too early.
    #[error("the file ends in the middle")]
    Truncated,
    /// The file does not begin with the magic bytes of a snapshot.
    #[error("it does not begin with the magic bytes of a snapshot")]
    Magic,
    /// A part exceeds its size limit.
    #[error("{what} of {bytes} bytes exceeds the limit of {limit}")]
    TooLong {
        /// The part.
        what: &'static str,
        /// Its size.
        bytes: usize,
        /// The limit in bytes.
        limit: usize,
    },
    /// A part is malformed.
    #[error("{what} cannot be decoded")]
    Decode {
        /// The part.
        what: &'static str,
        /// The error of the decoder.
        #[source]
        source: DecodeError,
    },
    /// The checksum does not match the content.
    #[error("its checksum does not match")]
    Checksum,
    /// The file continues after the checksum.
    #[error("there are bytes after its end")]
    Trailing,
}

/// The reason why a block of a snapshot is rejected.
#[derive(Debug, thiserror::Error)]
pub enum Refusal {
    /// The block does not have the next height.
    #[error("its height is {got}")]
    Height {
        /// The next height of the chain.
        expected: Height,
        /// The height of the block.
        got: Height,
    },
    /// The block has another parent.
    #[error("its parent is {got}, but the previous block is {expected}")]
    Parent {
        /// Hash of the block before.
        expected: B256,
        /// The parent hash in the block.
        got: B256,
    },
    /// A quorum of the epoch's validators did not sign the block.
    #[error(transparent)]
    Commit(#[from] CommitError),
    /// Executing the block gives another result than its header states.
    #[error("{0}")]
    Execution(String),
    /// The last block is not the one that the snapshot's header names.
    #[error("the snapshot's header names {expected}, but the block is {got}")]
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

/// A snapshot cannot be exported or imported, or a state sync failed.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    /// A file operation failed.
    #[error(transparent)]
    File(#[from] FileError),
    /// The output file already exists.
    #[error("{0} exists, and an export never overwrites a file")]
    Exists(PathBuf),
    /// The data directory cannot be created.
    #[error(transparent)]
    DataDir(#[from] DataDirError),
    /// The chain or the snapshot has no blocks.
    #[error("the chain has no block yet")]
    Empty,
    /// The chain was rewound while it was read.
    #[error(
        "the chain changed while it was read, as it does when a new era begins: export it again"
    )]
    Changed,
    /// The snapshot belongs to another chain.
    #[error(
        "the snapshot is of another chain: it has {found}, but the configuration has {expected}"
    )]
    WrongChain {
        /// Identity in the snapshot.
        found: Box<ChainIdentity>,
        /// Identity in the configuration.
        expected: Box<ChainIdentity>,
    },
    /// The file is not a snapshot.
    #[error("{path} is not a snapshot that this version can read")]
    Header {
        /// The file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: FormatError,
    },
    /// The file is damaged.
    #[error("the snapshot is damaged at block {height}")]
    Damaged {
        /// The block that could not be read, or the height after the last block if the end of the
        /// file is damaged.
        height: Height,
        /// The cause.
        #[source]
        source: FormatError,
    },
    /// A block does not belong to this chain.
    #[error("block {height} of the snapshot is rejected")]
    Refused {
        /// The height at which the snapshot has the block.
        height: Height,
        /// The cause.
        #[source]
        source: Refusal,
    },
    /// The configured members did not certify a block.
    #[error(
        "the members in this configuration did not certify block {height}. If the members have \
         changed, a [[cluster]] section is missing: copy the sections from a member's node.toml, or \
         from its log if that file is read-only. If the chain has moved to L1, [l1] is missing. Otherwise the block is forged"
    )]
    OtherMembers {
        /// The block.
        height: Height,
        /// The failed check of its certificate, unless no members are known for that height.
        source: Option<CommitError>,
    },
    /// The validator set of a block is unknown.
    #[error("the validator set of block {0} is not final on L1: try again when it is")]
    NoSet(Height),
    /// The contract has no validator sets.
    #[error("the contract on L1 has no validator sets: the chain is not launched, or is halted")]
    NotLaunched,
    /// L1 or the data directory cannot be used.
    #[error(transparent)]
    Sync(#[from] SyncError),
    /// The genesis file cannot be used.
    #[error(transparent)]
    Genesis(#[from] GenesisFileError),
    /// The validators of the blocks cannot be determined.
    #[error(transparent)]
    Membership(#[from] MembershipError),
    /// The chain executes nothing, so it has no state.
    #[error("a chain with executor \"none\" has no state; use `ande snapshot export` and `import`")]
    NoState,
    /// The node has pruned the first blocks, or never had them.
    #[error(
        "this node does not keep the first blocks: export from a node that does, or export the \
         latest state with `--state`"
    )]
    OldBlocks,
    /// An external execution client must execute every block from the genesis on.
    #[error(
        "[execution_client] needs all blocks since the genesis: start the node without a \
         snapshot, or import a snapshot of all blocks"
    )]
    Client,
    /// The blocks that accompany a state do not reach back far enough.
    #[error("the state comes with too few blocks: sync from another node")]
    TooFewBlocks,
    /// The blocks that accompany a state exceed the limits on their number or size.
    #[error("the state comes with too many blocks: try again when more of them are settled")]
    TooManyBlocks,
    /// All chunks arrived, but they do not form the state of the block.
    #[error(
        "the synced state is not the state of the block ({0}); the next sync starts over, \
         preferably from another node"
    )]
    Copied(String),
    /// The source node has released the state.
    #[error(
        "{0} no longer holds this state, so the next sync starts over. A node releases a state \
         after ten minutes without a request, after six hours in all, or when it has written 1 \
         GiB more"
    )]
    Gone(url::Url),
    /// The source node does not serve its state.
    #[error("{source_url}: {reason}")]
    Source {
        /// The node.
        source_url: url::Url,
        /// The failure.
        reason: String,
    },
    /// A file cannot be written.
    #[error("the snapshot cannot be written")]
    Write(#[source] std::io::Error),
    /// The process is shutting down.
    #[error("the state sync was interrupted; run the command again to resume")]
    Interrupted,
    /// A state chunk is invalid or cannot be stored.
    #[error(transparent)]
    State(#[from] StateError),
    /// The database failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The executor failed.
    #[error(transparent)]
    Execution(#[from] ExecutionError),
}

impl SnapshotError {
    /// Adds the likely cause to a rejected certificate on a chain whose configuration lists the
    /// members.
    pub(crate) fn with_cause(self, config: &NodeConfig) -> Self {
        match self {
            Self::Refused { height, source: Refusal::Commit(source) } if !config.settles() => {
                Self::OtherMembers { height, source: Some(source) }
            }
            Self::NoSet(height) if !config.settles() => Self::OtherMembers { height, source: None },
            other => other,
        }
    }
}
