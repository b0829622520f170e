//! Nodes of a trie and how their parents refer to them.

use std::{
    hint::black_box,
    sync::{Arc, OnceLock},
};

use alloy_primitives::{B256, keccak256};

use super::nibbles::{NIBBLES, put_path};

/// A value that a trie can store.
pub(super) trait Leaf: Clone + Send + Sync {
    /// Appends the value as the trie stores it (RLP of the account or of the slot).
    fn encode(&self, out: &mut Vec<u8>);

    /// Counts the in-memory nodes that the value owns, such as an account's storage trie.
    fn nodes(&self) -> usize {
        0
    }

    /// Evicts the nodes that the value shares with its persisted version.
    fn evict(&mut self, _durable: &Self) {}
}

pub(super) type Link<V> = Arc<Node<V>>;

/// A node with its lazily computed reference. The reference depends on the depth of the node, which
/// never changes while the node is shared.
///
/// Keep the field order. A changed branch needs only the reference count and the reference of each
/// unchanged child, and in this order they span at most two CPU cache lines.
#[derive(Debug)]
#[repr(C)]
pub(super) struct Node<V> {
    reference: OnceLock<Reference>,
    pub(super) kind: Kind<V>,
}

impl<V: Clone> Clone for Node<V> {
    fn clone(&self) -> Self {
        self.prefetch_children();
        Self { reference: self.reference.clone(), kind: self.kind.clone() }
    }
}

impl<V> Drop for Node<V> {
    fn drop(&mut self) {
        self.prefetch_children();
    }
}

#[derive(Clone, Debug)]
pub(super) enum Kind<V> {
    Leaf {
        key: B256,
        value: V,
    },
    /// `len` nibbles that all keys below share.
    Extension {
        /// Any key that shares the path from the root to the end of the extension.
        key: B256,
        len: u8,
        /// Always a branch.
        child: Link<V>,
    },
    /// At least two children. No values: all keys have equal length.
    Branch {
        /// Leaves below.
        leaves: u32,
        children: [Option<Link<V>>; 16],
    },
    /// A subtrie that is only on disk. Never the child of an extension.
    Stored {
        leaves: u32,
        /// The node, once it has been loaded.
        read: OnceLock<Link<V>>,
    },
}

/// A node inside its parent: its RLP if shorter than 32 bytes, else its hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Reference {
    len: u8,
    bytes: [u8; 33],
}

impl Reference {
    fn from_rlp(rlp: &[u8]) -> Self {
        if rlp.len() >= 32 {
            return Self::of_hash(keccak256(rlp));
        }
        let mut bytes = [0; 33];
        bytes[..rlp.len()].copy_from_slice(rlp);
        Self { len: rlp.len() as u8, bytes }
    }

    pub(super) fn of_hash(hash: B256) -> Self {
        let mut bytes = [0xa0; 33];
        bytes[1..].copy_from_slice(hash.as_slice());
        Self { len: 33, bytes }
    }

    /// Decodes the output of [`Reference::as_slice`]: a hash, or a short RLP list.
    pub(super) fn from_slice(slice: &[u8]) -> Option<Self> {
        let is_one = match slice {
            [0xa0, hash @ ..] => hash.len() == 32,
            [list, fields @ ..] => fields.len() < 31 && usize::from(*list) == 0xc0 + fields.len(),
            [] => false,
        };
        let mut bytes = [0; 33];
        bytes.get_mut(..slice.len())?.copy_from_slice(slice);
        is_one.then_some(Self { len: slice.len() as u8, bytes })
    }

    pub(super) fn as_slice(&self) -> &[u8] {
        &self.bytes[..usize::from(self.len)]
    }

    /// Copies all 33 bytes and truncates, because a fixed-size copy needs no call to `memcpy`.
    fn append_to(&self, out: &mut Vec<u8>) {
        let end = out.len() + usize::from(self.len);
        out.extend_from_slice(&self.bytes);
        out.truncate(end);
    }

    /// The hash of the node, unless it is short.
    pub(super) fn hash(&self) -> Option<B256> {
        (self.len == 33).then(|| B256::from_slice(&self.bytes[1..]))
    }
}

/// The summary of a subtrie on disk: its leaf count and the reference to its top node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Subtrie {
    pub(super) leaves: u32,
    pub(super) reference: Reference,
}

/// Bytes reserved for the header of an RLP list of at most 65,535 bytes.
const HEADER: usize = 3;
/// Bytes of a full branch.
const MAX_NODE_BYTES: usize = HEADER + 16 * 33 + 1;

/// Puts the list header before the payload that starts at byte [`HEADER`]; returns the list.
fn close_list(out: &mut [u8]) -> &[u8] {
    let len = out.len() - HEADER;
    debug_assert!(len <= usize::from(u16::MAX), "a trie node is at most 65,535 bytes long");
    let start = match len {
        0..56 => {
            out[2] = 0xc0 + len as u8;
            2
        }
        56..256 => {
            (out[1], out[2]) = (0xf8, len as u8);
            1
        }
        _ => {
            (out[0], out[1], out[2]) = (0xf9, (len >> 8) as u8, len as u8);
            0
        }
    };
    &out[start..]
}

