//! Errors of the batcher.

use alloy_primitives::B256;
use ande_batch_codec::BatchError;
use ande_consensus_api::{DataLayerError, SignError};
use ande_l1::{L1Error, TxError};
use ande_primitives::{Epoch, Height, QuorumCertificateError};
use ande_store::StoreError;

/// Why a batch could not be cut, certified, posted or tracked.
#[derive(Debug, thiserror::Error)]
pub enum BatcherError {
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// An L1 request failed.
    #[error(transparent)]
    L1(#[from] L1Error),
    /// An L1 transaction failed or is still pending.
    #[error(transparent)]
    Transaction(#[from] TxError),
    /// Stored blocks do not form a batch.
    #[error("batch {index} cannot be cut: {source}")]
    Cut {
        /// Number of the batch.
        index: u64,
        /// The cause.
        #[source]
        source: BatchError,
    },
    /// The thread that builds the batch could not start, or panicked.
    #[error("batch {index} cannot be built: {source}")]
    Thread {
        /// Number of the batch.
        index: u64,
        /// The cause.
        #[source]
        source: std::io::Error,
    },
    /// A batch on L1 failed verification.
    #[error("batch {index} on L1 is invalid")]
    Wrong {
        /// Number of the batch.
        index: u64,
        /// The failed check.
        #[source]
        source: Box<BatchError>,
    },
    /// The validator set of a stored block is missing.
    #[error("the validator set of epoch {0} is not stored")]
    MissingSet(Epoch),
    /// A block that a fee report needs has not arrived, or was pruned.
    #[error("block {0} or a later one is not stored")]
    MissingBlock(Height),
    /// A stored batch is missing.
    #[error("batch {0} is not stored, but a later one is")]
    MissingBatch(u64),
    /// This node declined to sign its own batch.
    #[error("this node did not sign batch {index}: {reason}")]
    OwnSignature {
        /// Number of the batch.
        index: u64,
        /// The cause.
        reason: String,
    },
    /// Slashing protection rejected the signature, or signing failed.
    #[error(transparent)]
    Sign(#[from] SignError),
    /// This node has used all its posting attempts for the batch.
    #[error(
        "batch {index}: this node has no attempt left, so another validator has to post it; {reason}"
    )]
    NoAttempt {
        /// Number of the batch.
        index: u64,
        /// Why the last attempt cannot be used.
        reason: String,
    },
    /// Too few validators have the same batch, or signed it.
    #[error("batch {index}: weight {weight} of {total} agrees, no quorum; {answers}")]
    NoQuorum {
        /// Number of the batch.
        index: u64,
        /// Weight of the validators that agree.
        weight: u64,
        /// Total weight of the validator set.
        total: u64,
        /// The validators that did not agree, with their reasons.
        answers: String,
    },
    /// A quorum certificate is invalid.
    #[error("the certificate of batch {index} is invalid: {source}")]
    Certificate {
        /// Number of the batch.
        index: u64,
        /// The cause.
        #[source]
        source: QuorumCertificateError,
    },
    /// The contract rejected the batch.
    #[error("the contract rejected batch {index}: {reason}")]
    Refused {
        /// Number of the batch.
        index: u64,
        /// The cause.
        reason: String,
    },
    /// The data could not be encoded as blobs.
    #[error("the blobs of batch {index} cannot be computed: {reason}")]
    Blobs {
        /// Number of the batch.
        index: u64,
        /// The cause.
        reason: String,
    },
    /// The data could not be submitted to the DA layer.
    #[error("the data of batch {index} cannot be submitted to the DA layer: {source}")]
    Layer {
        /// Number of the batch.
        index: u64,
        /// The cause.
        #[source]
        source: DataLayerError,
    },
    /// The batch needs a DA layer, but none is configured.
    #[error(
        "batch {0} needs a DA layer, but this node has none; add [celestia] to its configuration"
    )]
    NoLayer(u64),
    /// An accepted batch cannot be read back.
    #[error("accepted batch {index} cannot be read from L1: {reason}")]
    Unreadable {
        /// Number of the batch.
        index: u64,
        /// The cause.
        reason: String,
    },
    /// L1 has a certificate for a different block than this node has. Either more than a third of
    /// the validator set is Byzantine or this node's data is wrong, so the node must stop.
    #[error(
        "batch {index} on L1 ends with block {accepted} at height {height}, but this node has {own}; stop the node and compare its data with other validators"
    )]
    Diverged {
        /// Number of the batch.
        index: u64,
        /// Last height of the batch.
        height: Height,
        /// Hash of that block according to L1.
        accepted: B256,
        /// Hash of that block on this node.
        own: B256,
    },
}

impl BatcherError {
    /// Whether the node must stop instead of trying again.
    #[must_use]
    pub const fn is_fatal(&self) -> bool {
        matches!(
            self,
            Self::Diverged { .. } | Self::Store(_) | Self::Transaction(TxError::Journal(_))
        )
    }
}
