//! The fjall database of the state: opening it, atomic write batches and snapshots.

use std::{
    fmt,
    ops::RangeInclusive,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use ande_kv::{Flusher, OpenError, Sizes};
use fjall::{Database, Guard, Keyspace, OwnedWriteBatch, PersistMode, Readable as _, Snapshot};
use parking_lot::{Mutex, RwLock};

use super::{
    BlockMeta, Damage, StateError,
    codec::{Table, get_block, get_subtrie, get_u64, history_key, subtrie_key},
    format::{FORMAT, FORMAT_KEY, UNFINISHED, get_format, keyspace_config},
    migrate::migrate,
    node::Subtrie,
    subtries::Prefix,
};

/// Memtable size of each keyspace. Unflushed entries are replayed at startup.
const MEMTABLE_BYTES: u64 = 8 << 20;
/// Approximate memory overhead of an entry, beyond its key and value.
const ENTRY_BYTES: usize = 128;

/// Keys of [`Table::Meta`].
pub(super) const HEAD: &[u8] = b"head";
pub(super) const GENESIS: &[u8] = b"genesis";
pub(super) const OLDEST: &[u8] = b"oldest";
pub(super) const OLDEST_RECEIPTS: &[u8] = b"oldest receipts";
/// The size of the stored receipts. Only a store that limits that size has this key.
pub(super) const RECEIPT_BYTES: &[u8] = b"receipt bytes";

pub(super) struct Disk {
    dir: PathBuf,
    database: Database,
    /// In the order of [`Table::ALL`].
    tables: Vec<Keyspace>,
    flusher: Flusher,
    /// Held while a batch is written.
    writing: Mutex<()>,
    /// The snapshot that readers get while a batch is written. A fresh snapshot could show half of
    /// the batch, and waiting for the writer could take long.
    before_batch: RwLock<Option<Snapshot>>,
    /// Bytes of all batches since the start.
    written: AtomicU64,
}

impl std::fmt::Debug for Disk {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Disk").finish_non_exhaustive()
    }
}

/// Whether the error means corrupt files, rather than an I/O failure or a lock conflict.
const fn is_damage(error: &fjall::Error) -> bool {
    use fjall::{Error, LsmError};
    !matches!(
        error,
        Error::Io(_)
            | Error::Storage(LsmError::Io(_))
            | Error::Poisoned
            | Error::KeyspaceDeleted
            | Error::Locked
    )
}

fn failed(doing: &'static str) -> impl Fn(fjall::Error) -> StateError {
    move |source| match is_damage(&source) {
        true => Damage::Files { doing, reason: source.to_string() }.into(),
        false => StateError::Disk { doing, cause: Arc::new(source) },
    }
}

fn unreadable(table: Table, key: &[u8]) -> impl Fn(fjall::Error) -> StateError {
    move |source| match is_damage(&source) {
        true => table.damage(key, "the file that would hold it is damaged").into(),
        false => failed("read a key")(source),
    }
}

const fn sizes(cache_bytes: u64) -> Sizes {
    Sizes { cache: cache_bytes, memtable: MEMTABLE_BYTES }
}

impl Disk {
    /// Returns the maximum memory of the block cache and the memtables.
    pub(super) const fn memory(cache_bytes: u64) -> usize {
        sizes(cache_bytes).memory(Table::ALL.len())
    }

    /// Opens or creates the database, after migrating it if it has an older format.
    pub(super) fn open(dir: &Path, cache_bytes: u64) -> Result<Arc<Self>, StateError> {
        let sizes = sizes(cache_bytes);
        // Only an open database reveals its format. Try the current format first, so that a normal
        // start replays the journal once.
        match Self::open_current(dir, sizes) {
            Err(StateError::Format { .. } | StateError::Damaged(_))
                if migrate(dir, sizes).map_err(failed("migrate it"))? =>
            {
                Self::open_current(dir, sizes)
            }
            opened => opened,
        }
    }

