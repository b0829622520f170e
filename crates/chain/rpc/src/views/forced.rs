//! Entries of the forced queue.

use alloy_primitives::{Address, B256};
use ande_primitives::{ForcedOutcome, Height};
use schemars::JsonSchema;
use serde::Serialize;

use crate::schema;

/// The progress of a forced transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) enum ForcedStatus {
    /// The transaction is final on L1, and is in no block yet.
    Waiting,
    /// The transaction is in a block.
    Included,
    /// A block skipped the transaction, because it cannot be executed.
    Skipped,
}

/// A transaction in the L1 forced inclusion queue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "ForcedTransaction")]
pub(crate) struct ForcedView {
    /// The index in the queue, from 0.
    pub(crate) index: u64,
    /// The L1 account that queued the transaction.
    #[schemars(with = "schema::Address")]
    pub(crate) sender: Address,
    /// The Keccak-256 of the queued bytes, which is the hash of a valid transaction.
    #[schemars(with = "schema::Hash")]
    pub(crate) tx_hash: B256,
    /// The L1 block in which the transaction was queued.
    pub(crate) l1_block: u64,
    /// The time of that L1 block, in Unix seconds.
    pub(crate) enqueued_at: u64,
    /// The L1 time from which the contract rejects batches that omit the transaction, in Unix
    /// seconds.
    pub(crate) deadline: u64,
    /// The progress of the transaction.
    pub(crate) status: ForcedStatus,
    /// The reason for skipping the transaction, as a word.
    #[schemars(with = "Option<String>")]
    pub(crate) outcome: Option<ForcedOutcome>,
    /// The reason for skipping the transaction, as a text.
    pub(crate) reason: Option<&'static str>,
    /// The block that included or skipped the transaction.
    #[schemars(with = "Option<u64>")]
    pub(crate) block_number: Option<Height>,
    /// Ethereum hash of that block.
    #[schemars(with = "Option<schema::Hash>")]
    pub(crate) block_hash: Option<B256>,
}
