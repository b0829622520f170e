//! [`StateStore`], the entry point of the state database.

use std::{
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    thread::{self, JoinHandle},
};

use alloy_primitives::{Address, B256, Bytes, keccak256};
use ande_util::parallel::Pieces;
use parking_lot::{Mutex, RwLock};

use super::{
    Account, AccountProof, BlockChanges, BlockMeta, Prepared, Retention, StateError, StateExport,
    StateOptions, StateView,
    codec::{Table, put_block},
    codes::Codes,
    delta::AccountDelta,
    disk::{Disk, GENESIS, HEAD, OLDEST, missing},
    eviction::Eviction,
    historic_trie::{AccessedKeys, roll_back},
    proof::prove,
    rewind::rewind,
    shared::{Chain, Recent, Shared},
    witness,
    world::World,
    writer::{Job, Queue, Written, put_state, write_blocks},
};
use crate::Cancellation;

/// Maximum number of keys that may have changed since a block whose trie is rebuilt for a proof.
/// Each costs a read of the database.
const MAX_ROLLED_BACK_KEYS: usize = 50_000;
/// The same for the blocks from the last finalized one on, which other chains need proofs of, and
/// for recent blocks whose snapshots were dropped early.
const MAX_KEYS_SINCE_FINALIZED: usize = 2_000_000;
/// Memory of a changed key in a rollback. In the worst case each account has one changed slot, whose
/// set takes a B-tree node of 368 bytes.
const ROLLED_BACK_KEY_BYTES: usize = 240;

/// The state of the chain. All of it is on disk, a few blocks behind the head, and recently changed
/// nodes are in memory.
///
/// Clones share one store. Dropping the last clone writes all applied blocks first; a [`StateView`]
/// may outlive the store. Every method may block on the disk, so call it from a thread that may
/// block.
#[derive(Clone)]
pub struct StateStore {
    inner: Arc<Inner>,
}

struct Inner {
    shared: Arc<Shared>,
    options: StateOptions,
    /// Also serves as the lock that is held while the head moves.
    eviction: Mutex<Eviction>,
    writer: Mutex<Option<JoinHandle<()>>>,
}

impl std::fmt::Debug for StateStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("StateStore").field("head", &self.head()).finish_non_exhaustive()
    }
}

impl StateStore {
    /// Maximum memory of a proof or witness for a block whose trie must be rebuilt.
    pub const REBUILD_MEMORY: usize = MAX_KEYS_SINCE_FINALIZED * ROLLED_BACK_KEY_BYTES;

    /// Opens or creates the store in a directory of its own, at the newest durable block.
    ///
    /// # Errors
    /// Another process has the directory, or its content is damaged: [`StateError::Damaged`] names
    /// the entry, or the root that the content should have. Damage of accounts and slots is found
    /// when they are read.
    pub fn open(dir: &Path, options: StateOptions) -> Result<Self, StateError> {
        let disk = Disk::open(dir, options.cache_bytes)?;
        let chain = Chain::read(&disk)?;
        let durable = chain.recent.back().map_or(0, |head| head.meta.number);
        let shared = Arc::new(Shared {
            disk,
            codes: Codes::default(),
            kept_from: AtomicU64::new(u64::MAX),
            queue: Queue::new(options.queue, options.pending_bytes, durable),
            chain: RwLock::new(chain),
        });
        let (served, kept) = (Arc::clone(&shared), options.clone());
        let writer = thread::Builder::new().name("state-writer".to_owned()).spawn(move || {
            served.queue.serve(|jobs| {
                write_blocks(&served.disk, jobs, &kept, served.kept_from.load(Ordering::Relaxed))
            });
        });
        let writer = writer.map_err(|error| StateError::Thread(error.to_string()))?;
        let inner = Inner {
            shared,
            eviction: Mutex::new(Eviction::new(options.state_bytes)),
            writer: Mutex::new(Some(writer)),
            options,
        };
        Ok(Self { inner: Arc::new(inner) })
    }

    /// Rolls the state in a directory back to block `to`, using its history. Does nothing if the
    /// head is not above `to`. An interruption leaves the state at a block in between.
    ///
    /// # Errors
    /// [`StateError::Pruned`] if the history does not reach back so far; the tables are damaged or in
    /// use, or cannot be written.
    pub fn rewind(dir: &Path, options: &StateOptions, to: u64) -> Result<(), StateError> {
        rewind(&Disk::open(dir, options.cache_bytes)?, to)
    }

