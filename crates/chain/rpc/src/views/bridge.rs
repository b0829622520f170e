//! Messages of the bridge.

use alloy_primitives::{Address, B256, Bytes, U64, U256};
use ande_primitives::Height;
use schemars::JsonSchema;
use serde::Serialize;

use crate::schema;

/// A bridge message: ether for an account, or data for a contract.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "Message")]
pub(crate) struct MessageView {
    pub(crate) number: u64,
    #[schemars(with = "schema::Address")]
    pub(crate) from: Address,
    #[schemars(with = "schema::Address")]
    pub(crate) to: Address,
    #[schemars(with = "schema::Wei")]
    pub(crate) amount: U256,
    #[schemars(with = "schema::Bytes")]
    pub(crate) payload: Bytes,
}

/// A message to the rollup that is final on L1.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "Deposit")]
pub(crate) struct DepositView {
    pub(crate) message: MessageView,
    /// The index in the forced queue.
    pub(crate) entry: u64,
    #[schemars(with = "Option<u64>")]
    pub(crate) block_number: Option<Height>,
    /// The hash of the deposit transaction.
    #[schemars(with = "Option<schema::Hash>")]
    pub(crate) tx_hash: Option<B256>,
    /// Whether the recipient has accepted the message.
    pub(crate) delivered: bool,
    /// The number of the withdrawal that returns the ether to its sender, if the recipient rejected it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<schema::Quantity>")]
    pub(crate) returned_as: Option<U64>,
    /// Calldata for the gate contract, while the message waits there because the recipient rejected it.
    #[schemars(with = "Option<schema::Bytes>")]
    pub(crate) retry: Option<Bytes>,
}

/// The progress of a message to L1. Only the bridge knows whether the message was claimed.
#[derive(Clone, Copy, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) enum MessageState {
    /// The block after the message's block is in no accepted batch.
    Sent,
    /// No recorded root contains the message.
    Posted,
    /// A root is recorded, and its delay has not ended.
    Recorded,
    /// The message can be claimed.
    Ready,
}

/// A message from the rollup to L1, whether or not it has been claimed, with the calldata for
/// the bridge's `record` or `claim`.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct MessageProof {
    pub(crate) message: MessageView,
    pub(crate) block_number: u64,
    pub(crate) state: MessageState,
    /// The L1 time from which `claim` succeeds.
    pub(crate) ready_at: Option<u64>,
    #[schemars(with = "Option<schema::Bytes>")]
    pub(crate) record: Option<Bytes>,
    #[schemars(with = "Option<schema::Bytes>")]
    pub(crate) claim: Option<Bytes>,
}
