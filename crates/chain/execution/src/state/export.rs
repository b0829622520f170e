//! The serving side of state sync: reads chunks from a snapshot while the chain advances.

use std::sync::Arc;

use alloy_primitives::{B256, Bytes};

use super::{
    BlockMeta, StateChunk, StateError, StateWant,
    codec::{Table, get_account, get_slot},
    disk::{DiskView, missing},
    stored::{account_range, slot_range, subtries},
    subtries::Prefix,
    sync::{CHUNK_LEAVES, ChunkAccount, ChunkSlot, WantedPart},
};

/// Maximum number of slots that are sent inline with their account.
const INLINE_SLOTS: u32 = 512;
/// Maximum number of inline slots in one chunk of accounts.
const ALL_INLINE_SLOTS: u32 = 8 * CHUNK_LEAVES;

/// A snapshot of the state after one block. Later blocks and pruning do not affect it.
#[derive(Clone, Debug)]
pub struct StateExport {
    block: BlockMeta,
    view: Arc<DiskView>,
}

impl StateExport {
    /// The value of [`held_bytes`](Self::held_bytes) at which the holder must drop the snapshot.
    pub const MAX_HELD_BYTES: u64 = 1 << 30;

    pub(super) const fn new(block: BlockMeta, view: Arc<DiskView>) -> Self {
        Self { block, view }
    }

    /// The block.
    #[must_use]
    pub const fn block(&self) -> BlockMeta {
        self.block
    }

    /// Returns the approximate memory that holding this snapshot costs. The cost grows with each
    /// block.
    #[must_use]
    pub fn held_bytes(&self) -> u64 {
        self.view.held_bytes()
    }

    /// Returns the number of accounts.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn accounts(&self) -> Result<u32, StateError> {
        Ok(self.view.root()?.map_or(0, |subtrie| subtrie.leaves))
    }

    /// Returns the receipts that [`StateStore::apply`](super::StateStore::apply) stored with the
    /// block.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn receipts(&self) -> Result<Bytes, StateError> {
        let key = self.block.number.to_be_bytes();
        let read = |receipts: &[u8]| Some(Bytes::copy_from_slice(receipts));
        let found = self.view.read(Table::Receipts, &key, read)?;
        found.ok_or_else(|| missing(Table::Receipts, &key).into())
    }

    /// Reads the requested chunk. Returns `None` if this state has no such chunk.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn read(&self, want: &StateWant) -> Result<Option<StateChunk>, StateError> {
        let wanted = match want {
            StateWant::Code(hash) => {
                let read = |code: &[u8]| Some(Bytes::copy_from_slice(code));
                let code = self.view.read(Table::Code, hash.as_slice(), read)?;
                return Ok(code.map(StateChunk::Code));
            }
            StateWant::Part(wanted) => wanted,
        };
        let Some(subtrie) = wanted.subtrie().filter(|_| matches!(wanted.owner.len(), 0 | 32))
        else {
            return Ok(None);
        };
        let (owner, prefix) = (&wanted.owner[..], wanted.prefix());
        if subtrie.leaves > CHUNK_LEAVES {
            let table = if owner.is_empty() { Table::AccountParts } else { Table::StorageParts };
            let below = subtries(&self.view, table, owner, prefix)?.into_iter();
            let below = below.map(|(prefix, subtrie)| WantedPart::new(owner, prefix, subtrie));
            return Ok(Some(StateChunk::Parts(below.collect())));
        }
        read_entries(&self.view, wanted, ALL_INLINE_SLOTS)
    }
}

/// Reads the accounts or slots of a subtrie. Accounts carry at most `inline_slots` slots in total.
/// Returns `None` if the subtrie is too large for one chunk.
pub(super) fn read_entries(
    view: &DiskView,
    wanted: &WantedPart,
    inline_slots: u32,
) -> Result<Option<StateChunk>, StateError> {
    let prefix = wanted.prefix();
    Ok(match B256::try_from(&wanted.owner[..]) {
        Ok(owner) => read_slots(view, &owner, prefix, CHUNK_LEAVES)?.map(StateChunk::Slots),
        Err(_) => read_accounts(view, prefix, inline_slots)?.map(StateChunk::Accounts),
    })
}

fn read_accounts(
    view: &DiskView,
    prefix: Prefix,
    mut inline_slots: u32,
) -> Result<Option<Vec<ChunkAccount>>, StateError> {
    let mut accounts = Vec::new();
    for entry in view.entries(Table::Accounts, account_range(prefix)) {
        if accounts.len() == CHUNK_LEAVES as usize {
            return Ok(None);
        }
        let (key, value) = entry?;
        let (_, storage) = Table::Accounts.read(&key, &value, get_account)?;
        let row = Bytes::copy_from_slice(Table::Accounts.unseal(&key, &value)?);
        let key = B256::from_slice(&key);
        let mut slots = None;
        if let Some(storage) =
            storage.filter(|subtrie| subtrie.leaves <= inline_slots.min(INLINE_SLOTS))
        {
            inline_slots -= storage.leaves;
            slots = read_slots(view, &key, Prefix::ROOT, storage.leaves)?;
        }
        accounts.push(ChunkAccount { key, row, slots: slots.unwrap_or_default() });
    }
    Ok(Some(accounts))
}

/// Reads the slots of a subtrie. Returns `None` if there are more than `limit`.
fn read_slots(
    view: &DiskView,
    owner: &B256,
    prefix: Prefix,
    limit: u32,
) -> Result<Option<Vec<ChunkSlot>>, StateError> {
    let mut slots = Vec::new();
    for entry in view.entries(Table::Storage, slot_range(owner, prefix)) {
        if slots.len() == limit as usize {
            return Ok(None);
        }
        let (key, value) = entry?;
        let value = Table::Storage.read(&key, &value, get_slot)?;
        slots.push(ChunkSlot { key: B256::from_slice(&key[32..]), value });
    }
    Ok(Some(slots))
}
