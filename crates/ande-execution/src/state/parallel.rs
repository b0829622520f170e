//! Large changes of a trie on all cores: the children of its root have nothing in common.

use ande_cores::on_all_cores;

use super::{
    node::{Kind, Leaf, Link, Node},
    trie::Trie,
};

impl<V: Leaf> Trie<V> {
    /// Does the work of [`Trie::root`] with all processors and their vectors: for a trie of which much is new.
    pub(super) fn hash_in_parallel(&self) {
        on_all_cores(0..16, |first| self.hash_child(first));
    }

    /// Hashes what is new of the keys with this first nibble, if the root is a branch.
    pub(super) fn hash_child(&self, first: usize) {
        if let Some(child) = self.children().and_then(|children| children[first].as_deref()) {
            child.hash_by_levels(1);
        }
    }

    /// Whether [`joined`](Self::joined) has a chance with copies of it.
    pub(super) fn can_be_divided(&self) -> bool {
        self.children().is_some()
    }

    /// The trie that has of each of 16 tries the keys whose first nibble is its place. None unless all of them, and
    /// that one, have a branch as root.
    pub(super) fn joined<'a>(tries: impl Iterator<Item = &'a Self>) -> Option<Self>
    where
        V: 'a,
    {
        let mut children = [const { None }; 16];
        for (place, trie) in tries.enumerate() {
            children[place].clone_from(&trie.children()?[place]);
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
