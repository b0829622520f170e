//! The failures that stop a node, and their exit codes.

use std::{
    error::Error,
    io::{self, ErrorKind},
    net::SocketAddr,
};

use ande_batcher::BatcherError;
use ande_bridge::HistoryError;
use ande_config::{ConfigError, GenesisFileError, data_layer::OpenError};
use ande_consensus_api::{EngineError, SignError};
use ande_execution::ExecutionClientError;
use ande_l1::{L1Error, MaintenanceError, ReaderError};
use ande_membership::MembershipError;
use ande_net::peer::PeerError;
use ande_preflight::PreflightError;
use ande_primitives::{Era, Height};
use ande_sequencer::SequencerError;
use ande_signing::{keys::KeyFileError, remote_signer::LinkError, slashing_protection::GuardError};
use ande_store::StoreError;
use ande_sync::{StateFileError, SyncError};
use ande_util::telemetry::TelemetryError;

/// Exit code of a failure that a restart may cure.
const EXIT_FAILURE: u8 = 1;
/// Exit code of an unusable key or slashing protection file (`EX_NOPERM`).
const EXIT_KEY: u8 = 77;
/// Exit code of a wrong configuration, deployment or data directory (`EX_CONFIG`).
const EXIT_CONFIG: u8 = 78;

/// The exit codes of a node, each with its meaning.
pub const EXIT_CODES: [(u8, &str); 4] = [
    (0, "stopped on request"),
    (EXIT_FAILURE, "failed while running, or the disk is full"),
    (EXIT_KEY, "key or slashing protection file rejected"),
    (EXIT_CONFIG, "configuration, deployment or data directory is wrong"),
];

