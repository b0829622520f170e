//! State sync: the requests, the chunks and the verification of a chunk.
//!
//! The receiver starts from the state root of a certified block and requests the trie top-down.
//! Each [`StateChunk`] must hash to the value that its parent chunk named, and names the hashes of
//! the chunks below it. A chunk of accounts or slots covers a whole subtrie, so that hash serves as
//! a range proof: no entry can be added, changed or left out. Chunks can therefore come from
//! untrusted sources, and an interrupted sync resumes with the chunks that it already has.

use std::collections::BTreeSet;

use alloy_primitives::{B256, Bytes, U256, keccak256};
use alloy_rlp::{Decodable, Encodable, RlpDecodable, RlpEncodable};
use alloy_trie::EMPTY_ROOT_HASH;

use super::{
    BadChunk,
    codec::{get_account, get_subtrie, put_subtrie},
    leaves::{AccountLeaf, Slot},
    nibbles::{NIBBLES, common},
    node::{Leaf, Reference, Subtrie},
    stored::Stored,
    subtries::{Prefix, Source, node_of_subtries},
    trie::{Trie, subtrie_of},
};

/// Maximum number of accounts or slots in one chunk.
pub(super) const CHUNK_LEAVES: u32 = 4096;

/// A request for a chunk that the receiver lacks.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum StateWant {
    /// A subtrie of the account trie or of a storage trie.
    Part(WantedPart),
    /// Code by its hash.
    Code(B256),
}

/// The position and the expected hash of a subtrie.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, RlpEncodable, RlpDecodable)]
pub struct WantedPart {
    /// Hash of the address that owns the storage trie; empty for the account trie.
    pub(super) owner: Bytes,
    depth: u8,
    path: B256,
    /// The encoded subtrie: its entry count, which is only a hint, and its node reference.
    subtrie: Bytes,
}

impl WantedPart {
    pub(super) fn new(owner: &[u8], prefix: Prefix, subtrie: Subtrie) -> Self {
        Self {
            owner: Bytes::copy_from_slice(owner),
            depth: prefix.depth as u8,
            path: prefix.keys().0,
            subtrie: put_subtrie(subtrie).into(),
        }
    }

    pub(super) fn prefix(&self) -> Prefix {
        let prefix = Prefix { depth: usize::from(self.depth).min(NIBBLES), path: self.path };
        Prefix { path: prefix.keys().0, ..prefix }
    }

    pub(super) fn subtrie(&self) -> Option<Subtrie> {
        get_subtrie(&self.subtrie)
    }
}

impl StateWant {
    /// Returns the first request of a state sync, or `None` for an empty state. `accounts` is only
    /// a hint.
    #[must_use]
    pub fn root(state_root: B256, accounts: u32) -> Option<Self> {
        let subtrie =
            Subtrie { leaves: accounts.max(1), reference: Reference::of_hash(state_root) };
        (state_root != EMPTY_ROOT_HASH)
            .then(|| Self::Part(WantedPart::new(&[], Prefix::ROOT, subtrie)))
    }

    /// Verifies `chunk` as the response to this request, and returns the requests for the chunks
    /// below it.
    ///
    /// # Errors
    /// The chunk does not match this request.
    pub fn below(&self, chunk: &StateChunk) -> Result<BTreeSet<Self>, BadChunk> {
        check(self, chunk)
    }
}

/// The response to a [`StateWant`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StateChunk {
    /// The child subtries of a subtrie that is too large for one chunk.
    Parts(Vec<WantedPart>),
    /// All accounts of a subtrie.
    Accounts(Vec<ChunkAccount>),
    /// All slots of a subtrie.
    Slots(Vec<ChunkSlot>),
    /// Contract code.
    Code(Bytes),
}

/// An account in a chunk.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct ChunkAccount {
    /// Hash of the address.
    pub(super) key: B256,
    /// The account in the database's encoding.
    pub(super) row: Bytes,
    /// All slots of the account; empty if the account has none or they come in separate chunks.
    pub(super) slots: Vec<ChunkSlot>,
}

/// A storage slot in a chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct ChunkSlot {
    /// Hash of the slot number.
    pub(super) key: B256,
    /// Never zero.
    pub(super) value: U256,
}

macro_rules! kinds {
    ($type:ty, $($kind:literal => $variant:ident),+) => {
        impl $type {
            /// Encodes the value for the wire: one byte for the kind, then RLP.
            #[must_use]
            pub fn to_bytes(&self) -> Vec<u8> {
                let mut out = Vec::new();
                match self {
                    $(Self::$variant(content) => {
                        out.push($kind);
                        content.encode(&mut out);
                    })+
                }
                out
            }

            /// Decodes the output of [`to_bytes`](Self::to_bytes).
            ///
            /// # Errors
            /// The bytes are malformed.
            pub fn from_bytes(bytes: &[u8]) -> Result<Self, BadChunk> {
                let broken = BadChunk("it cannot be decoded");
                let (kind, mut rest) = bytes.split_first().ok_or(broken)?;
                let read = match kind {
                    $($kind => Decodable::decode(&mut rest).map(Self::$variant),)+
                    _ => return Err(broken),
                };
                read.ok().filter(|_| rest.is_empty()).ok_or(broken)
            }
        }
    };
}
kinds!(StateWant, 1 => Part, 2 => Code);
kinds!(StateChunk, 1 => Parts, 2 => Accounts, 3 => Slots, 4 => Code);

