//! The Merkle Patricia trie of a list, hashed level by level.

use alloy_primitives::{B256, keccak256};
use alloy_rlp::{Encodable as _, encode_fixed_size};
use alloy_trie::{
    EMPTY_ROOT_HASH, Nibbles, TrieMask,
    nodes::{BranchNodeRef, ExtensionNodeRef, LeafNodeRef, RlpNode},
    root::adjust_index_for_rlp,
};

use crate::hash_encoded;

/// The path to an item, and its place in the list. No path begins with another.
type Key = (Nibbles, usize);

/// The keys below a node, ascending, and how many of their nibbles lead to it.
#[derive(Clone, Copy)]
struct Node<'a> {
    keys: &'a [Key],
    depth: usize,
}

impl<'a> Node<'a> {
    /// The further nibbles that all keys have: the path of a leaf or an extension, and none for a branch.
    fn path(self) -> Nibbles {
        let (first, last) = (&self.keys[0].0, &self.keys[self.keys.len() - 1].0);
        first.slice(self.depth..first.common_prefix_length(last))
    }

    fn children(self) -> impl Iterator<Item = Self> {
        let below = if self.keys.len() > 1 { self.keys } else { &[] };
        let depth = self.depth + if below.is_empty() { 0 } else { self.path().len().max(1) };
        let together = move |one: &Key, other: &Key| one.0.get(depth - 1) == other.0.get(depth - 1);
        below.chunk_by(together).map(move |keys| Self { keys, depth })
    }
}

/// Root of the trie that has the bytes of each item under its place, as for the transactions and receipts of a block.
pub fn ordered_root<T>(items: &[T], mut encode: impl FnMut(&T, &mut Vec<u8>)) -> B256 {
    if items.is_empty() {
        return EMPTY_ROOT_HASH;
    }
    root(items.len(), &mut |place, out| encode(&items[place], out))
}

fn root(count: usize, encode: &mut dyn FnMut(usize, &mut Vec<u8>)) -> B256 {
    let places = (0..count).map(|rank| adjust_index_for_rlp(rank, count));
    let keys: Vec<Key> = places.map(|it| (Nibbles::unpack(encode_fixed_size(&it)), it)).collect();
    let root = &references(&[Node { keys: &keys, depth: 0 }], encode)[0];
    root.as_hash().unwrap_or_else(|| keccak256(root))
}

/// What stands for each of these nodes in its parent.
fn references(level: &[Node<'_>], encode: &mut dyn FnMut(usize, &mut Vec<u8>)) -> Vec<RlpNode> {
    let children: Vec<Node<'_>> = level.iter().flat_map(|node| node.children()).collect();
    let below = if children.is_empty() { Vec::new() } else { references(&children, encode) };
    let (mut used, mut value) = (0, Vec::new());
    let encode_node = |node: &Node<'_>, out: &mut Vec<u8>| match (node.keys, node.path()) {
        ([(_, place)], path) => {
            value.clear();
            encode(*place, &mut value);
            LeafNodeRef::new(&path, &value).encode(out);
        }
        (_, path) if path.is_empty() => {
            let mut mask = TrieMask::default();
            for child in node.children() {
                mask.set_bit(child.keys[0].0.get_unchecked(node.depth));
                used += 1;
            }
            // It takes its children from the end.
            BranchNodeRef::new(&below[..used], mask).encode(out);
        }
        (_, path) => {
            ExtensionNodeRef::new(&path, &below[used]).encode(out);
            used += 1;
        }
    };
    let mut references = Vec::with_capacity(level.len());
    hash_encoded(level, encode_node, |_, rlp, hash| {
        let is_short = rlp.len() < B256::len_bytes();
        references.push(if is_short { RlpNode::from_rlp(rlp) } else { RlpNode::word_rlp(&hash) });
    });
    references
}

#[cfg(test)]
mod tests {
    use alloy_trie::root::ordered_trie_root_encoded;

    use super::*;

    /// Keys get longer at 128, 256 and 65,536 items. Nodes of less than 32 bytes stand inside their parents.
    #[test]
    fn roots_are_alloys_for_every_shape_of_trie() {
        let counts = (0..300).chain([511, 512, 513, 4_096, 4_097, 65_535, 65_536, 65_537, 65_600]);
        for count in counts {
            for longest in [1, 40, 300].into_iter().take(if count < 5_000 { 3 } else { 1 }) {
                let item = |place: usize| vec![place as u8; 1 + (place * 7 + count) % longest];
                let items: Vec<Vec<u8>> = (0..count).map(item).collect();
                let root = ordered_root(&items, |item, out| out.extend(item));
                assert_eq!(root, ordered_trie_root_encoded(&items), "{count} of {longest}");
            }
        }
    }
}
