//! What is sent, and what it did.

use std::sync::Arc;

use alloy::primitives::{Address, B256, Bytes, TxKind, U256};
use ande_contracts::Reverted;

use crate::{BlobBundle, MinedTransaction};

/// Gas to add to an estimate, for work that a transaction has to do because another one came first:
/// launching the chain, opening an epoch with a changed validator set, or taking one of fifty seats
/// (`contracts/GAS.md`). Amsterdam charges 1,530 gas per byte of new state, and its margin covers a
/// set of 16 validators. Unused gas costs nothing.
#[must_use]
pub const fn spare_gas(is_amsterdam: bool) -> u64 {
    if is_amsterdam { 1_500_000 } else { 300_000 }
}

/// A call to a contract.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TxRequest {
    /// The contract, or the creation of one.
    pub to: TxKind,
    /// Encoded call.
    pub input: Bytes,
    /// Wei that the call transfers.
    pub value: U256,
    /// Gas limit; estimated when none.
    pub gas_limit: Option<u64>,
    /// Blobs that the transaction carries.
    pub blobs: Option<Arc<BlobBundle>>,
}

impl TxRequest {
    /// A call without ether or blobs, whose gas is estimated.
    #[must_use]
    pub const fn call(to: Address, input: Bytes) -> Self {
        Self { to: TxKind::Call(to), input, value: U256::ZERO, gas_limit: None, blobs: None }
    }

    /// Whether a transaction makes this call, perhaps with another value: the value of a deposit
    /// includes a fee that changes. A call with blobs is never recognized.
    pub(super) fn resembles(&self, mined: &MinedTransaction) -> bool {
        (mined.to, &mined.input) == (self.to.into_to(), &self.input) && self.blobs.is_none()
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
