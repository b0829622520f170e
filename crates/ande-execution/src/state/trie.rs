//! A persistent Merkle Patricia trie over hashed keys.
//!
//! Copies share all nodes: a change copies the nodes from the root to the leaf, unless nobody else
//! has them. [Parts](super::parts) of the trie may be on disk only; a change reads what it needs of
//! them, which may fail and then leaves the trie useless. Paths have 64 nibbles, so every recursion,
//! dropping included, is at most 128 deep.

use alloy_primitives::{B256, Bytes, keccak256};
use alloy_trie::EMPTY_ROOT_HASH;

use super::{
    StateError,
    nibbles::{NIBBLES, common, nibble},
    node::{Kind, Leaf, Link, Node},
    parts::{Part, Place, Source, read},
};

#[derive(Clone, Debug)]
pub(super) struct Trie<V> {
    pub(super) root: Option<Link<V>>,
}

impl<V> Default for Trie<V> {
    fn default() -> Self {
        Self { root: None }
    }
}

/// The entry is not in memory, if there is one.
#[derive(Debug)]
pub(super) struct OnDisk;

impl<V: Leaf> Trie<V> {
    /// A trie of which everything is on disk; none for an empty one.
    pub(super) fn stored(part: Option<Part>) -> Self {
        Self { root: part.map(Node::stored) }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.root.is_none()
    }

    /// The value, from disk if it must be. What was read stays in memory.
    pub(super) fn get(
        &self,
        source: &impl Source<V>,
        key: &B256,
    ) -> Result<Option<&V>, StateError> {
        self.walk(key, |link, depth| Ok(&**opened(link, source, Place { depth, path: *key })?))
    }

    /// The value, if the memory has the answer.
    pub(super) fn find(&self, key: &B256) -> Result<Option<&V>, OnDisk> {
        self.walk(key, |link, _| link.in_memory().ok_or(OnDisk))
    }

