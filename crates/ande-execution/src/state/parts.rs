//! How a trie is divided into parts, so that most of it can be on disk only.
//!
//! A part is everything below one place in the trie: all entries whose keys begin alike. The tables
//! have the entries themselves, and the hash of each part. A part of at most [`PART_LEAVES`] entries
//! is read whole; a larger one is read as the hashes of its own parts. So a change reads a few short
//! ranges of the tables, however large the state is.

use alloy_primitives::B256;

use super::{
    StateError,
    nibbles::{bounds, nibble, with_nibble},
    node::{Kind, Leaf, Link, Node, Reference},
    trie::{Trie, add},
};

/// Entries of a part that has no parts of its own.
const PART_LEAVES: u32 = 32;

/// What a trie needs of a part that is on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Part {
    pub(super) leaves: u32,
    pub(super) reference: Reference,
}

/// The place of a part: the first `depth` nibbles of `path`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    pub(super) depth: usize,
    pub(super) path: B256,
}

impl Place {
    pub(super) const ROOT: Self = Self { depth: 0, path: B256::ZERO };

    pub(super) const fn child(self, nibble: usize) -> Self {
        Self { depth: self.depth + 1, path: with_nibble(self.path, self.depth, nibble) }
    }

    /// The first and the last key that a part here can have.
    pub(super) fn keys(self) -> (B256, B256) {
        bounds(&self.path, self.depth)
    }
}

/// The tables behind a trie, as they were when nothing newer than the trie was in them.
pub(super) trait Source<V> {
    /// All entries of a part, in the order of their keys.
    fn entries(&self, place: Place) -> Result<Vec<(B256, V)>, StateError>;

    /// The parts of a part: the children of the first branch at or below its place.
    fn parts(&self, place: Place) -> Result<Vec<(Place, Part)>, StateError>;

    /// The error for a part whose content has another hash than the trie.
    fn damage(&self, place: Place) -> StateError;
}

/// Reads the node at a place, with entries or with parts as its children.
pub(super) fn read<V: Leaf>(
    source: &impl Source<V>,
    place: Place,
    expected: Part,
) -> Result<Link<V>, StateError> {
    let node = match expected.leaves {
        0..=PART_LEAVES => node_of(source, place, source.entries(place)?)?,
        _ => parts_of(place, source.parts(place)?),
    };
    let matches = |node: &Link<V>| node.part(place.depth) == expected;
    node.filter(matches).ok_or_else(|| source.damage(place))
}

/// The node with these entries. From the source nothing is read.
fn node_of<V: Leaf>(
    source: &impl Source<V>,
    place: Place,
    entries: Vec<(B256, V)>,
) -> Result<Option<Link<V>>, StateError> {
    let mut node = None;
    for (key, value) in entries {
        add(&mut node, source, key, value, place.depth)?;
    }
    Ok(node)
}

/// The part that has these entries. From the source nothing is read.
pub(super) fn part_of<V: Leaf>(
    source: &impl Source<V>,
    place: Place,
    entries: Vec<(B256, V)>,
) -> Result<Option<Part>, StateError> {
    Ok(node_of(source, place, entries)?.map(|node| node.part(place.depth)))
}

/// The node with these parts, which are below it.
pub(super) fn parts_of<V>(place: Place, parts: Vec<(Place, Part)>) -> Option<Link<V>> {
    let mut children = [const { None }; 16];
    let (mut leaves, mut first) = (0_u32, None);
    for (child, part) in parts {
        leaves = leaves.saturating_add(part.leaves);
        children[nibble(&child.path, child.depth - 1)] = Some(Node::stored(part));
        first.get_or_insert(child);
    }
    let Place { depth, path } = first?;
    let branch = Node::link(Kind::Branch { leaves, children });
    Some(match depth - 1 - place.depth {
        0 => branch,
        len => Node::link(Kind::Extension { key: path, len: len as u8, child: branch }),
    })
}

/// Calls `put` with every part that the change of these keys made, changed or removed. The keys are
/// sorted. The root is not among them.
pub(super) fn changed_parts<V: Leaf>(
    before: &Trie<V>,
    after: &Trie<V>,
    keys: &[B256],
    put: &mut impl FnMut(Place, Option<Part>),
) {
    let [before, after] =
        [before, after].map(|trie| trie.root.as_ref().map(|root| Standing::new(root, 0)));
    compare(before, after, keys, Place::ROOT, put);
}

/// A node seen from a place on its own path.
struct Standing<'a, V> {
    node: &'a Node<V>,
    /// Where the node begins.
    start: usize,
}

impl<V> Clone for Standing<'_, V> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<V> Copy for Standing<'_, V> {}

impl<'a, V> Standing<'a, V> {
    fn new(link: &'a Link<V>, start: usize) -> Self {
        // What was changed was read, and stays in the trie before the change as well.
        Self { node: link.in_memory().unwrap_or(link), start }
    }

    fn is_divided(self) -> bool {
        self.node.leaves() > PART_LEAVES
    }

    /// The branch at this depth, if its children are parts.
    fn branch(self) -> Option<&'a [Option<Link<V>>; 16]> {
        match &self.node.kind {
            Kind::Branch { children, .. } if self.is_divided() => Some(children),
            _ => None,
        }
    }

    /// What is below this depth by one nibble.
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
    before: Option<Standing<'_, V>>,
    after: Option<Standing<'_, V>>,
    mut keys: &[B256],
    place: Place,
    put: &mut impl FnMut(Place, Option<Part>),
) {
    if ![before, after].into_iter().flatten().any(Standing::is_divided) {
        return;
    }
    let (old, new) = (before.and_then(Standing::branch), after.and_then(Standing::branch));
    for index in 0..16 {
        let end = keys.partition_point(|key| nibble(key, place.depth) <= index);
        let (changed, rest) = keys.split_at(end);
        keys = rest;
        if changed.is_empty() && old.is_some() == new.is_some() {
            continue;
        }
        let child = place.child(index);
        match new {
            Some(new) => {
                let part = new[index].as_ref().map(|node| node.part(child.depth));
                if part.is_some() || old.is_some() {
                    put(child, part);
                }
            }
            None if old.is_some() => put(child, None),
            None => {}
        }
        if !changed.is_empty() {
            let after = after.and_then(|at| at.below(place.depth, index));
            // The old node, which is in no cache, had at most one more leaf for each change.
            let most = after.map_or(0, |at| at.node.leaves()) as usize + changed.len();
            if most > PART_LEAVES as usize {
                let before = before.and_then(|at| at.below(place.depth, index));
                compare(before, after, changed, child, put);
            }
        }
    }
}