/// The reason why a node does not start, or stops.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// The configuration is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The genesis file cannot be used.
    #[error(transparent)]
    Genesis(#[from] GenesisFileError),
    /// A request to L1 failed, or its endpoints are invalid.
    #[error("L1 cannot be used")]
    L1(#[from] L1Error),
    /// A start-up check failed.
    #[error(transparent)]
    Preflight(#[from] PreflightError),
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
    #[error("the batches of this node are in doubt")]
    Batcher(#[from] BatcherError),
    /// The keeper cannot read its evidence or journal its transactions.
    #[error("the database cannot be used")]
    Keeper(#[from] MaintenanceError),
    /// The slashing protection file is locked, damaged, or belongs to another key or chain.
    #[error("slashing protection (keys.guard) rejects this process")]
    Guard(#[from] GuardError),
    /// The slashing protection file cannot be written.
    #[error("cannot write the slashing protection file")]
    Sign(#[source] SignError),
    /// The data directory cannot be opened, rebuilt or rewound.
    #[error(transparent)]
    Sync(#[from] SyncError),
    /// The operating system did not provide threads, signal handlers or a new process.
    #[error("the runtime cannot start")]
    Runtime(#[source] io::Error),
    /// Logging cannot be set up.
    #[error("logging cannot start")]
    Log(#[from] TelemetryError),
    /// A port cannot be bound.
    #[error("cannot listen on {address} for {purpose}; is another process using it?")]
    Listen {
        /// The configured address.
        address: SocketAddr,
        /// The service that needs the port.
        purpose: &'static str,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The consensus WAL cannot be read, repaired or removed.
    #[error("cannot read or repair the consensus WAL")]
    Wal(#[source] io::Error),
    /// A node without data tried to join a chain that ran before it had contracts.
    #[error(
        "the contracts name the validators from height {first} on, and this node has no earlier \
         block: sync the state from another node with `ande snapshot fetch`"
    )]
    NeedsState {
        /// The first height of the contracts.
        first: Height,
    },
    /// An attester cannot use the stored blocks.
    #[error(transparent)]
    AttesterHistory(#[from] HistoryError),
    /// The node must restart because a new era began or its role changed. This is not a failure.
    #[error("era {0} began")]
    NewEra(Era),
    /// The node must restart for another reason than an era. This is not a failure.
    #[error("{0}")]
    Restart(&'static str),
    /// The connection to the remote signer cannot be set up.
    #[error("the connection to the signer cannot be set up")]
    Signer(#[from] LinkError),
    /// The external execution client is misconfigured or does not respond.
    #[error("the execution client cannot be used")]
    Client(#[source] ExecutionClientError),
    /// The consensus engine failed.
    #[error(transparent)]
    Engine(#[from] EngineError),
    /// A service panicked or ended early.
    #[error("{0} ended unexpectedly; see the log")]
    Service(&'static str),
    /// The HTTP client for other nodes cannot be set up.
    #[error("the peer client cannot start")]
    Peer(#[from] PeerError),
}

impl NodeError {
    /// Returns the exit code for a process supervisor. A restart does not help after 77 or 78.
    #[must_use]
    pub fn exit_code(&self) -> u8 {
        // These matches have no wildcard, so that whoever adds a variant must choose its code.
        match self {
            Self::Membership(error) => membership_exit_code(error),
            Self::Preflight(error) => preflight_exit_code(error),
            Self::Sync(error) => sync_exit_code(error),
            Self::Guard(error) => guard_exit_code(error),
            Self::Store(error) | Self::AttesterHistory(HistoryError::Store(error))
                if error.is_permanent() =>
            {
                EXIT_CONFIG
            }
            Self::Sign(SignError::Guard(source)) if is_disk_full(source) => EXIT_FAILURE,
            Self::Sign(SignError::Unavailable(_)) => EXIT_FAILURE,
            Self::Key(_) | Self::Sign(_) => EXIT_KEY,
            Self::Config(_)
            | Self::Genesis(_)
            | Self::L1(_)
            | Self::Client(_)
            | Self::Celestia(_)
            | Self::NeedsState { .. }
            | Self::AttesterHistory(HistoryError::Untrusted { .. }) => EXIT_CONFIG,
            Self::Store(_)
            | Self::Reader(_)
            | Self::Sequencer(_)
            | Self::Batcher(_)
            | Self::Keeper(_)
            | Self::AttesterHistory(HistoryError::Store(_))
            | Self::Runtime(_)
            | Self::Log(_)
            | Self::Listen { .. }
            | Self::Wal(_)
            | Self::NewEra(_)
            | Self::Restart(_)
            | Self::Signer(_)
            | Self::Engine(_)
            | Self::Service(_)
            | Self::Peer(_) => EXIT_FAILURE,
        }
    }

    /// Whether the data directory belongs to another process, chain, version or application. The
    /// node must leave such a directory unchanged.
    pub(crate) fn is_about_foreign_data(&self) -> bool {
        use StoreError as E;
        let first: &(dyn Error + 'static) = self;
        let mut causes = std::iter::successors(Some(first), |&error| error.source());
        matches!(
            causes.find_map(|error| error.downcast_ref::<E>()),
            Some(
                E::InUse { .. }
                    | E::WrongChain { .. }
                    | E::NewerVersion { .. }
                    | E::NewerSchema { .. }
                    | E::Foreign { .. }
            )
        )
    }

    /// Whether the node replaces its process instead of exiting.
    pub(crate) const fn is_restart(&self) -> bool {
        matches!(self, Self::NewEra(_) | Self::Restart(_))
    }

    /// Converts the result of an `ande-membership` watcher into the result of a service.
    pub(crate) fn on_new_era(era: Option<Era>) -> Result<(), Self> {
        era.map_or(Ok(()), |era| Err(Self::NewEra(era)))
    }
}

fn preflight_exit_code(error: &PreflightError) -> u8 {
    use PreflightError as E;
    match error {
        E::Store(error) if error.is_permanent() => EXIT_CONFIG,
        E::Key(_) | E::UnsafePoster { .. } => EXIT_KEY,
        E::Config(_)
        | E::Genesis(_)
        | E::L1(_)
        | E::Deployment(_)
        | E::Timing(_)
        | E::Client(_)
        | E::Celestia(_)
        | E::OtherChain { .. }
        | E::AttesterWithoutBridge
        | E::SharedPort { .. }
        | E::ForeignAddress { .. }
        | E::UnsafeSettings(_) => EXIT_CONFIG,
        E::Store(_) | E::UnsafeContract(_) | E::DataLayer(_) => EXIT_FAILURE,
    }
}

fn membership_exit_code(error: &MembershipError) -> u8 {
    use MembershipError as E;
    match error {
        E::Guard(error) => guard_exit_code(error),
        E::Store(error) if error.is_permanent() => EXIT_CONFIG,
        E::MoveGuard { .. } | E::Sign(_) => EXIT_KEY,
        E::Config(_)
        | E::Genesis(_)
        | E::L1(_)
        | E::Deployment(_)
        | E::ClusterChanged { .. }
        | E::ContractTooLate { .. }
        | E::NeedsBlocks { .. }
        | E::OtherFirstHeight { .. }
        | E::NoFallback(_)
        | E::Fallback(_)
        | E::FallbackRefused { .. } => EXIT_CONFIG,
        E::Store(_) | E::RemoveWal(_) | E::UnknownCluster { .. } => EXIT_FAILURE,
    }
}

fn sync_exit_code(error: &SyncError) -> u8 {
    use SyncError as E;
    match error {
        E::Membership(error) => membership_exit_code(error),
        E::Key(_) => EXIT_KEY,
        E::Store(error) if error.is_permanent() => EXIT_CONFIG,
        // A full disk, for example, does not need another file.
        E::StateFile(StateFileError::State(_)) => EXIT_FAILURE,
        E::Genesis(_)
        | E::L1(_)
        | E::Deployment(_)
        | E::Celestia(_)
        | E::ForkChanged { .. }
        | E::FeesReset { .. }
        | E::StoredForks(_)
        | E::State(_)
        | E::StateFile(_)
        | E::StateMismatch { .. }
        | E::CannotRewind { .. } => EXIT_CONFIG,
        E::Store(_)
        | E::Reader(_)
        | E::Sequencer(_)
        | E::Batcher(_)
        | E::Sets(_)
        | E::UnreadForks(_)
        | E::Execution(_)
        | E::DataDir(_)
        | E::NotSettled(_)
        | E::RebuildState { .. }
        | E::NotRewound { .. }
        | E::Rewind { .. }
        | E::Task(_) => EXIT_FAILURE,
    }
}

fn guard_exit_code(error: &GuardError) -> u8 {
    match error {
        GuardError::Io { source, .. } if is_disk_full(source) => EXIT_FAILURE,
        _ => EXIT_KEY,
    }
}

fn is_disk_full(error: &io::Error) -> bool {
    error.kind() == ErrorKind::StorageFull
}

#[cfg(test)]
mod tests {
    use alloy_primitives::{Address, B256};
    use ande_l1::DeploymentError;
    use ande_primitives::{NodeId, with_causes};

    use super::*;

    fn guard(kind: ErrorKind) -> GuardError {
        GuardError::Io { doing: "write", path: "guard".into(), source: kind.into() }
    }

    /// Wraps an error in the error type of each crate through which it can reach `main`.
    fn on_every_path<E>(make: impl Fn() -> E) -> Vec<NodeError>
    where
        E: Into<PreflightError> + Into<SyncError> + Into<MembershipError>,
    {
        let membership = || Into::<MembershipError>::into(make());
        vec![
            NodeError::Preflight(make().into()),
            NodeError::Sync(make().into()),
            NodeError::Membership(membership()),
            NodeError::Sync(membership().into()),
        ]
    }

    #[test]
    fn exit_code_and_message_do_not_depend_on_the_crate_that_failed() {
        let no_code = || L1Error::NoCode(Address::ZERO);
        let newer_schema = || StoreError::NewerSchema { found: 9, known: 3 };
        let (mut l1, mut newer) = (on_every_path(no_code), on_every_path(newer_schema));
        l1.push(no_code().into());
        newer.push(newer_schema().into());
        assert!(newer.iter().all(NodeError::is_about_foreign_data));
        for errors in [l1, newer, on_every_path(|| DeploymentError::NoBlobs)] {
            for error in &errors {
                assert_eq!(error.exit_code(), 78, "{error:?}");
                assert_eq!(with_causes(error), with_causes(&errors[0]));
            }
        }
    }

    #[test]
    fn exit_codes_tell_a_supervisor_whether_to_restart() {
        use ErrorKind::{PermissionDenied, StorageFull};
        use MembershipError as M;

        let (first, member) = (Height(5), NodeId(B256::ZERO));
        let fork = SyncError::ForkChanged { change: String::new(), head: String::new() };
        let cases: [(NodeError, u8); _] = [
            (guard(PermissionDenied).into(), 77),
            (guard(StorageFull).into(), 1),
            (M::Guard(guard(PermissionDenied)).into(), 77),
            (M::Guard(guard(StorageFull)).into(), 1),
            (M::MoveGuard { guard: "guard".into(), source: StorageFull.into() }.into(), 77),
            (M::RemoveWal(PermissionDenied.into()).into(), 1),
            (M::ClusterChanged { number: 1 }.into(), 78),
            (M::UnknownCluster { member }.into(), 1),
            (M::ContractTooLate { first, next: first }.into(), 78),
            (M::FallbackRefused { signed: 1, total: 4 }.into(), 78),
            (SyncError::from(M::NeedsBlocks { first }).into(), 78),
            (fork.into(), 78),
            (SyncError::StateMismatch { state: first, latest: first, remedy: "" }.into(), 78),
            (StoreError::Closed.into(), 1),
            (SyncError::UnreadForks(L1Error::NoCode(Address::ZERO)).into(), 1),
            (SyncError::NotRewound { to: first, reason: "" }.into(), 1),
            (NodeError::NeedsState { first }, 78),
            (HistoryError::Untrusted { height: first, hash: B256::ZERO }.into(), 78),
            (PreflightError::UnsafeSettings(Vec::new()).into(), 78),
            (
                PreflightError::UnsafePoster { poster: Address::ZERO, role: String::new() }.into(),
                77,
            ),
            (NodeError::NewEra(Era(1)), 1),
        ];
        for (error, code) in cases {
            assert_eq!(error.exit_code(), code, "{error:?}");
        }
    }
}