    fn walk<'a, E>(
        &'a self,
        key: &B256,
        open: impl Fn(&'a Link<V>, usize) -> Result<&'a Node<V>, E>,
    ) -> Result<Option<&'a V>, E> {
        let Some(root) = &self.root else { return Ok(None) };
        let (mut node, mut depth) = (open(root, 0)?, 0);
        loop {
            match &node.kind {
                Kind::Leaf { key: held, value } => return Ok((held == key).then_some(value)),
                Kind::Extension { key: held, len, child } => {
                    let end = depth + usize::from(*len);
                    if common(held, key, depth, end) < usize::from(*len) {
                        return Ok(None);
                    }
                    (node, depth) = (open(child, end)?, end);
                }
                Kind::Branch { children, .. } => {
                    let Some(child) = &children[nibble(key, depth)] else { return Ok(None) };
                    depth += 1;
                    node = open(child, depth)?;
                }
                // Opened above.
                Kind::Stored { .. } => return Ok(None),
            }
        }
    }

    /// Inserts or replaces.
    pub(super) fn insert(
        &mut self,
        source: &impl Source<V>,
        key: B256,
        value: V,
    ) -> Result<(), StateError> {
        add(&mut self.root, source, key, value, 0).map(drop)
    }

    /// Returns whether the key was there.
    pub(super) fn remove(
        &mut self,
        source: &impl Source<V>,
        key: &B256,
    ) -> Result<bool, StateError> {
        // Asked first, so that nothing is copied in vain.
        if self.get(source, key)?.is_none() {
            return Ok(false);
        }
        if let Some(root) = &mut self.root
            && take(root, source, key, 0)?
        {
            self.root = None;
        }
        Ok(true)
    }

    /// The root hash; hashes what changed since it was last asked for.
    pub(super) fn root(&self) -> B256 {
        let Some(root) = &self.root else { return EMPTY_ROOT_HASH };
        let reference = root.reference(0);
        reference.hash().unwrap_or_else(|| keccak256(reference.as_slice()))
    }

    /// The whole trie as a part; none for an empty one.
    pub(super) fn part(&self) -> Option<Part> {
        self.root.as_ref().map(|root| root.part(0))
    }

    /// Calls `visit` with all entries in key order. They stay in memory.
    pub(super) fn for_each(
        &self,
        source: &impl Source<V>,
        visit: &mut impl FnMut(&B256, &V),
    ) -> Result<(), StateError> {
        fn walk<V: Leaf>(
            link: &Link<V>,
            source: &impl Source<V>,
            place: Place,
            visit: &mut impl FnMut(&B256, &V),
        ) -> Result<(), StateError> {
            match &opened(link, source, place)?.kind {
                Kind::Leaf { key, value } => visit(key, value),
                Kind::Extension { key, len, child } => {
                    let depth = place.depth + usize::from(*len);
                    walk(child, source, Place { depth, path: *key }, visit)?;
                }
                Kind::Branch { children, .. } => {
                    for (index, child) in children.iter().enumerate() {
                        if let Some(child) = child {
                            walk(child, source, place.child(index), visit)?;
                        }
                    }
                }
                Kind::Stored { .. } => {}
            }
            Ok(())
        }
        self.root.as_ref().map_or(Ok(()), |root| walk(root, source, Place::ROOT, visit))
    }

    /// The value, and the nodes from the root to the key or to where its path ends: the proof of
    /// EIP-1186 that the key has this value, or none. Nodes shorter than 32 bytes are inside their
    /// parents. What was read from disk does not stay in memory.
    pub(super) fn prove(
        &self,
        source: &impl Source<V>,
        key: &B256,
    ) -> Result<(Option<V>, Vec<Bytes>), StateError> {
        let mut proof = Vec::new();
        let Some(root) = &self.root else { return Ok((None, proof)) };
        let (mut link, mut depth) = (Link::clone(root), 0);
        loop {
            let node = fetched(&link, source, Place { depth, path: *key })?;
            if depth == 0 || node.reference(depth).hash().is_some() {
                proof.push(node.rlp(depth).into());
            }
            match &node.kind {
                Kind::Leaf { key: held, value } => {
                    return Ok(((held == key).then(|| value.clone()), proof));
                }
                Kind::Extension { key: held, len, child } => {
                    let end = depth + usize::from(*len);
                    if common(held, key, depth, end) < usize::from(*len) {
                        return Ok((None, proof));
                    }
                    (link, depth) = (Link::clone(child), end);
                }
                Kind::Branch { children, .. } => match &children[nibble(key, depth)] {
                    Some(child) => (link, depth) = (Link::clone(child), depth + 1),
                    None => return Ok((None, proof)),
                },
                Kind::Stored { .. } => return Ok((None, proof)),
            }
        }
    }
}

/// The node, read from disk if it must be.
fn fetched<V: Leaf>(
    link: &Link<V>,
    source: &impl Source<V>,
    place: Place,
) -> Result<Link<V>, StateError> {
    match &link.kind {
        Kind::Stored { read: held, .. } => match held.get() {
            Some(node) => Ok(Link::clone(node)),
            None => read(source, place, link.part(place.depth)),
        },
        _ => Ok(Link::clone(link)),
    }
}

/// [`fetched`], for staying in memory.
fn opened<'a, V: Leaf>(
    link: &'a Link<V>,
    source: &impl Source<V>,
    place: Place,
) -> Result<&'a Link<V>, StateError> {
    match &link.kind {
        Kind::Stored { read, .. } => {
            if let Some(node) = read.get() {
                return Ok(node);
            }
            let node = fetched(link, source, place)?;
            Ok(read.get_or_init(|| node))
        }
        _ => Ok(link),
    }
}

/// Inserts or replaces below a place. Returns whether the key is new.
pub(super) fn add<V: Leaf>(
    place: &mut Option<Link<V>>,
    source: &impl Source<V>,
    key: B256,
    value: V,
    depth: usize,
) -> Result<bool, StateError> {
    match place {
        Some(link) => put(link, source, key, value, depth),
        None => {
            *place = Some(Node::link(Kind::Leaf { key, value }));
            Ok(true)
        }
    }
}

