//! JSON-RPC errors, with geth's codes and messages.

use alloy_primitives::{B256, Bytes};
use ande_consensus_api::SubmitError;
use ande_execution::{CallError, ReadError, SimulationError};
use ande_store::StoreError;
use jsonrpsee::types::ErrorObjectOwned;
use serde_json::{Value, json};

use crate::error_codes;

/// The reason a call failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RpcError {
    /// The parameters are wrong.
    #[error("{0}")]
    InvalidParams(String),
    /// The transaction was rejected.
    #[error("{0}")]
    Rejected(String),
    /// The call is well-formed but failed: unknown block, failed execution.
    #[error("{0}")]
    Failed(String),
    /// The called code reverted.
    #[error("{message}")]
    Reverted {
        /// `execution reverted`, with the reason where the code gave one.
        message: String,
        /// The revert data.
        data: Bytes,
    },
    /// A simulated block or message cannot be in a chain.
    #[error("{message}")]
    Simulation {
        /// The error code from the specification of `eth_simulateV1`.
        code: i32,
        /// The reason.
        message: String,
    },
    /// The transaction is in the mempool but was not included before the timeout (EIP-7966).
    #[error("{message}")]
    NotYetIncluded {
        /// Message that states the timeout.
        message: String,
        /// Hash of the transaction.
        hash: B256,
    },
    /// The node is configured not to do this.
    #[error("{0}")]
    NotServed(String),
    /// The node is temporarily unable to serve the call; another node may be able to.
    #[error("{0}")]
    Unavailable(String),
    /// The node has pruned the data (EIP-4444); a node with longer retention has it.
    #[error("pruned history unavailable: {0}")]
    Pruned(String),
    /// The request exceeds a limit of this node.
    #[error("{0}")]
    TooLarge(String),
    /// The response would be larger than this limit in bytes.
    #[error("{}", jsonrpsee::types::error::OVERSIZED_RESPONSE_MSG)]
    ResponseTooBig(u32),
    /// An internal error. The node's log has the cause.
    #[error("{0}")]
    Internal(&'static str),
}

impl RpcError {
    /// JSON-RPC error code.
    #[must_use]
    pub const fn code(&self) -> i32 {
        match self {
            Self::InvalidParams(_) => error_codes::INVALID_PARAMS,
            Self::Rejected(_) | Self::Failed(_) => error_codes::FAILED,
            Self::Reverted { .. } => error_codes::REVERTED,
            Self::Simulation { code, .. } => *code,
            Self::NotYetIncluded { .. } => error_codes::NOT_YET_INCLUDED,
            Self::NotServed(_) => error_codes::NOT_SERVED,
            Self::Unavailable(_) => error_codes::UNAVAILABLE,
            Self::Pruned(_) => error_codes::PRUNED,
            Self::TooLarge(_) => error_codes::LIMIT_EXCEEDED,
            Self::ResponseTooBig(_) => jsonrpsee::types::error::OVERSIZED_RESPONSE_CODE,
            Self::Internal(_) => error_codes::INTERNAL,
        }
    }

    /// The `data` of the error object.
    #[must_use]
    pub fn data(&self) -> Option<Value> {
        match self {
            Self::Reverted { data, .. } => Some(json!(data)),
            Self::NotYetIncluded { hash, .. } => Some(json!(hash)),
            Self::ResponseTooBig(limit) => Some(json!(format!("Exceeded max limit of {limit}"))),
            _ => None,
        }
    }

    /// Returns geth's error for a block that does not exist.
    pub(crate) fn header_not_found() -> Self {
        Self::Failed("header not found".into())
    }
}

impl From<RpcError> for ErrorObjectOwned {
    fn from(error: RpcError) -> Self {
        Self::owned(error.code(), error.to_string(), error.data())
    }
}

impl From<SubmitError> for RpcError {
    fn from(error: SubmitError) -> Self {
        match error {
            SubmitError::Rejected(reason) => Self::Rejected(reason),
            SubmitError::Unavailable(reason) => Self::Unavailable(reason),
        }
    }
}

impl From<StoreError> for RpcError {
    fn from(error: StoreError) -> Self {
        tracing::error!(%error, "cannot read the database");
        Self::Internal("the node's database cannot be read")
    }
}

impl From<ReadError> for RpcError {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Unknown { .. } => Self::header_not_found(),
            ReadError::Pruned { .. } | ReadError::NotProvable { .. } => {
                Self::Failed(format!("required historical state unavailable: {error}"))
            }
            ReadError::NoRecord { .. } => Self::Pruned(error.to_string()),
            ReadError::Cancelled => Self::Unavailable(error.to_string()),
            ReadError::State(_) => {
                tracing::error!(%error, "cannot read the state");
                Self::Internal("the node's state cannot be read")
            }
        }
    }
}

impl From<CallError> for RpcError {
    fn from(error: CallError) -> Self {
        let message = error.to_string();
        match error {
            CallError::Reverted { output, .. } => Self::Reverted { message, data: output },
            CallError::Halted { .. } | CallError::Invalid(_) => Self::Failed(message),
            CallError::Read(error) => error.into(),
        }
    }
}

impl From<SimulationError> for RpcError {
    fn from(error: SimulationError) -> Self {
        match error {
            SimulationError::Refused { code, message } => Self::Simulation { code, message },
            SimulationError::TooLarge(limit) => Self::ResponseTooBig(limit),
            SimulationError::Read(error) => error.into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_have_geths_codes_and_data() {
        let reverted = CallError::Reverted { output: Bytes::from_static(&[8]), reason: None };
        let object = ErrorObjectOwned::from(RpcError::from(reverted));
        assert_eq!((object.code(), object.message()), (3, "execution reverted"));
        assert_eq!(object.data().map(|data| data.get()), Some("\"0x08\""));
        let reverted =
            CallError::Reverted { output: Bytes::new(), reason: Some("not enough".into()) };
        assert_eq!(RpcError::from(reverted).to_string(), "execution reverted: not enough");
        let unknown = RpcError::from(ReadError::Unknown { number: 7, head: 5 });
        assert_eq!((unknown.code(), unknown.to_string().as_str()), (-32000, "header not found"));
        let pruned = RpcError::from(ReadError::NoRecord { number: 7, oldest: 9 });
        let text = "pruned history unavailable: the receipts of block 7 are pruned, the oldest \
                    kept are of block 9";
        assert_eq!((pruned.code(), pruned.to_string().as_str()), (4444, text));
        let late = RpcError::NotYetIncluded { message: "late".into(), hash: B256::ZERO };
        assert_eq!((late.code(), late.data()), (4, Some(json!(B256::ZERO))));
    }
}
