//! The receiving side of state sync: stores verified chunks from other nodes or a snapshot file.

use std::{collections::BTreeSet, path::Path, sync::Arc};

use alloy_primitives::{B256, Bytes};

use super::{
    BlockMeta, StateChunk, StateError, StateOptions, StateWant,
    build::build,
    codec::{Table, put_block, put_slot},
    disk::{Disk, GENESIS, HEAD, OLDEST, OLDEST_RECEIPTS},
    export::read_entries,
    stored::{account_range, slot_range},
    sync::{CHUNK_LEAVES, ChunkSlot, check},
};

/// A database that is being filled with the state after one block. Chunks that have reached the
/// disk need not be downloaded again after an interruption.
#[derive(Debug)]
pub struct StateImport {
    disk: Arc<Disk>,
}

impl StateImport {
    /// Opens or creates the database in a directory of its own.
    ///
    /// # Errors
    /// Fails like [`StateStore::open`](super::StateStore::open).
    pub fn open(dir: &Path, options: &StateOptions) -> Result<Self, StateError> {
        Ok(Self { disk: Disk::open(dir, options.cache_bytes)? })
    }

    /// Looks for a chunk that was stored before an interruption. Returns the requests for the
    /// chunks below it, or `None` if the chunk has to be downloaded.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn resume(&self, want: &StateWant) -> Result<Option<BTreeSet<StateWant>>, StateError> {
        let view = self.disk.view();
        let wanted = match want {
            StateWant::Code(hash) => {
                let is_here = view.contains(Table::Code, hash.as_slice())?;
                return Ok(is_here.then(BTreeSet::new));
            }
            StateWant::Part(wanted) => wanted,
        };
        if wanted.subtrie().is_none_or(|subtrie| subtrie.leaves > CHUNK_LEAVES) {
            return Ok(None);
        }
        let chunk = read_entries(&view, wanted, 0)?;
        Ok(chunk.and_then(|chunk| check(want, &chunk).ok()))
    }

    /// Verifies and stores a chunk. Returns the requests for the chunks below it.
    ///
    /// # Errors
    /// [`StateError::Chunk`] if the chunk does not match the request. Also fails if the database
    /// cannot be written.
    pub fn put(
        &self,
        want: &StateWant,
        chunk: &StateChunk,
    ) -> Result<BTreeSet<StateWant>, StateError> {
        let missing = check(want, chunk)?;
        let mut batch = self.disk.batch();
        if let (StateWant::Part(wanted), StateChunk::Accounts(_) | StateChunk::Slots(_)) =
            (want, chunk)
        {
            // Remove the entries that an interrupted sync of another state left in this range.
            let prefix = wanted.prefix();
            let (table, range) = match B256::try_from(&wanted.owner[..]) {
                Ok(owner) => (Table::Storage, slot_range(&owner, prefix)),
                Err(_) => (Table::Accounts, account_range(prefix)),
            };
            for entry in self.disk.view().entries(table, range) {
                batch.remove(table, &entry?.0);
            }
        }
        let mut put_slots = |owner: &[u8], slots: &[ChunkSlot]| {
            for slot in slots {
                let key = [owner, slot.key.as_slice()].concat();
                batch.put(Table::Storage, &key, put_slot(slot.value));
            }
        };
        match (want, chunk) {
            (StateWant::Part(wanted), StateChunk::Slots(slots)) => put_slots(&wanted.owner, slots),
            (_, StateChunk::Accounts(accounts)) => {
                for account in accounts {
                    put_slots(account.key.as_slice(), &account.slots);
                }
                for account in accounts {
                    batch.put(Table::Accounts, account.key.as_slice(), &account.row);
                }
            }
            (StateWant::Code(hash), StateChunk::Code(code)) => {
                batch.put(Table::Code, hash.as_slice(), code);
            }
            _ => {}
        }
        batch.commit()?;
        Ok(missing)
    }

    /// Turns the database into a state store, once all chunks are stored. `blocks` are the newest
    /// blocks in order and end with the block of the state. `receipts` belong to that last block.
    ///
    /// # Errors
    /// The stored entries do not have the block's state root, or the database cannot be written.
    pub fn finish(
        self,
        genesis: BlockMeta,
        blocks: &[BlockMeta],
        receipts: Bytes,
    ) -> Result<(), StateError> {
        let head = *blocks.last().ok_or(StateError::NoGenesis)?;
        let mut batch = self.disk.batch();
        for block in [&genesis].into_iter().chain(blocks) {
            batch.put(Table::Blocks, &block.number.to_be_bytes(), put_block(block));
        }
        let number = head.number.to_be_bytes();
        batch.put(Table::Receipts, &number, receipts);
        batch.put(Table::Meta, OLDEST, number);
        batch.put(Table::Meta, OLDEST_RECEIPTS, number);
        batch.commit()?;
        build(&self.disk, &head)?;
        // Writing the genesis and the head marks the import as complete.
        let mut batch = self.disk.batch();
        batch.put(Table::Meta, GENESIS, put_block(&genesis));
        batch.put(Table::Meta, HEAD, put_block(&head));
        batch.commit()?;
        self.disk.sync()
    }
}
