//! The state after one block, for copying it to another node while this one goes on.

use std::sync::Arc;

use alloy_primitives::{B256, Bytes};

use super::{
    BlockMeta, StateChunk, StateError, StateWant,
    codec::{Table, get_account, get_slot},
    disk::{DiskView, missing},
    parts::Place,
    stored::{account_range, parts, slot_range},
    transfer::{CHUNK_LEAVES, ChunkAccount, ChunkSlot, WantedPart},
};

/// Slots of one account that come with it, at most.
const INLINE_SLOTS: u32 = 512;
/// Slots that come with the accounts of one piece, at most.
const ALL_INLINE_SLOTS: u32 = 8 * CHUNK_LEAVES;

/// The state after one block. It stays whole while it is held, whatever the node does.
#[derive(Clone, Debug)]
pub struct StateExport {
    block: BlockMeta,
    view: Arc<DiskView>,
}

impl StateExport {
    pub(super) const fn new(block: BlockMeta, view: Arc<DiskView>) -> Self {
        Self { block, view }
    }

    /// The block.
    #[must_use]
    pub const fn block(&self) -> BlockMeta {
        self.block
    }

    /// About the memory that it costs to hold this state. It grows with each block.
    #[must_use]
    pub fn held_bytes(&self) -> u64 {
        self.view.held_bytes()
    }

    /// How many accounts there are.
    ///
    /// # Errors
    /// The tables cannot be read.
    pub fn accounts(&self) -> Result<u32, StateError> {
        Ok(self.view.root()?.map_or(0, |part| part.leaves))
    }

    /// What was given with the block to [`StateStore::apply`](super::StateStore::apply).
    ///
    /// # Errors
    /// The tables cannot be read.
    pub fn receipts(&self) -> Result<Bytes, StateError> {
        let key = self.block.number.to_be_bytes();
        let read = |receipts: &[u8]| Some(Bytes::copy_from_slice(receipts));
        let found = self.view.read(Table::Receipts, &key, read)?;
        found.ok_or_else(|| missing(Table::Receipts, &key).into())
    }

    /// A piece; none when this state has no such piece.
    ///
    /// # Errors
    /// The tables cannot be read.
    pub fn read(&self, want: &StateWant) -> Result<Option<StateChunk>, StateError> {
        let wanted = match want {
            StateWant::Code(hash) => {
                let read = |code: &[u8]| Some(Bytes::copy_from_slice(code));
                let code = self.view.read(Table::Code, hash.as_slice(), read)?;
                return Ok(code.map(StateChunk::Code));
            }
            StateWant::Part(wanted) => wanted,
        };
        let Some(part) = wanted.part().filter(|_| matches!(wanted.owner.len(), 0 | 32)) else {
            return Ok(None);
        };
        let (owner, place) = (&wanted.owner[..], wanted.place());
        if part.leaves > CHUNK_LEAVES {
            let table = if owner.is_empty() { Table::AccountParts } else { Table::StorageParts };
            let below = parts(&self.view, table, owner, place)?.into_iter();
            let below = below.map(|(place, part)| WantedPart::new(owner, place, part));
            return Ok(Some(StateChunk::Parts(below.collect())));
        }
        read_entries(&self.view, wanted, ALL_INLINE_SLOTS)
    }
}

/// The accounts or slots of a part, of accounts with as many slots as are allowed in all; none if there are
/// too many for one piece.
pub(super) fn read_entries(
    view: &DiskView,
    wanted: &WantedPart,
    inline_slots: u32,
) -> Result<Option<StateChunk>, StateError> {
    let place = wanted.place();
    Ok(match B256::try_from(&wanted.owner[..]) {
        Ok(owner) => read_slots(view, &owner, place, CHUNK_LEAVES)?.map(StateChunk::Slots),
        Err(_) => read_accounts(view, place, inline_slots)?.map(StateChunk::Accounts),
    })
}

fn read_accounts(
    view: &DiskView,
    place: Place,
    mut inline_slots: u32,
) -> Result<Option<Vec<ChunkAccount>>, StateError> {
    let mut accounts = Vec::new();
    for entry in view.entries(Table::Accounts, account_range(place)) {
        if accounts.len() == CHUNK_LEAVES as usize {
            return Ok(None);
        }
        let (key, value) = entry?;
        let (_, storage) = Table::Accounts.read(&key, &value, get_account)?;
        let row = Bytes::copy_from_slice(Table::Accounts.unseal(&key, &value)?);
        let key = B256::from_slice(&key);
        let mut slots = None;
        if let Some(storage) = storage.filter(|part| part.leaves <= inline_slots.min(INLINE_SLOTS))
        {
            inline_slots -= storage.leaves;
            slots = read_slots(view, &key, Place::ROOT, storage.leaves)?;
        }
        accounts.push(ChunkAccount { key, row, slots: slots.unwrap_or_default() });
    }
    Ok(Some(accounts))
}

/// The slots of a part; none if there are more.
fn read_slots(
    view: &DiskView,
    owner: &B256,
    place: Place,
    limit: u32,
) -> Result<Option<Vec<ChunkSlot>>, StateError> {
    let mut slots = Vec::new();
    for entry in view.entries(Table::Storage, slot_range(owner, place)) {
        if slots.len() == limit as usize {
            return Ok(None);
        }
        let (key, value) = entry?;
        let value = Table::Storage.read(&key, &value, get_slot)?;
        slots.push(ChunkSlot { key: B256::from_slice(&key[32..]), value });
    }
    Ok(Some(slots))
}
