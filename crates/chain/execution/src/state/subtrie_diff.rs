//! Finds the subtrie hashes that differ between two versions of a trie, so that the writer can
//! update them in the database.

use alloy_primitives::B256;

use super::{
    nibbles::nibble,
    node::{Kind, Leaf, Link, Node, Subtrie},
    subtries::{Prefix, SUBTRIE_LEAVES},
    trie::Trie,
};

/// Calls `put` for every subtrie that the change of `keys` created, changed or removed, except for
/// the root. `keys` must be sorted.
pub(super) fn changed_subtries<V: Leaf>(
    before: &Trie<V>,
    after: &Trie<V>,
    keys: &[B256],
    put: &mut impl FnMut(Prefix, Option<Subtrie>),
) {
    let [before, after] =
        [before, after].map(|trie| trie.root.as_ref().map(|root| Cursor::new(root, 0)));
    compare(before, after, keys, Prefix::ROOT, put);
}

/// A position in a trie, which may be in the middle of the path of an extension or a leaf.
struct Cursor<'a, V> {
    node: &'a Node<V>,
    /// The depth at which the node's path begins.
    start: usize,
}

impl<V> Clone for Cursor<'_, V> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<V> Copy for Cursor<'_, V> {}

impl<'a, V> Cursor<'a, V> {
    fn new(link: &'a Link<V>, start: usize) -> Self {
        // A changed node was loaded first, so the old version of the trie has it in memory too.
        Self { node: link.in_memory().unwrap_or(link), start }
    }

    fn is_divided(self) -> bool {
        self.node.leaves() > SUBTRIE_LEAVES
    }

    /// Returns the children of the branch at this position, if their hashes are stored.
    fn branch(self) -> Option<&'a [Option<Link<V>>; 16]> {
        match &self.node.kind {
            Kind::Branch { children, .. } if self.is_divided() => Some(children),
            _ => None,
        }
    }

    /// Moves the cursor down by the nibble `index`.
    fn below(self, depth: usize, index: usize) -> Option<Self> {
        match &self.node.kind {
            Kind::Branch { children, .. } => {
                children[index].as_ref().map(|child| Self::new(child, depth + 1))
            }
            Kind::Leaf { key, .. } => (nibble(key, depth) == index).then_some(self),
            Kind::Extension { key, len, child } => {
                let end = self.start + usize::from(*len);
                let next = if depth + 1 == end { Self::new(child, end) } else { self };
                (nibble(key, depth) == index).then_some(next)
            }
            Kind::Stored { .. } => None,
        }
    }
}

fn compare<V: Leaf>(
    before: Option<Cursor<'_, V>>,
    after: Option<Cursor<'_, V>>,
    mut keys: &[B256],
    prefix: Prefix,
    put: &mut impl FnMut(Prefix, Option<Subtrie>),
) {
    if ![before, after].into_iter().flatten().any(Cursor::is_divided) {
        return;
    }
    let (old, new) = (before.and_then(Cursor::branch), after.and_then(Cursor::branch));
    for index in 0..16 {
        let end = keys.partition_point(|key| nibble(key, prefix.depth) <= index);
        let (changed, rest) = keys.split_at(end);
        keys = rest;
        if changed.is_empty() && old.is_some() == new.is_some() {
            continue;
        }
        let child = prefix.child(index);
        match new {
            Some(new) => {
                let subtrie = new[index].as_ref().map(|node| node.subtrie(child.depth));
                if subtrie.is_some() || old.is_some() {
                    put(child, subtrie);
                }
            }
            None if old.is_some() => put(child, None),
            None => {}
        }
        if !changed.is_empty() {
            let after = after.and_then(|at| at.below(prefix.depth, index));
            // Bound the old node's size without reading it, which would be a CPU cache miss: it had
            // at most one more leaf for each changed key.
            let most = after.map_or(0, |at| at.node.leaves()) as usize + changed.len();
            if most > SUBTRIE_LEAVES as usize {
                let before = before.and_then(|at| at.below(prefix.depth, index));
                compare(before, after, changed, child, put);
            }
        }
    }
}
