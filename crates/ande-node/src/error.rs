//! Why a node does not run, and the exit code that says so.

use std::{io::ErrorKind, net::SocketAddr, path::PathBuf};

use ande_consensus::{EngineError, SignError};
use ande_execution::{ExecutionError, GenesisError, state::StateError};
use ande_l1::{DeploymentError, L1Error, ReaderError, TimingError};
use ande_primitives::{Era, Height};
use ande_sequencer::SequencerError;
use ande_store::{GuardError, StoreError};

use crate::{FallbackFault, KeyFileError, config::ConfigError, draft_dir::DataDirError};

/// Exit code of a wrong key or a refused sign guard (EX_NOPERM).
const EXIT_KEY: u8 = 77;
/// Exit code of a wrong configuration or deployment (EX_CONFIG).
const EXIT_CONFIG: u8 = 78;

/// What each exit code of a node means.
pub const EXIT_CODES: [(u8, &str); 4] = [
    (0, "stopped as asked"),
    (1, "failed while running, or the disk is full"),
    (EXIT_KEY, "key or sign guard refused"),
    (EXIT_CONFIG, "configuration or deployment is wrong"),
];

/// What is wrong with a genesis file.
#[derive(Debug, thiserror::Error)]
pub enum GenesisFault {
    /// Its gate names another settlement chain.
    #[error("its bridge is on the settlement chain {0}, which is not l1.chain_id")]
    Bridge(u64),
    /// It cannot be read.
    #[error("it cannot be read; chain.genesis must name a file")]
    Read(#[from] std::io::Error),
    /// Not a genesis that this executor runs.
    #[error(transparent)]
    Content(#[from] GenesisError),
    /// The genesis of another chain.
    #[error("it is of chain {found}, the configuration says {expected}")]
    Chain {
        /// Chain id in the file.
        found: u64,
        /// `chain.l2_chain_id`.
        expected: u64,
    },
}

/// Why a node does not run.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// The configuration.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// A key file.
    #[error(transparent)]
    Key(#[from] KeyFileError),
    /// The sign guard.
    #[error("the sign guard refuses this process")]
    Guard(#[from] GuardError),
    /// The sign guard could not be written.
    #[error("the sign guard cannot be written")]
    Sign(#[source] SignError),
    /// The async runtime.
    #[error("the runtime cannot start")]
    Runtime(#[source] std::io::Error),
    /// Logging.
    #[error("logging cannot start")]
    Log(#[from] ande_telemetry::TelemetryError),
    /// A listener.
    #[error("cannot listen on {address} for {purpose}; is another process using it?")]
    Listen {
        /// Where.
        address: SocketAddr,
        /// What for.
        purpose: &'static str,
        /// Why.
        #[source]
        source: std::io::Error,
    },
    /// The settlement chain.
    #[error("the settlement chain cannot be used")]
    Settlement(#[from] L1Error),
    /// The settlement chain does not answer.
    #[error("the validator sets cannot be read from the settlement chain: {0}")]
    Sets(String),
    /// The forks of the chain are not known.
    #[error(
        "config.forkContractAddress of the genesis cannot be read at a final block; correct it, or start again when it can"
    )]
    UnreadForks(#[source] L1Error),
    /// The deployment is not this node's.
    #[error("the deployment on the settlement chain does not fit this node")]
    Deployment(#[from] DeploymentError),
    /// The configured times cannot work together.
    #[error("the configured times do not fit the contract")]
    Timing(#[from] TimingError),
    /// The reader's data is in doubt.
    #[error("the settlement chain contradicts what this node stored")]
    Reader(#[from] ReaderError),
    /// The database.
    #[error("the database cannot be used")]
    Store(#[from] StoreError),
    /// The genesis file.
    #[error("genesis file {path}")]
    Genesis {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        #[source]
        source: GenesisFault,
    },
    /// The genesis file gives stored blocks other rules than they were made with.
    #[error(
        "{change}: that changes the rules of blocks that are stored, the newest of which is of {head}. Write \
         into the genesis file the time that the other nodes have; a new fork needs one that is still to \
         come. If the file is right, begin again with `ande snapshot fetch`"
    )]
    ForkChanged {
        /// The key and its values.
        change: String,
        /// Time of the newest block.
        head: String,
    },
    /// What the node remembers of forks.
    #[error("the stored forks cannot be used; were they written by a newer program?")]
    StoredForks(#[source] serde_json::Error),
    /// The state of the executor.
    #[error("the state of the L2 cannot be used")]
    Execution(#[from] ExecutionError),
    /// The data directory cannot be made.
    #[error(transparent)]
    DataDir(#[from] DataDirError),
    /// A chain that has no batches.
    #[error("a chain in mode {0} has no settlement chain to restore it from; use a snapshot")]
    NotSettled(&'static str),
    /// The state cannot be made again.
    #[error("the state cannot be made again: {reason}")]
    Resync {
        /// What stands in the way.
        reason: &'static str,
        /// Why, if the file system knows.
        #[source]
        source: Option<std::io::Error>,
    },
    /// `rewind` is refused.
    #[error("this node does not go back to block {to}: {reason}")]
    NotRewound {
        /// The block.
        to: Height,
        /// Why not.
        reason: &'static str,
    },
    /// The log of the consensus engine cannot be looked at.
    #[error("the log of the consensus engine cannot be read or repaired")]
    EngineLog(#[source] std::io::Error),
    /// Blocks that are void or forged cannot be dropped.
    #[error("what came of blocks that no longer count cannot be removed")]
    Rewind {
        /// Why.
        #[source]
        source: std::io::Error,
    },
    /// The state cannot go back to where a new era begins, and cannot be made again either.
    #[error(
        "the state cannot go back to block {to}, and blocks to make it again are not kept here: move the \
         data directory away, leave the sign guard, and begin again with `ande snapshot fetch`, or with \
         `ande restore` if no other node has a state"
    )]
    CannotRewind {
        /// Last block that is not void.
        to: Height,
        /// Why.
        #[source]
        source: StateError,
    },
    /// The chain was made by others than the configuration says.
    #[error(
        "the chain in the data directory was made with another [[cluster]] {number}: those that were \
         used stay as they are, also their mode, and both change by one more with its first_height"
    )]
    ClusterChanged {
        /// Its position in the file, from 1.
        number: u32,
    },
    /// Other members make the chain by a cluster that this node cannot learn from its blocks.
    #[error(
        "node {member} has blocks of a later [[cluster]] than this node knows: copy the sections of its node.toml, \
         and start again"
    )]
    UnknownCluster {
        /// Who says so.
        member: ande_primitives::NodeId,
    },
    /// The chain is beyond the height from which on a contract was to name its validators.
    #[error(
        "l1.first_height = {first}, and the next block of this node is {next}: a contract can take over a \
         height only that is still to come"
    )]
    ContractTooLate {
        /// `l1.first_height`.
        first: Height,
        /// The next height.
        next: Height,
    },
    /// A node without data on a chain that ran before it had contracts.
    #[error(
        "the contracts name the validators from height {first} on, and this node has no block before: begin \
         with the state of another node, by `ande snapshot fetch`"
    )]
    NeedsState {
        /// First height of the contracts.
        first: Height,
    },
    /// A chain whose first blocks are on no settlement chain.
    #[error(
        "the contracts name the validators from height {first} on: the blocks before are not on the settlement \
         chain. Bring them with `ande snapshot import`, from a file of any node, and try again"
    )]
    NeedsBlocks {
        /// First height of the contracts.
        first: Height,
    },
    /// Contracts for another height.
    #[error(
        "l1.first_height = {configured}, and the contracts of [l1] are for a chain whose validators they name \
         from height {contract} on"
    )]
    OtherFirstHeight {
        /// `l1.first_height`.
        configured: Height,
        /// What the coordinator says.
        contract: Height,
    },
    /// No `[[cluster]]` can take the chain over from the contract.
    #[error("no fallback from the contract: {0}")]
    NoFallback(&'static str),
    /// The configured fallback is invalid, or cannot be verified.
    #[error(transparent)]
    Fallback(#[from] FallbackFault),
    /// Settings with which a chain must not be launched.
    #[error("a new chain must not start with these settings: {}", .0.join("; "))]
    UnsafeSettings(Vec<String>),
    /// A parameter of a running chain's contract that a new chain must not have.
    #[error("{0}")]
    UnsafeContract(String),
    /// Too few validators want one.
    #[error(
        "[cluster.fallback]: validators with {signed} of {total} of the weight agree, which is no quorum; more have \
         to sign with `ande cluster agree`"
    )]
    FallbackRefused {
        /// Weight of those who signed.
        signed: u64,
        /// Of all.
        total: u64,
    },
    /// The sign guard of the time before the contract cannot get out of the way.
    #[error("the sign guard {guard} cannot be renamed")]
    MoveGuard {
        /// The guard.
        guard: PathBuf,
        /// Why.
        #[source]
        source: std::io::Error,
    },
    /// A new era began: the node starts again, from the settled block or as what it is in the era.
    #[error("era {0} began")]
    NewEra(Era),
    /// The external execution client.
    #[error("the execution client cannot be used")]
    Client(#[source] ande_execution::ExecutionClientError),
    /// The Celestia node.
    #[error("[celestia] cannot be used")]
    Celestia(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// The Celestia node, asked.
    #[error(transparent)]
    DataLayer(#[from] ande_consensus::DataLayerError),
    /// The chain.
    #[error(transparent)]
    Sequencer(#[from] SequencerError),
    /// The batcher.
    #[error("the batches of this node are in doubt")]
    Batcher(#[from] ande_batcher::BatcherError),
    /// The engine.
    #[error(transparent)]
    Engine(#[from] EngineError),
    /// A service ended that should not have.
    #[error("{0} ended unexpectedly; see the log")]
    Service(&'static str),
    /// Peer-to-peer client.
    #[error("the peer client cannot start")]
    Peer(#[from] ande_peer::PeerError),
}

impl NodeError {
    /// The exit code for a supervisor: 77 and 78 are not worth a restart.
    #[must_use]
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::Guard(GuardError::Io { source, .. }) | Self::Sign(SignError::Guard(source))
                if source.kind() == ErrorKind::StorageFull =>
            {
                1
            }
            Self::Config(_)
            | Self::Deployment(_)
            | Self::Timing(_)
            | Self::Settlement(_)
            | Self::Client(_)
            | Self::Celestia(_)
            | Self::ClusterChanged { .. }
            | Self::ContractTooLate { .. }
            | Self::OtherFirstHeight { .. }
            | Self::NeedsState { .. }
            | Self::NeedsBlocks { .. }
            | Self::NoFallback(_)
            | Self::Fallback(_)
            | Self::UnsafeSettings(_)
            | Self::FallbackRefused { .. }
            | Self::ForkChanged { .. }
            | Self::Genesis { .. } => EXIT_CONFIG,
            Self::Key(_) | Self::Guard(_) | Self::Sign(_) | Self::MoveGuard { .. } => EXIT_KEY,
            _ => 1,
        }
    }
}
