//! What is sent, and what it did.

use std::sync::Arc;

use alloy::primitives::{Address, B256, Bytes};
use ande_contracts::Reverted;

use crate::BlobBundle;

/// Gas beyond an estimate, for what a transaction has to do because another one came first. By `contracts/GAS.md` it is
/// enough to launch the chain, to open an epoch with a changed set, and to take one of fifty seats.
pub const SPARE_GAS: u64 = 300_000;

/// A call to a contract.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TxRequest {
    /// The contract.
    pub to: Address,
    /// Encoded call.
    pub input: Bytes,
    /// Gas limit; estimated when none.
    pub gas_limit: Option<u64>,
    /// Blobs that the transaction carries.
    pub blobs: Option<Arc<BlobBundle>>,
}

impl TxRequest {
    /// A call without blobs whose gas is estimated.
    #[must_use]
    pub const fn call(to: Address, input: Bytes) -> Self {
        Self { to, input, gas_limit: None, blobs: None }
    }
}

/// What a mined transaction did.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TxStatus {
    /// It took effect.
    Succeeded,
    /// It was refused on chain, with the reason when it can still be found out.
    Reverted(Option<Reverted>),
}

/// A transaction in a block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TxOutcome {
    /// Its hash.
    pub hash: B256,
    /// Its nonce.
    pub nonce: u64,
    /// Number of its block.
    pub block: u64,
    /// Hash of its block.
    pub block_hash: B256,
    /// Gas it used.
    pub gas_used: u64,
    /// What it did.
    pub status: TxStatus,
}
