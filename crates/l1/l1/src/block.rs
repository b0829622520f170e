//! An L1 block header.

use alloy::primitives::{B256, U64};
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
    /// Whether it follows the rules of Amsterdam.
    pub is_amsterdam: bool,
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
    block_access_list_hash: Option<B256>,
}

impl From<Header> for L1Block {
    fn from(header: Header) -> Self {
        Self {
            number: header.number.to(),
            hash: header.hash,
            timestamp: header.timestamp.to(),
            base_fee: header.base_fee_per_gas.map(|fee| fee.to()),
            is_amsterdam: header.block_access_list_hash.is_some(),
        }
    }
}
