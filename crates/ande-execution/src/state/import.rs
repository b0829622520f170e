//! A state that comes in pieces from other nodes or a file.

use std::{collections::BTreeSet, path::Path, sync::Arc};

use alloy_primitives::{B256, Bytes};

use super::{
    BlockMeta, StateChunk, StateError, StateOptions, StateWant,
    build::build,
    codec::{Table, put_block, put_slot},
    disk::{Disk, GENESIS, HEAD, OLDEST, OLDEST_RECEIPTS},
    export::read_entries,
    stored::{account_range, slot_range},
    transfer::{CHUNK_LEAVES, ChunkSlot, check},
};

/// Tables that are being filled with the state after one block. Each piece is durable before long and
/// need not come again when the copy is interrupted.
#[derive(Debug)]
pub struct StateImport {
    disk: Arc<Disk>,
}

impl StateImport {
    /// Opens or makes the tables in a directory that has nothing but them.
    ///
    /// # Errors
    /// As [`StateStore::open`](super::StateStore::open).
    pub fn open(dir: &Path, options: &StateOptions) -> Result<Self, StateError> {
        Ok(Self { disk: Disk::open(dir, options.cache_bytes)? })
    }

    /// What is missing below a piece that came before an interruption; none when it has to come.
    ///
    /// # Errors
    /// The tables cannot be read.
    pub fn resume(&self, want: &StateWant) -> Result<Option<BTreeSet<StateWant>>, StateError> {
        let view = self.disk.view();
        let wanted = match want {
            StateWant::Code(hash) => {
                let is_here = view.contains(Table::Code, hash.as_slice())?;
                return Ok(is_here.then(BTreeSet::new));
            }
            StateWant::Part(wanted) => wanted,
        };
        if wanted.part().is_none_or(|part| part.leaves > CHUNK_LEAVES) {
            return Ok(None);
        }
        let chunk = read_entries(&view, wanted, 0)?;
        Ok(chunk.and_then(|chunk| check(want, &chunk).ok()))
    }

    /// Takes a piece if it is what was asked for. Returns what is missing below it.
    ///
    /// # Errors
    /// [`StateError::Chunk`] if it is something else; the tables cannot be written.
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
            // What an interrupted copy left there and is no part of this state.
            let place = wanted.place();
            let (table, range) = match B256::try_from(&wanted.owner[..]) {
                Ok(owner) => (Table::Storage, slot_range(&owner, place)),
                Err(_) => (Table::Accounts, account_range(place)),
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

    /// Makes the tables those of a state store, when nothing is missing. `blocks` are the newest ones in
    /// order, the last of them that of the state; `receipts` are its own.
    ///
    /// # Errors
    /// The tables have not the state of the block, or cannot be written.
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
        // With these the tables are a store.
        let mut batch = self.disk.batch();
        batch.put(Table::Meta, GENESIS, put_block(&genesis));
        batch.put(Table::Meta, HEAD, put_block(&head));
        batch.commit()?;
        self.disk.sync()
    }
}