fn put<V: Leaf>(
    link: &mut Link<V>,
    source: &impl Source<V>,
    key: B256,
    value: V,
    depth: usize,
) -> Result<bool, StateError> {
    open(link, source, Place { depth, path: key })?;
    // How far the node's own path and the key go together, if not to the node's end.
    let apart = match &link.kind {
        Kind::Leaf { key: held, .. } => {
            let shared = common(held, &key, depth, NIBBLES);
            (depth + shared < NIBBLES).then_some((*held, shared))
        }
        Kind::Extension { key: held, len, .. } => {
            let shared = common(held, &key, depth, depth + usize::from(*len));
            (shared < usize::from(*len)).then_some((*held, shared))
        }
        Kind::Branch { .. } | Kind::Stored { .. } => None,
    };
    if let Some((held, shared)) = apart {
        let at = depth + shared;
        let leaves = link.leaves().saturating_add(1);
        let mut children = [const { None }; 16];
        children[nibble(&held, at)] = Some(below(link, shared + 1));
        children[nibble(&key, at)] = Some(Node::link(Kind::Leaf { key, value }));
        let branch = Node::link(Kind::Branch { leaves, children });
        *link = match shared {
            0 => branch,
            _ => Node::link(Kind::Extension { key, len: shared as u8, child: branch }),
        };
        return Ok(true);
    }
    match Node::edit(link) {
        Kind::Leaf { value: held, .. } => {
            *held = value;
            Ok(false)
        }
        Kind::Extension { len, child, .. } => {
            put(child, source, key, value, depth + usize::from(*len))
        }
        Kind::Branch { leaves, children } => {
            let new = add(&mut children[nibble(&key, depth)], source, key, value, depth + 1)?;
            *leaves = leaves.saturating_add(new.into());
            Ok(new)
        }
        // Opened above.
        Kind::Stored { .. } => Ok(false),
    }
}

/// Puts the node itself where a part stood that is on disk.
fn open<V: Leaf>(
    link: &mut Link<V>,
    source: &impl Source<V>,
    place: Place,
) -> Result<(), StateError> {
    if let Kind::Stored { .. } = &link.kind {
        *link = Link::clone(opened(link, source, place)?);
    }
    Ok(())
}

/// The leaf or extension `by` nibbles deeper, the extension shorter by as many.
fn below<V: Leaf>(link: &mut Link<V>, by: usize) -> Link<V> {
    if let Kind::Extension { len, child, .. } = &link.kind
        && usize::from(*len) == by
    {
        return Link::clone(child);
    }
    if let Kind::Extension { len, .. } = Node::edit(link) {
        *len -= by as u8;
    }
    Link::clone(link)
}

/// Removes a key that is there. Returns whether the node is gone with it.
fn take<V: Leaf>(
    link: &mut Link<V>,
    source: &impl Source<V>,
    key: &B256,
    depth: usize,
) -> Result<bool, StateError> {
    open(link, source, Place { depth, path: *key })?;
    let merged = match Node::edit(link) {
        Kind::Leaf { .. } | Kind::Stored { .. } => return Ok(true),
        Kind::Extension { key: held, len, child } => {
            let end = depth + usize::from(*len);
            if take(child, source, key, end)? {
                return Ok(true);
            }
            match &child.kind {
                Kind::Branch { .. } => None,
                _ => Some(above(child, *held, usize::from(*len))),
            }
        }
        Kind::Branch { leaves, children } => {
            *leaves -= 1;
            let place = &mut children[nibble(key, depth)];
            if let Some(child) = place
                && take(child, source, key, depth + 1)?
            {
                *place = None;
            }
            let mut left = children.iter_mut().enumerate().filter(|(_, child)| child.is_some());
            match (left.next(), left.next()) {
                (Some((index, Some(child))), None) => {
                    let place = Place { depth, path: *key }.child(index);
                    open(child, source, place)?;
                    Some(above(child, place.path, 1))
                }
                _ => None,
            }
        }
    };
    if let Some(merged) = merged {
        *link = merged;
    }
    Ok(false)
}

/// The node `by` nibbles higher: what stood between it and its new place has no other child. `path`
/// goes through both places.
fn above<V: Leaf>(link: &mut Link<V>, path: B256, by: usize) -> Link<V> {
    if let Kind::Branch { .. } = &link.kind {
        let child = Link::clone(link);
        return Node::link(Kind::Extension { key: path, len: by as u8, child });
    }
    if let Kind::Extension { len, .. } = Node::edit(link) {
        *len += by as u8;
    }
    Link::clone(link)
}
