//! How a caller names a block.

use alloy::eips::BlockNumberOrTag;
use alloy_primitives::B256;
use ande_primitives::Height;

/// How a caller names a block or batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reference {
    Hash(B256),
    Block(BlockNumberOrTag),
}

impl From<Height> for Reference {
    fn from(height: Height) -> Self {
        Self::Block(BlockNumberOrTag::Number(height.0))
    }
}
