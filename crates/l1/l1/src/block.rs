//! A block of the settlement chain.

use alloy::{
    consensus::BlockHeader as _, network::primitives::BlockResponse as _, primitives::B256,
    rpc::types::Block,
};
use serde::Deserialize;

/// A block, as far as the node cares.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(from = "Block")]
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

impl From<Block> for L1Block {
    fn from(block: Block) -> Self {
        let header = block.header();
        Self {
            number: header.number(),
            hash: header.hash,
            timestamp: header.timestamp(),
            base_fee: header.base_fee_per_gas(),
            is_amsterdam: header.block_access_list_hash().is_some(),
        }
    }
}
