//! Messages of the bridge.

use alloy_primitives::{Address, B256, Bytes, U256};
use ande_primitives::Height;
use serde::Serialize;

/// Ether for an account, or data for a contract.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct MessageView {
    pub(crate) number: u64,
    pub(crate) from: Address,
    pub(crate) to: Address,
    pub(crate) amount: U256,
    pub(crate) payload: Bytes,
}

/// A message to the rollup that is final on the settlement chain.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct DepositView {
    pub(crate) message: MessageView,
    /// Its place in the forced queue.
    pub(crate) entry: u64,
    pub(crate) block_number: Option<Height>,
    /// Of the courier.
    pub(crate) tx_hash: Option<B256>,
    pub(crate) delivered: bool,
    /// Input for the gate, when the recipient has not taken it.
    pub(crate) retry: Option<Bytes>,
}

/// How far a message to the settlement chain is. Whether it was claimed the bridge knows.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum MessageState {
    /// The block after its own is in no accepted batch.
    Sent,
    /// No root with it is recorded.
    Posted,
    /// The delay runs.
    Recorded,
    Ready,
}

/// A message to the settlement chain, with the input of the bridge that it needs next.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct MessageProof {
    pub(crate) message: MessageView,
    pub(crate) block_number: u64,
    pub(crate) state: MessageState,
    /// Settlement time from which `claim` works.
    pub(crate) ready_at: Option<u64>,
    pub(crate) record: Option<Bytes>,
    pub(crate) claim: Option<Bytes>,
}
