//! An L1 block header.

use alloy::{
    eips::eip7825::MAX_TX_GAS_LIMIT_OSAKA,
    primitives::{B256, U64},
};
use serde::Deserialize;

/// A block, as far as the node cares.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(from = "Header")]
pub struct L1Block {
    /// Number.
    pub number: u64,
    /// Hash.
    pub hash: B256,
    /// Unix time in seconds.
    pub timestamp: u64,
    /// Base fee in wei per gas, none before EIP-1559.
    pub base_fee: Option<u64>,
    /// The block's gas limit.
    pub gas_limit: u64,
    /// Whether it follows the rules of Amsterdam.
    pub is_amsterdam: bool,
}

impl L1Block {
    /// Returns the highest gas limit that a transaction in the next block can have.
    #[must_use]
    pub fn max_transaction_gas(&self) -> u64 {
        // The next block's gas limit can be lower by 1/1024.
        max_transaction_gas(self.is_amsterdam).min(self.gas_limit - self.gas_limit / 1_024)
    }
}

/// Returns the highest gas limit of one transaction, apart from the block's gas limit. Amsterdam has
/// no cap on the gas for new state.
#[must_use]
pub const fn max_transaction_gas(is_amsterdam: bool) -> u64 {
    if is_amsterdam { 1 << 30 } else { MAX_TX_GAS_LIMIT_OSAKA }
}

/// The members of a JSON-RPC block that the node reads. The parser skips all others without
/// storing them, whereas alloy's flattened `Block` buffers them.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Header {
    number: U64,
    hash: B256,
    timestamp: U64,
    base_fee_per_gas: Option<U64>,
    #[serde(default)]
    gas_limit: U64,
    block_access_list_hash: Option<B256>,
}

impl From<Header> for L1Block {
    fn from(header: Header) -> Self {
        Self {
            number: header.number.to(),
            hash: header.hash,
            timestamp: header.timestamp.to(),
            base_fee: header.base_fee_per_gas.map(|fee| fee.to()),
            gas_limit: header.gas_limit.to(),
            is_amsterdam: header.block_access_list_hash.is_some(),
        }
    }
}
