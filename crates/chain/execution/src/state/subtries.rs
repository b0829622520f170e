//! Subtries, the units in which a trie is loaded from the flat state on disk.
//!
//! A subtrie holds all entries whose keys share a prefix of nibbles. The database stores the
//! entries themselves and the hashes of subtries. A subtrie of at most [`SUBTRIE_LEAVES`] entries
//! is loaded by reading all of its entries. A larger subtrie is loaded as the hashes of its child
//! subtries. A change therefore needs only a few short range reads, whatever the size of the state.

use alloy_primitives::B256;

use super::{
    StateError,
    nibbles::{bounds, nibble, with_nibble},
    node::{Kind, Link, Node, Subtrie},
};

/// Maximum number of entries in a subtrie that is loaded whole and has no stored child hashes.
pub(super) const SUBTRIE_LEAVES: u32 = 32;

/// The position of a subtrie: the first `depth` nibbles of `path`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Prefix {
    pub(super) depth: usize,
    pub(super) path: B256,
}

impl Prefix {
    pub(super) const ROOT: Self = Self { depth: 0, path: B256::ZERO };

    pub(super) const fn child(self, nibble: usize) -> Self {
        Self { depth: self.depth + 1, path: with_nibble(self.path, self.depth, nibble) }
    }

    /// Returns the lowest and the highest key with this prefix.
    pub(super) fn keys(self) -> (B256, B256) {
        bounds(&self.path, self.depth)
    }
}

/// A database snapshot from which a trie loads its subtries. The snapshot must contain no block
/// that is newer than the trie.
pub(super) trait Source<V> {
    /// Returns all entries of a subtrie in key order.
    fn entries(&self, prefix: Prefix) -> Result<Vec<(B256, V)>, StateError>;

    /// Returns the child subtries: the children of the first branch at or below `prefix`.
    fn subtries(&self, prefix: Prefix) -> Result<Vec<(Prefix, Subtrie)>, StateError>;

    /// Returns the error for a subtrie whose stored contents do not match its hash.
    fn damage(&self, prefix: Prefix) -> StateError;

    /// Records that a trie keeps this many nodes in memory, which it has just loaded.
    fn count_loaded(&self, _nodes: usize) {}
}

/// Builds the node at `prefix` from its child subtries, which must be siblings below `prefix`.
pub(super) fn node_of_subtries<V>(
    prefix: Prefix,
    subtries: Vec<(Prefix, Subtrie)>,
) -> Option<Link<V>> {
    let mut children = [const { None }; 16];
    let (mut leaves, mut first) = (0_u32, None);
    for (child, subtrie) in subtries {
        leaves = leaves.saturating_add(subtrie.leaves);
        children[nibble(&child.path, child.depth - 1)] = Some(Node::stored(subtrie));
        first.get_or_insert(child);
    }
    let Prefix { depth, path } = first?;
    let branch = Node::link(Kind::Branch { leaves, children });
    Some(match depth - 1 - prefix.depth {
        0 => branch,
        len => Node::link(Kind::Extension { key: path, len: len as u8, child: branch }),
    })
}
