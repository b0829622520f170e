//! A Merkle tree of SHA-256 over the shares, filled up with zeros to a power of two.

use alloy_primitives::B256;
use sha2::{Digest as _, Sha256};

/// The levels, from the leaves to the root.
pub(super) struct Tree(Vec<Vec<B256>>);

/// Hashes in a proof.
pub(super) const fn depth(leaves: usize) -> usize {
    leaves.next_power_of_two().ilog2() as usize
}

fn leaf(bytes: &[u8]) -> B256 {
    B256::new(Sha256::new_with_prefix([0]).chain_update(bytes).finalize().into())
}

fn parent([left, right]: &[B256; 2]) -> B256 {
    B256::new(Sha256::new_with_prefix([1]).chain_update(left).chain_update(right).finalize().into())
}

impl Tree {
    pub(super) fn of(shares: &[Vec<u8>]) -> Self {
        let mut leaves: Vec<B256> = shares.iter().map(|share| leaf(share)).collect();
        leaves.resize(1 << depth(shares.len()), B256::ZERO);
        let above = |level: &Vec<B256>| {
            (level.len() > 1).then(|| level.as_chunks().0.iter().map(parent).collect())
        };
        Self(std::iter::successors(Some(leaves), above).collect())
    }

    pub(super) fn root(&self) -> B256 {
        self.0[self.0.len() - 1][0]
    }

    pub(super) fn proof(&self, index: usize) -> Vec<B256> {
        (0..self.0.len() - 1).map(|level| self.0[level][(index >> level) ^ 1]).collect()
    }
}

/// The root that a share leads to.
pub(super) fn root_by(index: usize, bytes: &[u8], proof: &[B256]) -> B256 {
    proof.iter().enumerate().fold(leaf(bytes), |own, (level, other)| match (index >> level) & 1 {
        0 => parent(&[own, *other]),
        _ => parent(&[*other, own]),
    })
}