/// Verifies a chunk against its request. Returns the requests for the chunks below it.
pub(super) fn check(want: &StateWant, chunk: &StateChunk) -> Result<BTreeSet<StateWant>, BadChunk> {
    let wanted = match (want, chunk) {
        (StateWant::Code(hash), StateChunk::Code(code)) if keccak256(code) == *hash => {
            return Ok(BTreeSet::new());
        }
        (StateWant::Part(wanted), _) => wanted,
        _ => return Err(BadChunk("the code does not match its hash")),
    };
    let (prefix, expected) =
        (wanted.prefix(), wanted.subtrie().ok_or(BadChunk("the requested subtrie is malformed"))?);
    let mut missing = BTreeSet::new();
    let found = match chunk {
        StateChunk::Parts(subtries) => {
            let subtries = subtries.iter().map(|child| child_of(wanted, child));
            let subtries = subtries.collect::<Result<Vec<_>, _>>()?;
            let are_siblings = subtries.is_sorted_by(|(one, _), (next, _)| {
                let above = one.depth - 1;
                one < next
                    && one.depth == next.depth
                    && common(&one.path, &next.path, 0, above) == above
            });
            if !are_siblings {
                return Err(BadChunk("its subtries are not sorted siblings"));
            }
            for (prefix, subtrie) in &subtries {
                missing.insert(StateWant::Part(WantedPart::new(&wanted.owner, *prefix, *subtrie)));
            }
            node_of_subtries::<Slot>(prefix, subtries).map(|node| node.subtrie(prefix.depth))
        }
        StateChunk::Accounts(accounts) if wanted.owner.is_empty() => {
            let mut entries = Vec::with_capacity(accounts.len());
            for ChunkAccount { key, row, slots } in accounts {
                let (account, storage) =
                    get_account(row).ok_or(BadChunk("an account cannot be decoded"))?;
                if account.has_code() {
                    missing.insert(StateWant::Code(account.code_hash));
                }
                match storage {
                    Some(Subtrie { reference, .. })
                        if reference.hash() == Some(EMPTY_ROOT_HASH) =>
                    {
                        return Err(BadChunk("an account has storage without slots"));
                    }
                    Some(storage) if slots.is_empty() => {
                        let storage = WantedPart::new(key.as_slice(), Prefix::ROOT, storage);
                        missing.insert(StateWant::Part(storage));
                    }
                    storage => {
                        let found = subtrie_of_slots(Prefix::ROOT, slots)?;
                        if found.map(|subtrie| subtrie.reference)
                            != storage.map(|subtrie| subtrie.reference)
                        {
                            return Err(BadChunk(
                                "the slots of an account do not match its storage root",
                            ));
                        }
                    }
                }
                entries.push((*key, AccountLeaf { account, storage: Trie::stored(storage) }));
            }
            subtrie_of_entries(&Stored::default(), prefix, entries)?
        }
        StateChunk::Slots(slots) if !wanted.owner.is_empty() => subtrie_of_slots(prefix, slots)?,
        _ => return Err(BadChunk("it is of the wrong kind")),
    };
    if found.map(|subtrie| subtrie.reference) == Some(expected.reference) {
        Ok(missing)
    } else {
        Err(BadChunk("it does not match the expected hash"))
    }
}

/// Checks that the prefix of `child` extends the prefix of `parent`, and decodes the child.
fn child_of(parent: &WantedPart, child: &WantedPart) -> Result<(Prefix, Subtrie), BadChunk> {
    let (above, prefix) = (parent.prefix(), child.prefix());
    let is_below = prefix.depth > above.depth
        && common(&above.path, &prefix.path, 0, above.depth) == above.depth;
    match child.subtrie() {
        Some(subtrie) if is_below => Ok((prefix, subtrie)),
        _ => Err(BadChunk("a subtrie is malformed or outside the requested range")),
    }
}

fn subtrie_of_slots(prefix: Prefix, slots: &[ChunkSlot]) -> Result<Option<Subtrie>, BadChunk> {
    if slots.iter().any(|slot| slot.value.is_zero()) {
        return Err(BadChunk("a slot has the value zero"));
    }
    let entries = slots.iter().map(|slot| (slot.key, Slot(slot.value))).collect();
    subtrie_of_entries(&Stored::default().slots(&B256::ZERO), prefix, entries)
}

/// Hashes the entries into a subtrie, after checking that their keys are sorted and have `prefix`.
fn subtrie_of_entries<V: Leaf>(
    nothing: &impl Source<V>,
    prefix: Prefix,
    entries: Vec<(B256, V)>,
) -> Result<Option<Subtrie>, BadChunk> {
    let (first, last) = prefix.keys();
    let is_inside = entries.iter().all(|(key, _)| (first..=last).contains(key));
    if !is_inside || !entries.is_sorted_by(|one, next| one.0 < next.0) {
        return Err(BadChunk("its keys are unsorted or outside the requested range"));
    }
    subtrie_of(nothing, prefix, entries).map_err(|_| BadChunk("its entries do not form a subtrie"))
}
