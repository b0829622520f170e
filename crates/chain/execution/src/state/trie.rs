//! A persistent Merkle Patricia trie over hashed keys.
//!
//! Clones share all nodes (copy-on-write): a change copies the shared nodes on the path from the
//! root to the leaf. [Subtries](super::subtries) may be only on disk, and a change loads those that
//! it needs. If loading fails, the trie must be discarded. Paths have 64 nibbles, so every
//! recursion, dropping included, is at most 128 deep.

use alloy_primitives::{B256, Bytes, keccak256};
use alloy_trie::EMPTY_ROOT_HASH;

use super::{
    StateError,
    nibbles::{NIBBLES, common, nibble},
    node::{Kind, Leaf, Link, Node, Subtrie},
    subtries::{Prefix, SUBTRIE_LEAVES, Source, node_of_subtries},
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

/// The path of the key leads into a subtrie that is not in memory.
#[derive(Debug)]
pub(super) struct OnDisk;

impl<V: Leaf> Trie<V> {
    /// Creates a trie that is entirely on disk. `None` gives an empty trie.
    pub(super) fn stored(subtrie: Option<Subtrie>) -> Self {
        Self { root: subtrie.map(Node::stored) }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.root.is_none()
    }

    /// Returns the value, loading subtries as needed. Loaded nodes stay in memory.
    pub(super) fn get(
        &self,
        source: &impl Source<V>,
        key: &B256,
    ) -> Result<Option<&V>, StateError> {
        self.walk(key, |link, depth| Ok(&**opened(link, source, Prefix { depth, path: *key })?))
    }

    /// Returns the value without reading from disk.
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
        // Look the key up first, so that a miss copies no nodes.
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

    /// Returns the root hash, after hashing the nodes that changed since the last call.
    pub(super) fn root(&self) -> B256 {
        let Some(root) = &self.root else { return EMPTY_ROOT_HASH };
        let reference = root.reference(0);
        reference.hash().unwrap_or_else(|| keccak256(reference.as_slice()))
    }

    /// Returns the summary of the whole trie, or `None` if the trie is empty.
    pub(super) fn subtrie(&self) -> Option<Subtrie> {
        self.root.as_ref().map(|root| root.subtrie(0))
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
            prefix: Prefix,
            visit: &mut impl FnMut(&B256, &V),
        ) -> Result<(), StateError> {
            match &opened(link, source, prefix)?.kind {
                Kind::Leaf { key, value } => visit(key, value),
                Kind::Extension { key, len, child } => {
                    let depth = prefix.depth + usize::from(*len);
                    walk(child, source, Prefix { depth, path: *key }, visit)?;
                }
                Kind::Branch { children, .. } => {
                    for (index, child) in children.iter().enumerate() {
                        if let Some(child) = child {
                            walk(child, source, prefix.child(index), visit)?;
                        }
                    }
                }
                Kind::Stored { .. } => {}
            }
            Ok(())
        }
        self.root.as_ref().map_or(Ok(()), |root| walk(root, source, Prefix::ROOT, visit))
    }

    /// Returns the value and its EIP-1186 proof of inclusion or exclusion: the nodes from the root
    /// to the key, or to where its path ends. Nodes shorter than 32 bytes are embedded in their
    /// parents. Nodes loaded from disk are not cached.
    pub(super) fn prove(
        &self,
        source: &impl Source<V>,
        key: &B256,
    ) -> Result<(Option<V>, Vec<Bytes>), StateError> {
        let mut proof = Vec::new();
        let Some(root) = &self.root else { return Ok((None, proof)) };
        let (mut link, mut depth) = (Link::clone(root), 0);
        loop {
            let node = fetched(&link, source, Prefix { depth, path: *key })?;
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

/// Loads the node at `prefix`, from its entries or from its child subtries, and verifies it against
/// `expected`.
fn read<V: Leaf>(
    source: &impl Source<V>,
    prefix: Prefix,
    expected: Subtrie,
) -> Result<Link<V>, StateError> {
    let node = match expected.leaves {
        0..=SUBTRIE_LEAVES => node_of_entries(source, prefix, source.entries(prefix)?)?,
        _ => node_of_subtries(prefix, source.subtries(prefix)?),
    };
    let matches = |node: &Link<V>| node.subtrie(prefix.depth) == expected;
    node.filter(matches).ok_or_else(|| source.damage(prefix))
}

/// Builds the node at `prefix` from its entries. Never reads from `source`.
fn node_of_entries<V: Leaf>(
    source: &impl Source<V>,
    prefix: Prefix,
    entries: Vec<(B256, V)>,
) -> Result<Option<Link<V>>, StateError> {
    let mut node = None;
    for (key, value) in entries {
        add(&mut node, source, key, value, prefix.depth)?;
    }
    Ok(node)
}

/// Hashes entries into the subtrie at `prefix`. Never reads from `source`.
pub(super) fn subtrie_of<V: Leaf>(
    source: &impl Source<V>,
    prefix: Prefix,
    entries: Vec<(B256, V)>,
) -> Result<Option<Subtrie>, StateError> {
    Ok(node_of_entries(source, prefix, entries)?.map(|node| node.subtrie(prefix.depth)))
}

/// Returns the node, loading it from disk if needed.
pub(super) fn fetched<V: Leaf>(
    link: &Link<V>,
    source: &impl Source<V>,
    prefix: Prefix,
) -> Result<Link<V>, StateError> {
    match &link.kind {
        Kind::Stored { read: held, .. } => match held.get() {
            Some(node) => Ok(Link::clone(node)),
            None => read(source, prefix, link.subtrie(prefix.depth)),
        },
        _ => Ok(Link::clone(link)),
    }
}

/// Works like [`fetched`], and caches the loaded node in its placeholder.
fn opened<'a, V: Leaf>(
    link: &'a Link<V>,
    source: &impl Source<V>,
    prefix: Prefix,
) -> Result<&'a Link<V>, StateError> {
    match &link.kind {
        Kind::Stored { read, .. } => {
            if let Some(node) = read.get() {
                return Ok(node);
            }
            let node = fetched(link, source, prefix)?;
            source.count_loaded(node.nodes());
            Ok(read.get_or_init(|| node))
        }
        _ => Ok(link),
    }
}

/// Inserts or replaces a key under `slot`. Returns whether the key is new.
fn add<V: Leaf>(
    slot: &mut Option<Link<V>>,
    source: &impl Source<V>,
    key: B256,
    value: V,
    depth: usize,
) -> Result<bool, StateError> {
    match slot {
        Some(link) => put(link, source, key, value, depth),
        None => {
            *slot = Some(Node::link(Kind::Leaf { key, value }));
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
    open(link, source, Prefix { depth, path: key })?;
    // If the key leaves the node's path, find the length of their common prefix.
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

/// Replaces a placeholder by the loaded node.
fn open<V: Leaf>(
    link: &mut Link<V>,
    source: &impl Source<V>,
    prefix: Prefix,
) -> Result<(), StateError> {
    if let Kind::Stored { .. } = &link.kind {
        *link = Link::clone(opened(link, source, prefix)?);
    }
    Ok(())
}

/// Moves a leaf or extension `by` nibbles down, shortening an extension accordingly.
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
    open(link, source, Prefix { depth, path: *key })?;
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
            let slot = &mut children[nibble(key, depth)];
            if let Some(child) = slot
                && take(child, source, key, depth + 1)?
            {
                *slot = None;
            }
            let mut left = children.iter_mut().enumerate().filter(|(_, child)| child.is_some());
            match (left.next(), left.next()) {
                (Some((index, Some(child))), None) => {
                    let prefix = Prefix { depth, path: *key }.child(index);
                    open(child, source, prefix)?;
                    Some(above(child, prefix.path, 1))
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

/// Moves a node `by` nibbles up, after its ancestors lost their other children. `path` must pass
/// through the old and the new position.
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
