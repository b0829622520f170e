//! Prefetches trie nodes into the CPU cache. Prefetching never changes a result.
//!
//! Most nodes of a large trie are not cached. The CPU overlaps the misses of independent loads, but
//! serves them one at a time when it follows a path or updates reference counts. On an AMD EPYC,
//! transfers among 200,000 accounts executed in 4 % less time with prefetching.

use alloy_primitives::B256;

use super::{nibbles::nibble, node::Kind, trie::Trie};

impl<V> Trie<V> {
    /// Prefetches the branches on the paths to `keys`, level by level.
    pub(super) fn prefetch<'a>(&self, keys: impl Iterator<Item = &'a B256>) {
        let Some(root) = self.root.as_deref() else { return };
        let mut paths: Vec<_> = keys.map(|key| (key, root)).collect();
        let mut depth = 0;
        while !paths.is_empty() {
            paths.retain_mut(|(key, node)| {
                let Kind::Branch { children, .. } = &node.in_memory().unwrap_or(node).kind else {
                    return false;
                };
                children[nibble(key, depth)].as_deref().map(|child| *node = child).is_some()
            });
            depth += 1;
        }
    }
}
