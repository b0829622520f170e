//! Batches, and proofs of their transactions.

use alloy_primitives::{B256, Bytes, U256};
use ande_primitives::{BatchHeader, DaPointer};
use ande_store::{BatchState, BatchSummary};
use schemars::JsonSchema;
use serde::Serialize;

use crate::schema;

/// A batch as this node knows it.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "Batch")]
pub(crate) struct BatchView {
    /// The batch number.
    pub(crate) index: u64,
    /// The batch's hash on L1.
    #[schemars(with = "schema::Hash")]
    pub(crate) batch_hash: B256,
    /// The progress of the batch.
    #[schemars(extend("enum" = ["created", "submitted", "included", "finalized", "failed"]))]
    pub(crate) state: &'static str,
    /// The header that the L1 contract verifies.
    #[schemars(with = "schema::BatchHeader")]
    pub(crate) header: BatchHeader,
    /// The location of the batch's data.
    #[schemars(with = "schema::Object")]
    pub(crate) da: DaPointer,
    /// The posting attempt to which `da` belongs.
    pub(crate) attempt: u32,
    /// Encoded skip records.
    #[schemars(with = "schema::Bytes")]
    pub(crate) skips: Bytes,
    /// Size of the data in bytes.
    pub(crate) data_bytes: usize,
    /// A bitmap of the validators that signed, in contract order. Null before the quorum.
    #[schemars(with = "Option<String>")]
    pub(crate) signers: Option<U256>,
    /// The signers' EIP-2098 signatures.
    #[schemars(with = "Option<schema::Bytes>")]
    pub(crate) signatures: Option<Bytes>,
    /// The L1 transaction that posted the batch.
    #[schemars(with = "Option<schema::Hash>")]
    pub(crate) l1_tx: Option<B256>,
    /// The L1 block of the posting transaction.
    pub(crate) l1_block: Option<u64>,
    /// The time at which the batch was created, in Unix milliseconds.
    pub(crate) created_at_ms: u64,
    /// The time at which `state` last changed, in Unix milliseconds.
    pub(crate) updated_at_ms: u64,
    /// The error of the last failed attempt.
    pub(crate) error: Option<String>,
}

pub(crate) const fn state_name(state: BatchState) -> &'static str {
    match state {
        BatchState::Created => "created",
        BatchState::Submitted => "submitted",
        BatchState::Included => "included",
        BatchState::Finalized => "finalized",
        BatchState::Failed => "failed",
    }
}

impl From<BatchSummary> for BatchView {
    fn from(row: BatchSummary) -> Self {
        let (signers, signatures) = row.qc.map(|qc| (qc.bitmap, qc.signatures)).unzip();
        Self {
            index: row.header.batch_index,
            batch_hash: row.header.content_hash(),
            state: state_name(row.state),
            header: row.header,
            da: row.da,
            attempt: row.attempt,
            skips: row.skips,
            data_bytes: row.data.0,
            signers,
            signatures,
            l1_tx: row.l1_tx,
            l1_block: row.l1_block,
            created_at_ms: row.created_at_ms,
            updated_at_ms: row.updated_at_ms,
            error: row.error,
        }
    }
}

/// Proof that a transaction is in a batch, for `verifyInclusion` of the coordinator contract.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TransactionProof {
    /// Number of the batch.
    pub(crate) batch_index: u64,
    /// The batch's hash on L1.
    #[schemars(with = "schema::Hash")]
    pub(crate) batch_hash: B256,
    /// The Merkle root of the batch's transactions.
    #[schemars(with = "schema::Hash")]
    pub(crate) tx_root: B256,
    /// The number of transactions in the batch.
    pub(crate) tx_count: u32,
    /// Position of the transaction in the batch.
    pub(crate) index: u32,
    /// The hash of the transaction.
    #[schemars(with = "schema::Hash")]
    pub(crate) tx_hash: B256,
    /// Sibling hashes from the leaf up.
    #[schemars(with = "Vec<schema::Hash>")]
    pub(crate) proof: Vec<B256>,
}