    /// Stores the genesis and its state, durably. Does nothing if it is stored already.
    ///
    /// # Errors
    /// Another genesis is stored, or the state does not have the block's state root.
    pub fn initialise(&self, genesis: BlockMeta, state: BlockChanges) -> Result<(), StateError> {
        let _head_lock = self.inner.eviction.lock();
        let shared = &self.inner.shared;
        if let Some(stored) = self.genesis() {
            if stored == genesis {
                return Ok(());
            }
            let (stored, given) = (Box::new(stored), Box::new(genesis));
            return Err(StateError::WrongGenesis { stored, given });
        }
        let mut world = World::default();
        let deltas = world.change(&state)?;
        self.check_codes(&deltas, &state)?;
        let found = world.root();
        if found != genesis.state_root {
            let (number, expected) = (genesis.number, genesis.state_root);
            return Err(StateError::WrongRoot { number, expected, found });
        }
        let job = Job {
            meta: genesis,
            before: World::default(),
            after: world.clone(),
            deltas,
            codes: state.codes,
            receipts: Bytes::new(),
            written: Written::default(),
            bytes: 0,
            _retired: Vec::new(),
        };
        let mut batch = shared.disk.batch();
        put_state(&mut batch, &job);
        batch.put(Table::Meta, GENESIS, put_block(&genesis));
        batch.put(Table::Meta, OLDEST, genesis.number.to_be_bytes());
        batch.put_format();
        batch.commit()?;
        shared.disk.sync()?;
        let view = Arc::new(shared.disk.view());
        world.refer_to(Arc::clone(&view).into());
        let mut chain = shared.chain.write();
        shared.queue.start_at(genesis.number);
        chain.genesis = Some(genesis);
        let written = Arc::new(view.into());
        chain.recent.push_back(Recent { meta: genesis, world, has_nodes: true, written });
        Ok(())
    }

    /// The genesis, once stored.
    #[must_use]
    pub fn genesis(&self) -> Option<BlockMeta> {
        self.inner.shared.chain.read().genesis
    }

    /// Returns the limits with which the store was opened.
    pub(crate) fn options(&self) -> &StateOptions {
        &self.inner.options
    }

    /// The newest applied block.
    #[must_use]
    pub fn head(&self) -> Option<BlockMeta> {
        self.inner.shared.chain.read().recent.back().map(|recent| recent.meta)
    }

    /// The newest block that survives a crash; 0 before the genesis is stored.
    #[must_use]
    pub fn persisted(&self) -> u64 {
        self.inner.shared.queue.durable()
    }

    /// Computes the state after a proposed block on the head. Any number of competing blocks may be
    /// prepared; nothing is stored before [`StateStore::apply`].
    ///
    /// # Errors
    /// There is no genesis yet, the changes contradict themselves, or refer to code that is not
    /// known.
    pub fn prepare(&self, changes: BlockChanges) -> Result<Prepared, StateError> {
        let Recent { meta: base, mut world, .. } = self.newest()?;
        let loaded_before = world.tables().loaded_nodes();
        let deltas = world.change(&changes)?;
        let loaded_nodes = world.tables().loaded_nodes() - loaded_before;
        self.check_codes(&deltas, &changes)?;
        let root = world.root();
        Ok(Prepared { base, world, root, deltas, codes: changes.codes, loaded_nodes })
    }

    /// Makes a prepared state the head. The head moves at once, the disk follows; when too many
    /// blocks wait for the disk, this waits too. `receipts` is returned by
    /// [`StateStore::receipts`].
    ///
    /// # Errors
    /// The state was not prepared on the present head, the block does not follow it or has another
    /// state root, or an earlier block could not be written: then nothing can be applied until
    /// the store is opened again.
    pub fn apply(
        &self,
        meta: BlockMeta,
        prepared: Prepared,
        receipts: Bytes,
    ) -> Result<(), StateError> {
        let mut eviction = self.inner.eviction.lock();
        let shared = &self.inner.shared;
        let Recent { meta: head, world: before, .. } = self.newest()?;
        let (changed, bytes) = (prepared.changed_keys(), prepared.bytes() + receipts.len());
        let Prepared { base, mut world, root, deltas, codes, .. } = prepared;
        if base != head {
            return Err(StateError::NotOnHead {
                base: base.number,
                base_hash: base.hash,
                head: head.number,
                head_hash: head.hash,
            });
        }
        if head.number.checked_add(1) != Some(meta.number) {
            return Err(StateError::NotNext { given: meta.number, head: head.number });
        }
        if root != meta.state_root {
            let (number, expected) = (meta.number, meta.state_root);
            return Err(StateError::WrongRoot { number, expected, found: root });
        }
        shared.queue.wait_for_capacity()?;
        let after = world.clone();
        let durable = shared.queue.durable();
        let on_disk = shared.chain.read().recent(durable).map(|recent| recent.world.clone());
        if let Some(on_disk) = on_disk {
            eviction.pass(&mut world, &on_disk, changed);
        }
        // Take the snapshot before this block is written. The subtries that the state has only on
        // disk are unchanged in that snapshot.
        world.refer_to(Arc::new(shared.disk.view()).into());
        let written = Written::default();
        let recent = Recent { meta, world, has_nodes: true, written: written.clone() };
        let mut chain = shared.chain.write();
        chain.recent.push_back(recent);
        let retired = chain.trim(durable, &self.inner.options);
        let job =
            Job { meta, before, after, deltas, codes, receipts, written, bytes, _retired: retired };
        shared.queue.put(job);
        Ok(())
    }

