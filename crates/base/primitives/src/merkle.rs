//! Position-binding Merkle tree over the transaction hashes of a batch, or over other hashes.
//!
//! Leaf `keccak256(0x00 || uint32 index || tx hash)`, node `keccak256(0x01 || left || right)`,
//! depth `ceil(log2(count))`, missing leaves are zero words. Mirrors `InclusionLib.sol`.

use alloy_primitives::{B256, keccak256};

fn leaf(index: u32, tx_hash: B256) -> [u8; 37] {
    let mut data = [0u8; 37];
    data[1..5].copy_from_slice(&index.to_be_bytes());
    data[5..].copy_from_slice(tx_hash.as_slice());
    data
}

fn node(left: B256, right: B256) -> [u8; 65] {
    let mut data = [0u8; 65];
    data[0] = 1;
    data[1..33].copy_from_slice(left.as_slice());
    data[33..].copy_from_slice(right.as_slice());
    data
}

fn leaves(tx_hashes: &[B256]) -> Vec<B256> {
    let mut level: Vec<B256> =
        (0..).zip(tx_hashes).map(|(index, hash)| keccak256(leaf(index, *hash))).collect();
    level.resize(tx_hashes.len().next_power_of_two(), B256::ZERO);
    level
}

fn parents(level: &[B256]) -> Vec<B256> {
    level.as_chunks::<2>().0.iter().map(|[left, right]| keccak256(node(*left, *right))).collect()
}

/// Root of the tree; zero without transactions.
#[must_use]
pub fn inclusion_root(tx_hashes: &[B256]) -> B256 {
    tree(tx_hashes).0
}

/// Sibling hashes from the leaf at `index` up to the root; none when there is no such leaf.
#[must_use]
pub fn inclusion_proof(tx_hashes: &[B256], index: usize) -> Option<Vec<B256>> {
    (index < tx_hashes.len()).then(|| siblings(&tree(tx_hashes).1, index))
}

/// The root and what [`inclusion_proof`] gives for each leaf, from one tree.
#[must_use]
pub fn inclusion_proofs(tx_hashes: &[B256]) -> (B256, Vec<Vec<B256>>) {
    let (root, levels) = tree(tx_hashes);
    (root, (0..tx_hashes.len()).map(|index| siblings(&levels, index)).collect())
}

/// The root, and the levels below it from the leaves up. Without leaves the root is zero.
fn tree(tx_hashes: &[B256]) -> (B256, Vec<Vec<B256>>) {
    let (mut levels, mut level) = (Vec::new(), leaves(tx_hashes));
    while level.len() > 1 {
        let above = parents(&level);
        levels.push(std::mem::replace(&mut level, above));
    }
    (level[0], levels)
}

fn siblings(levels: &[Vec<B256>], index: usize) -> Vec<B256> {
    levels.iter().enumerate().map(|(up, level)| level[(index >> up) ^ 1]).collect()
}

/// Whether `tx_hash` is transaction `index` of the `count` under `root`.
#[must_use]
pub fn verify_inclusion(root: B256, count: u32, tx_hash: B256, index: u32, proof: &[B256]) -> bool {
    let depth = count.checked_next_power_of_two().map_or(32, u32::trailing_zeros) as usize;
    if index >= count || proof.len() != depth {
        return false;
    }
    let mut position = index;
    let computed = proof.iter().fold(keccak256(leaf(index, tx_hash)), |hash, sibling| {
        let parent =
            if position.is_multiple_of(2) { node(hash, *sibling) } else { node(*sibling, hash) };
        position /= 2;
        keccak256(parent)
    });
    computed == root
}
