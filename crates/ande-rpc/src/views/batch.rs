//! Batches, and what is in them.

use alloy_primitives::{B256, Bytes, U256};
use ande_primitives::{BatchHeader, DaPointer};
use ande_store::{BatchState, BatchSummary};
use serde::Serialize;

/// A batch as this node knows it.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct BatchView {
    /// Its number.
    pub(crate) index: u64,
    /// Its hash on the settlement chain.
    pub(crate) batch_hash: B256,
    /// `created`, `submitted`, `included`, `finalized` or `failed`.
    pub(crate) state: &'static str,
    /// Its header.
    pub(crate) header: BatchHeader,
    /// Pointer to its data.
    pub(crate) da: DaPointer,
    /// Posting attempt of the pointer.
    pub(crate) attempt: u32,
    /// Encoded skip records.
    pub(crate) skips: Bytes,
    /// Size of the data in bytes.
    pub(crate) data_bytes: usize,
    /// Committee members that signed, one bit each in contract order; none before the quorum.
    pub(crate) signers: Option<U256>,
    /// Their EIP-2098 signatures.
    pub(crate) signatures: Option<Bytes>,
    /// Settlement transaction that carried it.
    pub(crate) l1_tx: Option<B256>,
    /// Settlement block of that transaction.
    pub(crate) l1_block: Option<u64>,
    /// When it was cut, in milliseconds since the Unix epoch.
    pub(crate) created_at_ms: u64,
    /// When its state last changed.
    pub(crate) updated_at_ms: u64,
    /// Why the last attempt failed.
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
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TransactionProof {
    /// Number of the batch.
    pub(crate) batch_index: u64,
    /// Its hash on the settlement chain.
    pub(crate) batch_hash: B256,
    /// Root of its transactions.
    pub(crate) tx_root: B256,
    /// How many they are.
    pub(crate) tx_count: u32,
    /// Position of the transaction in the batch.
    pub(crate) index: u32,
    /// The transaction.
    pub(crate) tx_hash: B256,
    /// Sibling hashes from the leaf up.
    pub(crate) proof: Vec<B256>,
}