    /// The state after the head.
    ///
    /// # Errors
    /// There is no genesis yet.
    pub fn at_head(&self) -> Result<StateView, StateError> {
        let Recent { meta, world, .. } = self.newest()?;
        Ok(StateView::recent(meta, world, Arc::clone(&self.inner.shared)))
    }

    /// The state after a block, from memory or from the history on disk.
    ///
    /// # Errors
    /// The block is unknown or pruned, or the tables cannot be read.
    pub fn at(&self, number: u64) -> Result<StateView, StateError> {
        let shared = &self.inner.shared;
        let head = {
            let chain = shared.chain.read();
            if let Some(Recent { meta, world, .. }) = chain.recent(number).cloned() {
                return Ok(StateView::recent(meta, world, Arc::clone(shared)));
            }
            let genesis = chain.genesis.ok_or(StateError::NoGenesis)?.number;
            let head = chain.recent.back().ok_or(StateError::NoGenesis)?.meta.number;
            if number < genesis || number > head {
                return Err(StateError::Unknown { number, head });
            }
            head
        };
        let view = shared.disk.view();
        let oldest = view.oldest()?;
        if number < oldest {
            return Err(StateError::Pruned { number, oldest });
        }
        // The block is older than every block in memory, so it has been written.
        let durable = view.head()?.ok_or_else(|| missing(Table::Meta, HEAD))?;
        if number > durable.number {
            return Err(StateError::Unknown { number, head });
        }
        let meta = shared.stored_block(number)?;
        Ok(StateView::historic(meta, view, Arc::clone(shared)))
    }

    /// Returns an account after a block, empty if it does not exist, or `None` if only the disk has
    /// the answer. This method does not block.
    pub(crate) fn account_in_memory(&self, number: u64, address: Address) -> Option<Account> {
        let key = keccak256(address);
        let chain = self.inner.shared.chain.try_read()?;
        let leaf = chain.recent(number)?.world.accounts().find(&key).ok()?;
        Some(leaf.map(|leaf| leaf.account).unwrap_or_default())
    }

    /// Returns a proof against the state root of a block.
    ///
    /// # Errors
    /// The block is unknown or pruned, too much has changed since, the database cannot be read, or
    /// the caller has cancelled.
    pub fn proof(
        &self,
        number: u64,
        address: Address,
        slots: &[B256],
        cancellation: &Cancellation,
    ) -> Result<AccountProof, StateError> {
        let mut keys = AccessedKeys::default();
        keys.add_account(address);
        for slot in slots {
            keys.add_slot(address, *slot);
        }
        prove(&self.provable(number, &keys, cancellation)?, address, slots, cancellation)
    }

    /// Returns the trie nodes of the state after a block that are needed to read `keys` and to
    /// apply the `changes` of the next block.
    ///
    /// # Errors
    /// As [`proof`](Self::proof).
    pub(crate) fn witness(
        &self,
        cancellation: &Cancellation,
        number: u64,
        keys: &AccessedKeys,
        changes: &BlockChanges,
    ) -> Result<Vec<Bytes>, StateError> {
        witness::nodes(&self.provable(number, keys, cancellation)?, keys, changes)
    }

    /// Returns a state in which at least `keys` can be proven.
    fn provable(
        &self,
        number: u64,
        keys: &AccessedKeys,
        cancellation: &Cancellation,
    ) -> Result<World, StateError> {
        let shared = &self.inner.shared;
        let head = self.newest()?.meta.number;
        if number > head {
            return Err(StateError::Unknown { number, head });
        }
        // Only the head may keep the nodes that a witness loads, because eviction counts no others.
        let recent = shared.chain.read().recent(number).map(|recent| {
            recent.on_disk().filter(|_| number < head).unwrap_or_else(|| recent.world.clone())
        });
        let is_kept = number >= shared.kept_from.load(Ordering::Relaxed)
            || head - number < self.inner.options.recent as u64;
        let limit = if is_kept { MAX_KEYS_SINCE_FINALIZED } else { MAX_ROLLED_BACK_KEYS };
        recent.map_or_else(|| roll_back(shared.disk.view(), number, keys, limit, cancellation), Ok)
    }

