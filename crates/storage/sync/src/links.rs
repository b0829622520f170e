//! Checks that blocks form a hash chain with consecutive heights.

use alloy_primitives::B256;
use ande_primitives::{Block, Height};

use crate::error::Refusal;

/// The end of a chain, which the next block must extend.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Links {
    height: Height,
    hash: B256,
}

impl Links {
    /// Expects block 1 next.
    pub(crate) const fn from_genesis(genesis_hash: B256) -> Self {
        Self { height: Height(0), hash: genesis_hash }
    }

    /// Expects the child of `block` next.
    pub(crate) fn after(block: &Block) -> Self {
        Self { height: block.height(), hash: block.hash() }
    }

    /// Hash of the last block.
    pub(crate) const fn hash(&self) -> B256 {
        self.hash
    }

    /// Appends the next block.
    ///
    /// # Errors
    /// The block has another height or another parent.
    pub(crate) fn extend(&mut self, block: &Block) -> Result<(), Refusal> {
        let (expected, got) = (self.height.next(), block.height());
        if got != expected {
            return Err(Refusal::Height { expected, got });
        }
        let (expected, got) = (self.hash, block.header.parent_hash);
        if got != expected {
            return Err(Refusal::Parent { expected, got });
        }
        (self.height, self.hash) = (block.height(), block.hash());
        Ok(())
    }
}
