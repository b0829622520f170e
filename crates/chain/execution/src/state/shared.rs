//! Data that the store and its views share: the recent blocks in memory, and the database for older
//! blocks.

use std::{
    collections::VecDeque,
    sync::{Arc, atomic::AtomicU64},
};

use alloy_primitives::{B256, Bytes, KECCAK256_EMPTY, keccak256};
use parking_lot::RwLock;

use super::{
    BlockMeta, Damage, StateError,
    build::build,
    codec::Table,
    codes::Codes,
    disk::{Disk, GENESIS, HEAD, OLDEST, OLDEST_RECEIPTS, missing},
    eviction::Eviction,
    world::World,
    writer::{Queue, Written},
};

/// The part of the store that views keep alive.
pub(super) struct Shared {
    pub(super) disk: Arc<Disk>,
    pub(super) codes: Codes,
    /// Pruning keeps the states and receipts from this block on.
    pub(super) kept_from: AtomicU64,
    pub(super) queue: Queue,
    pub(super) chain: RwLock<Chain>,
}

/// The blocks in memory.
#[derive(Default)]
pub(super) struct Chain {
    pub(super) genesis: Option<BlockMeta>,
    /// Consecutive blocks, ending with the head.
    pub(super) recent: VecDeque<Recent>,
}

#[derive(Clone)]
pub(super) struct Recent {
    pub(super) meta: BlockMeta,
    pub(super) world: World,
    /// The number of keys that the block changed; `None` once their nodes have been evicted.
    pub(super) changed: Option<usize>,
    pub(super) written: Written,
}

impl Chain {
    /// Loads the newest durable block and its state.
    pub(super) fn read(disk: &Arc<Disk>) -> Result<Self, StateError> {
        let view = disk.view();
        let (genesis, head) = match (view.genesis()?, view.head()?) {
            (None, None) => return Ok(Self::default()),
            (Some(genesis), Some(head)) => (genesis, head),
            (None, Some(_)) => return Err(missing(Table::Meta, GENESIS).into()),
            (Some(_), None) => return Err(missing(Table::Meta, HEAD).into()),
        };
        let wrong =
            |table: Table, key: &[u8]| -> Damage { table.damage(key, "it contradicts the head") };
        if head.number < genesis.number {
            return Err(wrong(Table::Meta, GENESIS).into());
        }
        let oldest = view.oldest()?;
        if oldest < genesis.number || oldest > head.number {
            return Err(wrong(Table::Meta, OLDEST).into());
        }
        if view.oldest_receipts()? > head.number.saturating_add(1) {
            return Err(wrong(Table::Meta, OLDEST_RECEIPTS).into());
        }
        for meta in [genesis, head] {
            let key = meta.number.to_be_bytes();
            if view.block(meta.number)? != Some(meta) {
                return Err(wrong(Table::Blocks, &key).into());
            }
        }
        let lacks_subtrie_hashes = view.lacks_subtrie_hashes()?;
        // Drop the snapshot, because writes stay in memory while it is open.
        drop(view);
        if lacks_subtrie_hashes {
            build(disk, &head)?;
        }
        let view = disk.view();
        let subtrie = view.root()?;
        let view = Arc::new(view);
        let world = World::stored(subtrie, Arc::clone(&view).into());
        let found = world.root();
        if found != head.state_root {
            let (number, expected) = (head.number, head.state_root);
            return Err(Damage::Root { number, expected, found }.into());
        }
        let recent = Recent { meta: head, world, changed: None, written: Arc::new(view.into()) };
        Ok(Self { genesis: Some(genesis), recent: VecDeque::from([recent]) })
    }

    /// Replaces the oldest persisted states by views of the database, if all states together hold
    /// more than `limit` nodes. Returns the replaced states for the caller to free.
    pub(super) fn evict(&mut self, durable: u64, limit: usize) -> Vec<World> {
        let (mut nodes, mut evicted) = (0, Vec::new());
        for recent in self.recent.iter_mut().rev() {
            nodes += Eviction::nodes_of(recent.changed.unwrap_or_default());
            // Keep the newest durable state: eviction compares the head with it.
            if nodes > limit
                && recent.meta.number < durable
                && recent.changed.is_some()
                && let Some(view) = recent.written.get()
            {
                let stored =
                    World::stored(recent.world.accounts().subtrie(), Arc::clone(view).into());
                evicted.push(std::mem::replace(&mut recent.world, stored));
                recent.changed = None;
            }
        }
        evicted
    }

    pub(super) fn recent(&self, number: u64) -> Option<&Recent> {
        let first = self.recent.front()?.meta.number;
        self.recent.get(usize::try_from(number.checked_sub(first)?).ok()?)
    }
}

impl Shared {
    pub(super) fn code(&self, hash: &B256) -> Result<Bytes, StateError> {
        if *hash == KECCAK256_EMPTY {
            return Ok(Bytes::new());
        }
        if let Some(code) = self.codes.get(hash) {
            return Ok(code);
        }
        // Search the queue first: a block that has left the queue is on disk.
        let code = match self.queue.find(|job| job.codes.get(hash).cloned()) {
            Some(code) => code,
            None => {
                let key = hash.as_slice();
                let read = |code: &[u8]| Some(Bytes::copy_from_slice(code));
                let code = self.disk.view().read(Table::Code, key, read)?;
                let code = code.ok_or(StateError::NoCode(*hash))?;
                if keccak256(&code) != *hash {
                    return Err(Table::Code.damage(key, "the code does not match its hash").into());
                }
                code
            }
        };
        self.codes.put(*hash, code.clone());
        Ok(code)
    }

    /// Whether code is stored, without reading it.
    pub(super) fn has_code(&self, hash: &B256) -> Result<bool, StateError> {
        Ok(*hash == KECCAK256_EMPTY
            || self.codes.get(hash).is_some()
            || self.queue.find(|job| job.codes.contains_key(hash).then_some(())).is_some()
            || self.disk.view().contains(Table::Code, hash.as_slice())?)
    }

    pub(super) fn block(&self, number: u64) -> Result<Option<BlockMeta>, StateError> {
        if let Some(recent) = self.chain.read().recent(number) {
            return Ok(Some(recent.meta));
        }
        self.disk.view().block(number)
    }

    /// Reads a block whose absence means corruption.
    pub(super) fn stored_block(&self, number: u64) -> Result<BlockMeta, StateError> {
        let key = number.to_be_bytes();
        self.block(number)?.ok_or_else(|| missing(Table::Blocks, &key).into())
    }
}