fn put_string(out: &mut Vec<u8>, value: &[u8]) {
    use alloy_rlp::Encodable as _;
    value.encode(out);
}

impl<V> Node<V> {
    pub(super) fn link(kind: Kind<V>) -> Link<V> {
        Arc::new(Self { reference: OnceLock::new(), kind })
    }

    /// Creates a placeholder for a subtrie on disk.
    pub(super) fn stored(subtrie: Subtrie) -> Link<V> {
        let kind = Kind::Stored { leaves: subtrie.leaves, read: OnceLock::new() };
        Arc::new(Self { reference: OnceLock::from(subtrie.reference), kind })
    }

    /// Prefetches the reference counts of the children and their references, which may end in the
    /// next cache line. See [`prefetch`](super::prefetch).
    fn prefetch_children(&self) {
        if let Kind::Branch { children, .. } = &self.kind {
            for child in children.iter().flatten() {
                black_box((Arc::strong_count(child), std::mem::discriminant(&child.kind)));
            }
        }
    }

    /// Leaves at and below the node.
    pub(super) fn leaves(&self) -> u32 {
        match &self.kind {
            Kind::Leaf { .. } => 1,
            Kind::Extension { child, .. } => child.leaves(),
            Kind::Branch { leaves, .. } | Kind::Stored { leaves, .. } => *leaves,
        }
    }

    /// The node itself, unless it is only on disk.
    pub(super) fn in_memory(&self) -> Option<&Self> {
        match &self.kind {
            Kind::Stored { read, .. } => read.get().map(|node| &**node),
            _ => Some(self),
        }
    }
}

impl<V: Leaf> Node<V> {
    /// Counts the nodes in memory at and below the node.
    pub(super) fn nodes(&self) -> usize {
        let below = match &self.kind {
            Kind::Leaf { value, .. } => value.nodes(),
            Kind::Extension { child, .. } => child.nodes(),
            Kind::Branch { children, .. } => children.iter().flatten().map(|it| it.nodes()).sum(),
            Kind::Stored { read, .. } => read.get().map_or(0, |node| node.nodes()),
        };
        1 + below
    }

    /// Returns the node for a change or a move to another depth. Copies the node if it is shared,
    /// and clears its cached reference.
    pub(super) fn edit(link: &mut Link<V>) -> &mut Kind<V> {
        let node = Arc::make_mut(link);
        node.reference = OnceLock::new();
        &mut node.kind
    }

    /// Returns the node for an edit that keeps its hash, such as evicting a child. The cached
    /// reference stays.
    pub(super) fn edit_equal(link: &mut Link<V>) -> &mut Kind<V> {
        &mut Arc::make_mut(link).kind
    }

    pub(super) fn subtrie(&self, depth: usize) -> Subtrie {
        Subtrie { leaves: self.leaves(), reference: *self.reference(depth) }
    }

    /// Returns the reference, after hashing the changed nodes below.
    pub(super) fn reference(&self, depth: usize) -> &Reference {
        self.reference.get_or_init(|| {
            let mut scratch = Vec::with_capacity(MAX_NODE_BYTES);
            Reference::from_rlp(self.encode(depth, &mut scratch))
        })
    }

    /// The RLP of the node.
    pub(super) fn rlp(&self, depth: usize) -> Vec<u8> {
        self.encode(depth, &mut Vec::with_capacity(MAX_NODE_BYTES)).to_vec()
    }

    /// Overwrites `out` and returns the RLP of the node.
    fn encode<'a>(&self, depth: usize, out: &'a mut Vec<u8>) -> &'a [u8] {
        out.clear();
        out.extend_from_slice(&[0; HEADER]);
        match &self.kind {
            Kind::Leaf { key, value } => {
                put_path(out, key, depth, NIBBLES, true);
                let mut encoded = Vec::with_capacity(128);
                value.encode(&mut encoded);
                put_string(out, &encoded);
            }
            Kind::Extension { key, len, child } => {
                let end = depth + usize::from(*len);
                put_path(out, key, depth, end, false);
                child.reference(end).append_to(out);
            }
            Kind::Branch { children, .. } => {
                for child in children {
                    match child {
                        Some(child) => child.reference(depth + 1).append_to(out),
                        None => out.push(alloy_rlp::EMPTY_STRING_CODE),
                    }
                }
                out.push(alloy_rlp::EMPTY_STRING_CODE);
            }
            // A placeholder is created with its reference, and is loaded before it goes into a
            // proof.
            Kind::Stored { .. } => {}
        }
        close_list(out)
    }
}