    /// Returns the blocks for which the store has data.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn retention(&self) -> Result<Retention, StateError> {
        let shared = &self.inner.shared;
        let oldest_trie = shared.chain.read().recent.front().map_or(0, |it| it.meta.number);
        let view = shared.disk.view();
        Ok(Retention {
            oldest_state: view.oldest()?.min(oldest_trie),
            oldest_receipts: view.oldest_receipts()?,
            oldest_trie,
            options: self.inner.options.clone(),
        })
    }

    /// A block by number.
    ///
    /// # Errors
    /// The stored entry is damaged or cannot be read.
    pub fn block(&self, number: u64) -> Result<Option<BlockMeta>, StateError> {
        self.inner.shared.block(number)
    }

    /// The receipts of a block as they were given to [`StateStore::apply`]; empty for the genesis,
    /// none for an unknown block.
    ///
    /// # Errors
    /// The receipts are pruned, or the stored entry is damaged or cannot be read.
    pub fn receipts(&self, number: u64) -> Result<Option<Bytes>, StateError> {
        let shared = &self.inner.shared;
        let queued = |job: &Arc<Job>| (job.meta.number == number).then(|| job.receipts.clone());
        // Search the queue first: a block that has left the queue is on disk.
        if let Some(receipts) = shared.queue.find(queued) {
            return Ok(Some(receipts));
        }
        let read = |receipts: &[u8]| Some(Bytes::copy_from_slice(receipts));
        let view = shared.disk.view();
        // Below `oldest`, deleting SST files can drop tombstones and bring removed receipts back,
        // including the receipts of reorged blocks.
        let oldest = view.oldest_receipts()?;
        if number != 0 && number < oldest {
            return Err(StateError::NoReceipts { number, oldest });
        }
        match view.read(Table::Receipts, &number.to_be_bytes(), read)? {
            None if number < oldest => Err(StateError::NoReceipts { number, oldest }),
            receipts => Ok(receipts),
        }
    }

    /// Returns the newest written state for state sync, or `None` before the genesis is stored.
    #[must_use]
    pub fn export(&self) -> Option<StateExport> {
        self.inner.shared.chain.read().recent.iter().rev().find_map(|recent| {
            Some(StateExport::new(recent.meta, Arc::clone(recent.written.get()?)))
        })
    }

    /// Keeps the states and receipts from block `number` on, even if the options would prune them.
    pub fn keep_from(&self, number: u64) {
        self.inner.shared.kept_from.store(number, Ordering::Relaxed);
    }

    /// Waits until the present head survives a crash.
    ///
    /// # Errors
    /// A block could not be written.
    pub fn flush(&self) -> Result<(), StateError> {
        match self.head() {
            Some(head) => self.inner.shared.queue.wait_for(head.number),
            None => Ok(()),
        }
    }

    /// Writes all applied blocks, and prepares the database for a quick start. Afterwards the state
    /// can still be read, but [`apply`](Self::apply) fails.
    ///
    /// # Errors
    /// There is no genesis yet, or the database could not be written.
    pub fn close(&self) -> Result<(), StateError> {
        let _head_lock = self.inner.eviction.lock();
        // Without a genesis, `initialise` could still write.
        let head = self.newest()?.meta.number;
        self.inner.stop_writer();
        self.inner.shared.queue.wait_for(head)?;
        self.inner.shared.disk.close()
    }

    pub(super) fn newest(&self) -> Result<Recent, StateError> {
        self.inner.shared.chain.read().recent.back().cloned().ok_or(StateError::NoGenesis)
    }

    /// Checks that new code matches its hash, and that the code of every changed account is known.
    fn check_codes(
        &self,
        deltas: &Pieces<AccountDelta>,
        changes: &BlockChanges,
    ) -> Result<(), StateError> {
        for (given, code) in &changes.codes {
            let found = keccak256(code);
            if found != *given {
                return Err(StateError::BadCode { given: *given, found });
            }
        }
        let with_new_code = deltas.iter().filter_map(|delta| {
            let code_hash = |account: Option<Account>| account.map(|account| account.code_hash);
            let after = code_hash(delta.after)?;
            (code_hash(delta.before) != Some(after)).then_some((delta.key, after))
        });
        for (key, code_hash) in with_new_code {
            if !changes.codes.contains_key(&code_hash) && !self.inner.shared.has_code(&code_hash)? {
                let mut changed = changes.accounts.keys();
                let address = changed.find(|address| keccak256(address) == key);
                let (address, reason) =
                    (address.copied().unwrap_or_default(), "its code is not known");
                return Err(StateError::BadChange { address, reason });
            }
        }
        Ok(())
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.stop_writer();
    }
}

impl Inner {
    /// Waits until the writer thread has written the queued blocks and has ended.
    fn stop_writer(&self) {
        self.shared.queue.close();
        if let Some(writer) = self.writer.lock().take()
            && writer.join().is_err()
        {
            tracing::error!("the thread that writes the state panicked");
        }
    }
}
