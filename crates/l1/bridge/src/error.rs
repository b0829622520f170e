//! The errors of the services that read a node's databases.

use ande_execution::{CallError, ExecutionError};
use ande_l1::L1Error;
use ande_store::StoreError;

/// The deposits or the withdrawals cannot be read or stored.
#[derive(Debug, thiserror::Error)]
pub enum BridgeError {
    /// The database failed.
    #[error("the database cannot be used")]
    Store(#[from] StoreError),
    /// A request to L1 failed.
    #[error("L1 cannot be used")]
    L1(#[from] L1Error),
    /// The gate contract or its receipts cannot be read.
    #[error("the L2 state cannot be used")]
    Execution(#[source] ExecutionError),
    /// A background task panicked.
    #[error("{0} ended unexpectedly; see the log")]
    Task(&'static str),
}

impl From<CallError> for BridgeError {
    fn from(error: CallError) -> Self {
        Self::Execution(ExecutionError::State(error.to_string()))
    }
}
