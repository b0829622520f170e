//! The input of a tracer.

use alloy_evm::EvmEnv;
use alloy_primitives::B256;
use revm::context::TxEnv;

use crate::evm::precompiles::PrecompileOverrides;

/// A transaction or call with its environment.
#[derive(Clone, Debug)]
pub struct Transaction {
    /// The block and the rules.
    pub env: EvmEnv,
    /// The transaction itself.
    pub tx: TxEnv,
    /// Precompiles that the request moved or replaced.
    pub precompiles: PrecompileOverrides,
    /// `None` for a call.
    pub position: Option<Position>,
}

/// The position of a transaction in its block.
#[derive(Clone, Copy, Debug)]
pub struct Position {
    /// Hash of the block.
    pub block_hash: B256,
    /// Hash of the transaction.
    pub tx_hash: B256,
    /// Index of the transaction.
    pub index: usize,
    /// Number of logs of the transactions before it.
    pub first_log: usize,
}
