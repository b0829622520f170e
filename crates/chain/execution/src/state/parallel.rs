//! Parallel updates of a trie. The 16 children of the root are disjoint, so each can be changed and
//! hashed on its own core.

use ande_util::parallel::on_all_cores;

use super::{
    node::{Kind, Leaf, Link, Node},
    trie::Trie,
};

impl<V: Leaf> Trie<V> {
    /// Hashes the changed nodes on all cores, so that [`Trie::root`] finds them cached.
    /// Worthwhile after many changes.
    pub(super) fn hash_in_parallel(&self) {
        on_all_cores(0..16, |first| self.hash_child(first));
    }

    /// Hashes the changed nodes under the root's child `first`, if the root is a branch.
    pub(super) fn hash_child(&self, first: usize) {
        if let Some(child) = self.children().and_then(|children| children[first].as_deref()) {
            child.reference(1);
        }
    }

    /// Whether the root is a branch, which [`joined`](Self::joined) requires.
    pub(super) fn can_be_divided(&self) -> bool {
        self.children().is_some()
    }

    /// Joins 16 tries, taking child `i` of the root from trie `i`. Returns `None` unless all of
    /// them and the result have a branch as root.
    pub(super) fn joined<'a>(tries: impl Iterator<Item = &'a Self>) -> Option<Self>
    where
        V: 'a,
    {
        let mut children = [const { None }; 16];
        for (index, trie) in tries.enumerate() {
            children[index].clone_from(&trie.children()?[index]);
        }
        let below = children.iter().flatten();
        let leaves = below.clone().fold(0, |sum: u32, child| sum.saturating_add(child.leaves()));
        let is_branch = below.count() > 1;
        is_branch.then(|| Self { root: Some(Node::link(Kind::Branch { leaves, children })) })
    }

    fn children(&self) -> Option<&[Option<Link<V>>; 16]> {
        match &self.root.as_ref()?.in_memory()?.kind {
            Kind::Branch { children, .. } => Some(children),
            _ => None,
        }
    }
}