    fn open_current(dir: &Path, sizes: Sizes) -> Result<Arc<Self>, StateError> {
        let opened = ande_kv::open(dir, sizes, &Table::ALL.map(keyspace_config));
        let (database, tables) = opened.map_err(|error| match error {
            OpenError::InUse(path) => StateError::InUse { path },
            OpenError::Occupied(path) => StateError::Occupied { path },
            OpenError::Journal | OpenError::Lost(_) => {
                Damage::Files { doing: "open it", reason: error.to_string() }.into()
            }
            OpenError::Database(source) => failed("open it")(source),
        })?;
        let disk = Arc::new(Self {
            dir: dir.to_owned(),
            database,
            tables,
            flusher: Flusher::new(sizes),
            writing: Mutex::default(),
            before_batch: RwLock::default(),
            written: AtomicU64::new(0),
        });
        let view = disk.view();
        match view.read(Table::Meta, FORMAT_KEY, get_format)? {
            Some(FORMAT) => Ok(disk),
            Some(found) => Err(StateError::Format { found, known: FORMAT }),
            None if view.genesis()?.is_some() => {
                Err(Table::Meta.damage(FORMAT_KEY, "it is missing").into())
            }
            None => Ok(disk),
        }
    }

    fn keyspace(&self, table: Table) -> &Keyspace {
        &self.tables[table as usize]
    }

    /// Returns a snapshot, which later writes do not affect.
    pub(super) fn view(self: &Arc<Self>) -> DiskView {
        let before_batch = self.before_batch.read();
        let snapshot = before_batch.clone().unwrap_or_else(|| self.database.snapshot());
        let written = self.written.load(Ordering::Relaxed);
        DiskView { disk: Arc::clone(self), snapshot, written }
    }

    /// Runs a write of `bytes` bytes. Views show none of the write until it is complete.
    fn write(&self, bytes: usize, write: impl FnOnce() -> fjall::Result<()>) -> fjall::Result<()> {
        let _writing = self.writing.lock();
        *self.before_batch.write() = Some(self.database.snapshot());
        write()?;
        self.written.fetch_add(bytes as u64, Ordering::Relaxed);
        *self.before_batch.write() = None;
        Ok(())
    }

    /// Starts an atomic write batch.
    pub(super) fn batch(&self) -> Batch<'_> {
        self.batch_for(0)
    }

    /// Starts an atomic write batch with capacity for `entries` entries.
    pub(super) fn batch_for(&self, entries: usize) -> Batch<'_> {
        let batch = OwnedWriteBatch::with_capacity(self.database.clone(), entries);
        let batch = batch.durability(Some(PersistMode::Buffer));
        Batch { disk: self, batch, bytes: 0, scratch: Vec::new() }
    }

    /// Deletes the SST files that hold only pruned blocks. All batches must be durable.
    pub(super) fn free_pruned(self: &Arc<Self>) -> Result<(), StateError> {
        // Deleting files would block on the running compaction, so leave it to the next call.
        if self.database.active_compactions() > 0 {
            return Ok(());
        }
        let view = self.view();
        // The genesis keeps its receipts.
        for (table, end) in
            [(Table::Changes, view.oldest()?), (Table::Receipts, view.oldest_receipts()?)]
        {
            if end > 1 {
                ande_kv::free(self.keyspace(table), 1..end)
                    .map_err(failed("delete pruned files"))?;
            }
        }
        Ok(())
    }

    /// Waits until all batches survive a power failure.
    pub(super) fn sync(&self) -> Result<(), StateError> {
        self.database.persist(PersistMode::SyncData).map_err(failed("sync"))
    }

    /// See [`ande_kv::close`]. No batch may be written afterwards.
    pub(super) fn close(&self) -> Result<(), StateError> {
        ande_kv::close(&self.dir, &self.database).map_err(failed("close it"))
    }
}

pub(super) struct Batch<'a> {
    disk: &'a Disk,
    batch: OwnedWriteBatch,
    bytes: usize,
    scratch: Vec<u8>,
}

