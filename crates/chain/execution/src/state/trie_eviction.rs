//! Counts the in-memory nodes of a trie and replaces persisted subtries by their hashes.
//!
//! The policy that decides when to do so is in [`eviction`](super::eviction).

use std::sync::Arc;

use alloy_primitives::B256;

use super::{
    nibbles::nibble,
    node::{Kind, Leaf, Link, Node},
    trie::Trie,
};

impl<V: Leaf> Trie<V> {
    /// Counts the nodes in memory.
    pub(super) fn nodes(&self) -> usize {
        self.root.as_ref().map_or(0, |root| root.nodes())
    }

    /// Counts the in-memory nodes of the keys whose first byte is `shard`.
    pub(super) fn shard_nodes(&self, shard: u8) -> usize {
        let Some(mut node) = self.root.as_deref() else { return 0 };
        let mut depth = 0;
        while let (Some(index), Kind::Branch { children, .. }) = (step(shard, depth), &node.kind) {
            match &children[index] {
                Some(child) => (node, depth) = (child, depth + 1),
                None => return 0,
            }
        }
        if is_first(shard, depth) { node.nodes() } else { 0 }
    }

    /// Evicts the nodes of a shard that this trie shares with the persisted trie `durable`.
    pub(super) fn evict_shard(&mut self, durable: &Self, shard: u8) {
        fn walk<V: Leaf>(link: &mut Link<V>, durable: &Link<V>, shard: u8, depth: usize) {
            let Some(index) = step(shard, depth) else { return evict(link, durable, depth) };
            match (&link.kind, durable.in_memory().map(|node| &node.kind)) {
                (Kind::Branch { .. }, Some(Kind::Branch { children: old, .. })) => {
                    if let Kind::Branch { children, .. } = Node::edit_equal(link)
                        && let (Some(child), Some(old)) = (&mut children[index], &old[index])
                    {
                        walk(child, old, shard, depth + 1);
                    }
                }
                _ if is_first(shard, depth) => evict(link, durable, depth),
                _ => {}
            }
        }
        if let (Some(link), Some(durable)) = (&mut self.root, &durable.root) {
            walk(link, durable, shard, 0);
        }
    }

    /// Evicts all nodes that this trie shares with the persisted trie `durable`.
    pub(super) fn evict(&mut self, durable: &Self) {
        if let (Some(link), Some(durable)) = (&mut self.root, &durable.root) {
            evict(link, durable, 0);
        }
    }

    /// Evicts all subtries whose keys are lower than `key`.
    pub(super) fn evict_before(&mut self, key: &B256) {
        fn walk<V: Leaf>(link: &mut Link<V>, key: &B256, depth: usize) {
            match Node::edit_equal(link) {
                Kind::Branch { children, .. } => {
                    let index = nibble(key, depth);
                    for child in children[..index].iter_mut().flatten() {
                        forget(child, depth + 1);
                    }
                    if let Some(child) = &mut children[index] {
                        walk(child, key, depth + 1);
                    }
                }
                Kind::Extension { len, child, .. } => walk(child, key, depth + usize::from(*len)),
                Kind::Leaf { .. } | Kind::Stored { .. } => {}
            }
        }
        if let Some(root) = &mut self.root {
            walk(root, key, 0);
        }
    }
}

/// Returns the index of the child that leads to `shard`, or `None` from depth 2 on, where a node
/// lies within one shard.
const fn step(shard: u8, depth: usize) -> Option<usize> {
    match depth {
        0 => Some((shard >> 4) as usize),
        1 => Some((shard & 15) as usize),
        _ => None,
    }
}

/// Whether `shard` is the first shard under a node at `depth`. In a small trie a node can span
/// several shards, and it is visited only with the first of them.
const fn is_first(shard: u8, depth: usize) -> bool {
    match depth {
        0 => shard == 0,
        1 => shard & 15 == 0,
        _ => true,
    }
}

/// Replaces a node by its hash and leaf count. Leaf nodes stay in memory.
fn forget<V: Leaf>(link: &mut Link<V>, depth: usize) {
    let is_needed = match &link.kind {
        Kind::Leaf { .. } => true,
        Kind::Stored { read, .. } => read.get().is_none(),
        _ => false,
    };
    if !is_needed {
        *link = Node::stored(link.subtrie(depth));
    }
}

fn evict<V: Leaf>(link: &mut Link<V>, durable: &Link<V>, depth: usize) {
    if Arc::ptr_eq(link, durable) || matches!(link.kind, Kind::Stored { .. }) {
        forget(link, depth);
    }
    evict_below(link, durable, depth);
}

fn evict_below<V: Leaf>(link: &mut Link<V>, durable: &Link<V>, depth: usize) {
    let Some(durable) = durable.in_memory() else { return };
    match (&link.kind, &durable.kind) {
        (Kind::Branch { .. }, Kind::Branch { children: old, .. }) => {
            if let Kind::Branch { children, .. } = Node::edit_equal(link) {
                for (child, old) in children.iter_mut().zip(old) {
                    if let (Some(child), Some(old)) = (child, old) {
                        evict(child, old, depth + 1);
                    }
                }
            }
        }
        (Kind::Extension { len, .. }, Kind::Extension { len: old_len, child: old, .. })
            if len == old_len =>
        {
            if let Kind::Extension { len, child, .. } = Node::edit_equal(link) {
                evict_below(child, old, depth + usize::from(*len));
            }
        }
        // Descend into the storage trie of an account.
        (Kind::Leaf { value, .. }, Kind::Leaf { value: old, .. }) if value.nodes() > 1 => {
            if let Kind::Leaf { value, .. } = Node::edit_equal(link) {
                value.evict(old);
            }
        }
        _ => {}
    }
}
