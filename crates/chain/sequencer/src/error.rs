//! Errors of the sequencer at start; while it runs they become [`AppError`](ande_consensus_api::AppError)s.

use ande_execution::ExecutionError;
use ande_store::StoreError;

/// Why the chain cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum SequencerError {
    /// The database.
    #[error("cannot open the chain: the store failed")]
    Store(#[from] StoreError),
    /// The executor.
    #[error("cannot open the chain: the executor failed")]
    Execution(#[from] ExecutionError),
    /// The threads that recover signatures cannot be started.
    #[error("cannot start the signature recovery threads: {0}")]
    Threads(String),
    /// Database and executor contradict each other.
    #[error("{0}")]
    Inconsistent(String),
}