impl Batch<'_> {
    pub(super) fn put(&mut self, table: Table, key: &[u8], content: impl AsRef<[u8]>) {
        self.bytes += ENTRY_BYTES + key.len() + content.as_ref().len();
        let value = table.seal(key, content.as_ref(), &mut self.scratch);
        self.batch.insert(self.disk.keyspace(table), key, value);
    }

    pub(super) fn remove(&mut self, table: Table, key: &[u8]) {
        self.bytes += ENTRY_BYTES + key.len();
        self.batch.remove(self.disk.keyspace(table), key);
    }

    pub(super) fn put_format(&mut self) {
        self.put(Table::Meta, FORMAT_KEY, FORMAT.to_be_bytes());
    }

    /// Records whether subtrie hashes are still missing after this batch.
    pub(super) fn put_unfinished(&mut self, unfinished: bool) {
        if unfinished {
            self.put(Table::Meta, UNFINISHED, []);
        } else {
            self.remove(Table::Meta, UNFINISHED);
        }
    }

    pub(super) fn len(&self) -> usize {
        self.batch.len()
    }

    /// Returns the approximate memory of the batch.
    pub(super) const fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn commit(self) -> Result<(), StateError> {
        self.disk.write(self.bytes, || self.batch.commit()).map_err(failed("write a block"))?;
        let Disk { flusher, database, tables, .. } = self.disk;
        flusher.after_batch(database, tables).map_err(failed("write a block"))
    }
}

/// A consistent snapshot of all keyspaces.
pub(super) struct DiskView {
    disk: Arc<Disk>,
    snapshot: Snapshot,
    /// [`Disk::written`] at that moment.
    written: u64,
}

impl fmt::Debug for DiskView {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DiskView").finish_non_exhaustive()
    }
}

type Entry = (Vec<u8>, Vec<u8>);

impl DiskView {
    /// Returns the bytes written since the snapshot was taken. fjall keeps them in memory until the
    /// view is dropped.
    pub(super) fn held_bytes(&self) -> u64 {
        self.disk.written.load(Ordering::Relaxed).saturating_sub(self.written)
    }

    /// Reads and decodes a value.
    pub(super) fn read<T>(
        &self,
        table: Table,
        key: &[u8],
        decode: impl FnOnce(&[u8]) -> Option<T>,
    ) -> Result<Option<T>, StateError> {
        let value = self.snapshot.get(self.disk.keyspace(table), key);
        let Some(value) = value.map_err(unreadable(table, key))? else { return Ok(None) };
        Ok(Some(table.read(key, &value, decode)?))
    }

    pub(super) fn contains(&self, table: Table, key: &[u8]) -> Result<bool, StateError> {
        let found = self.snapshot.contains_key(self.disk.keyspace(table), key);
        found.map_err(unreadable(table, key))
    }

    /// The entries of a table in key order, the values with their checksums.
    pub(super) fn entries(
        &self,
        table: Table,
        range: RangeInclusive<Vec<u8>>,
    ) -> impl Iterator<Item = Result<Entry, StateError>> {
        let entries = self.snapshot.range(self.disk.keyspace(table), range);
        entries.map(move |guard| entry(guard, table))
    }

    /// The value of `key` before the first block after `number` that changed it, if one did.
    pub(super) fn replaced_after<T>(
        &self,
        history: Table,
        key: &[u8],
        number: u64,
        decode: impl FnOnce(&[u8]) -> Option<T>,
    ) -> Result<Option<T>, StateError> {
        let Some(next) = number.checked_add(1) else { return Ok(None) };
        let range = history_key(key, next)..=history_key(key, u64::MAX);
        let Some(first) = self.snapshot.range(self.disk.keyspace(history), range).next() else {
            return Ok(None);
        };
        let (key, value) = entry(first, history)?;
        Ok(Some(history.read(&key, &value, decode)?))
    }

    /// Whether the subtrie hashes still have to be computed.
    pub(super) fn lacks_subtrie_hashes(&self) -> Result<bool, StateError> {
        self.contains(Table::Meta, UNFINISHED)
    }

    /// Returns the root of the account trie, or `None` if the trie is empty.
    pub(super) fn root(&self) -> Result<Option<Subtrie>, StateError> {
        self.read(Table::AccountParts, &subtrie_key(&[], Prefix::ROOT), get_subtrie)
    }

