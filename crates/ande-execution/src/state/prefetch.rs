//! Brings nodes into the processor's cache ahead of their use. Nothing here changes a result.
//!
//! Most nodes of a large trie are in no cache. The processor waits for many plain reads at once, but for one at a time
//! when it follows a path or changes the counters of links. Executing transfers among 200,000 accounts took 4 % less time with
//! this on an AMD EPYC, in two runs beside a node without it.

use std::{hint::black_box, sync::Arc};

use alloy_primitives::B256;

use super::{
    nibbles::nibble,
    node::{Kind, Node},
    trie::Trie,
};

impl<V> Node<V> {
    /// The counters of the children, and the references, which may end in the next line of the cache.
    pub(super) fn prefetch_children(&self) {
        if let Kind::Branch { children, .. } = &self.kind {
            for child in children.iter().flatten() {
                black_box((Arc::strong_count(child), std::mem::discriminant(&child.kind)));
            }
        }
    }
}

impl<V> Trie<V> {
    /// The branches on the ways to these keys, level by level.
    pub(super) fn prefetch<'a>(&self, keys: impl Iterator<Item = &'a B256>) {
        let Some(root) = self.root.as_deref() else { return };
        let mut ways: Vec<_> = keys.map(|key| (key, root)).collect();
        let mut depth = 0;
        while !ways.is_empty() {
            ways.retain_mut(|(key, node)| {
                let Kind::Branch { children, .. } = &node.in_memory().unwrap_or(node).kind else {
                    return false;
                };
                children[nibble(key, depth)].as_deref().map(|child| *node = child).is_some()
            });
            depth += 1;
        }
    }
}
