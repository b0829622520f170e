//! Data that the store and its views share: the recent blocks in memory, and the database for older
//! blocks.

use std::{
    collections::VecDeque,
    sync::{Arc, atomic::AtomicU64},
};

use alloy_primitives::{B256, Bytes, KECCAK256_EMPTY, keccak256};
use parking_lot::RwLock;

use super::{
    BlockMeta, Damage, StateError, StateOptions,
    build::build,
    codec::Table,
    codes::Codes,
    disk::{Disk, GENESIS, HEAD, OLDEST, OLDEST_RECEIPTS, missing},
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
    /// Whether `world` may have trie nodes in memory.
    pub(super) has_nodes: bool,
    pub(super) written: Written,
}

impl Recent {
    /// Returns the state without any nodes in memory, or `None` if the block is not written yet.
    pub(super) fn on_disk(&self) -> Option<World> {
        let view = Arc::clone(self.written.get()?);
        Some(World::stored(self.world.accounts().subtrie(), view.into()))
    }

    /// Returns the memory that the snapshot of the state holds.
    fn held_bytes(&self) -> u64 {
        self.written.get().map_or(0, |view| view.held_bytes())
    }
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
        let recent = Recent { meta: head, world, has_nodes: true, written: Arc::new(view.into()) };
        Ok(Self { genesis: Some(genesis), recent: VecDeque::from([recent]) })
    }

    /// Releases the memory of the states before block `durable`: all of their trie nodes, and the
    /// snapshots that exceed the limits. Returns the removed tries for the caller to free.
    ///
    /// Only memory has the states after block `durable`, and eviction compares the head with the
    /// state of that block.
    pub(super) fn trim(&mut self, durable: u64, options: &StateOptions) -> Vec<World> {
        let mut retired = Vec::new();
        while let Some(oldest) = self.recent.front()
            && oldest.meta.number < durable
            && (self.recent.len() > options.recent
                || oldest.held_bytes() > options.recent_bytes as u64)
        {
            retired.extend(self.recent.pop_front().map(|oldest| oldest.world));
        }
        let newest_first = self.recent.iter_mut().rev().take_while(|recent| recent.has_nodes);
        for recent in newest_first.filter(|recent| recent.meta.number < durable) {
            if let Some(on_disk) = recent.on_disk() {
                retired.push(std::mem::replace(&mut recent.world, on_disk));
                recent.has_nodes = false;
            }
        }
        retired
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