    pub(super) fn head(&self) -> Result<Option<BlockMeta>, StateError> {
        self.read(Table::Meta, HEAD, get_block)
    }

    pub(super) fn genesis(&self) -> Result<Option<BlockMeta>, StateError> {
        self.read(Table::Meta, GENESIS, get_block)
    }

    /// The oldest block whose state can be read.
    pub(super) fn oldest(&self) -> Result<u64, StateError> {
        let oldest = self.read(Table::Meta, OLDEST, get_u64)?;
        oldest.ok_or_else(|| Table::Meta.damage(OLDEST, "it is missing").into())
    }

    /// The oldest block after the genesis whose receipts can be read.
    pub(super) fn oldest_receipts(&self) -> Result<u64, StateError> {
        // The key is absent until receipts are pruned for the first time.
        Ok(self.read(Table::Meta, OLDEST_RECEIPTS, get_u64)?.unwrap_or(1))
    }

    pub(super) fn block(&self, number: u64) -> Result<Option<BlockMeta>, StateError> {
        let key = number.to_be_bytes();
        let Some(meta) = self.read(Table::Blocks, &key, get_block)? else { return Ok(None) };
        if meta.number == number {
            Ok(Some(meta))
        } else {
            Err(Table::Blocks.damage(&key, "it holds another block").into())
        }
    }
}

fn entry(guard: Guard, table: Table) -> Result<Entry, StateError> {
    let (key, value) = guard.into_inner().map_err(failed(table.reading()))?;
    Ok((key.to_vec(), value.to_vec()))
}

/// A [`Damage`] of an entry that should be there.
pub(super) fn missing(table: Table, key: &[u8]) -> Damage {
    table.damage(key, "it is missing")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_view_does_not_wait_for_a_batch_and_shows_no_part_of_it() {
        let dir = tempfile::tempdir().unwrap();
        let disk = Disk::open(dir.path(), 1 << 20).unwrap();
        let (table, mut meanwhile) = (disk.keyspace(Table::Code), None);
        table.insert("a", "").unwrap();
        let in_two_steps = || {
            table.insert("b", "")?;
            meanwhile = Some(disk.view());
            table.insert("c", "")
        };
        disk.write(7, in_two_steps).unwrap();
        let shown = |view: DiskView| {
            (
                [b"a", b"b", b"c"].map(|key| view.contains(Table::Code, key).unwrap()),
                view.held_bytes(),
            )
        };
        assert_eq!(shown(meanwhile.unwrap()), ([true, false, false], 7));
        assert_eq!(shown(disk.view()), ([true; 3], 0));
    }

    #[test]
    fn only_files_of_pruned_blocks_are_deleted() {
        let dir = tempfile::tempdir().unwrap();
        let disk = Disk::open(dir.path(), 1 << 20).unwrap();
        for (table, mark) in [(Table::Changes, OLDEST), (Table::Receipts, OLDEST_RECEIPTS)] {
            for number in 0_u64..3 {
                let mut batch = disk.batch();
                batch.put(table, &number.to_be_bytes(), [7]);
                batch.put(Table::Meta, mark, 2_u64.to_be_bytes());
                batch.commit().unwrap();
                disk.keyspace(table).rotate_memtable_and_wait().unwrap();
            }
        }
        // fjall's worker checks for a compaction after each flush, and may still be busy.
        let is_freed = |table| !disk.view().contains(table, &1_u64.to_be_bytes()).unwrap();
        let deadline = std::time::Instant::now() + std::time::Duration::from_secs(30);
        while !(is_freed(Table::Changes) && is_freed(Table::Receipts)) {
            assert!(std::time::Instant::now() < deadline, "nothing is freed");
            disk.free_pruned().unwrap();
        }
        for table in [Table::Changes, Table::Receipts] {
            let has = |number: u64| disk.view().contains(table, &number.to_be_bytes()).unwrap();
            assert_eq!([0, 1, 2].map(has), [true, false, true]);
        }
    }
}
