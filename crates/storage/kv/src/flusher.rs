//! Decides when memtables are sealed for flushing.
//!
//! fjall leaves rotation to its worker, and repeats the request with every batch. During a
//! compaction those requests can fill the worker's queue. The worker then writes to its own full
//! queue and deadlocks. The writing thread therefore rotates the memtables itself.
//!
//! fjall starts a new journal (its WAL) after 64 MB, and deletes an old one when every keyspace has
//! flushed the entries in it. Each start reads all journals, so a keyspace that is rarely written
//! must not hold them back. fjall's own size limit frees only one journal for each new one, which
//! lets their number grow.

use std::{
    hash::{BuildHasher as _, RandomState},
    path::Path,
    sync::LazyLock,
    thread,
    time::Duration,
};

use ande_util::parallel::Priority;
use fjall::{AbstractTree as _, Database, Keyspace, PersistMode};
use parking_lot::Mutex;

use crate::Sizes;

/// Maximum number of memtables that wait for a flush. With one more, fjall would block inside a
/// write batch, even if its worker has failed.
const MAX_SEALED_MEMTABLES: usize = 3;
pub(crate) const FLUSH_POLL_INTERVAL: Duration = Duration::from_millis(10);
/// fjall's name for the thread that flushes and compacts.
const WORKER_THREAD: &str = "fjall:worker";

/// Seals the memtables of one database.
#[derive(Debug)]
pub struct Flusher {
    sizes: Sizes,
    history: Mutex<History>,
}

#[derive(Debug)]
struct History {
    /// The number of journals after the previous batch.
    journals: usize,
    /// The positions of the keyspaces that have filled a memtable since the last new journal.
    busy: Vec<usize>,
}

impl Flusher {
    /// Creates the flusher of a database that was opened with these sizes.
    #[must_use]
    pub const fn new(sizes: Sizes) -> Self {
        let history = History { journals: 1, busy: Vec::new() };
        Self { sizes, history: Mutex::new(history) }
    }

    /// Seals full memtables, and blocks while too many memtables or too many bytes wait for a flush.
    /// Call it after each write batch.
    ///
    /// When fjall has started a new journal, this also seals the memtables of the keyspaces that
    /// filled none during the previous journal. The others are about to fill theirs, and additional
    /// small files would cost them more compactions.
    ///
    /// # Errors
    /// The files cannot be written.
    pub fn after_batch(&self, database: &Database, tables: &[Keyspace]) -> fjall::Result<()> {
        let mut history = self.history.lock();
        let journals = database.journal_count();
        let has_new_journal = journals > std::mem::replace(&mut history.journals, journals);
        let were_busy = has_new_journal.then(|| std::mem::take(&mut history.busy));
        for (position, table) in tables.iter().enumerate() {
            let size = table.tree.active_memtable().size();
            if size > full_size(table.path(), self.sizes.memtable) {
                if !history.busy.contains(&position) {
                    history.busy.push(position);
                }
                seal(database, table)?;
            } else if size > 0 && were_busy.as_ref().is_some_and(|busy| !busy.contains(&position)) {
                seal(database, table)?;
            }
        }
        wait_for_flushes(database, || {
            database.write_buffer_size() <= self.sizes.unflushed(tables.len())
                || tables.iter().all(|table| table.tree.sealed_memtable_count() == 0)
        })
    }
}

fn seal(database: &Database, table: &Keyspace) -> fjall::Result<()> {
    // Lower the priority here, because right after opening the thread may not have its name yet.
    Priority::Background.give_to(WORKER_THREAD);
    // Sync the journal first, so that no flushed file gets ahead of it. The worker's own sync may
    // have come too early.
    database.persist(PersistMode::SyncData)?;
    wait_for_flushes(database, || can_seal(table))?;
    table.rotate_memtable().map(drop)
}

fn wait_for_flushes(database: &Database, is_enough: impl Fn() -> bool) -> fjall::Result<()> {
    while !is_enough() {
        thread::sleep(FLUSH_POLL_INTERVAL);
        // A failed worker poisons the database, and `persist` then returns that error. Without this
        // call the loop would wait indefinitely for a flush that never comes.
        database.persist(PersistMode::Buffer)?;
    }
    Ok(())
}

pub(crate) fn can_seal(table: &Keyspace) -> bool {
    table.tree.sealed_memtable_count() < MAX_SEALED_MEMTABLES
}

/// Returns the size at which a memtable is rotated: up to a quarter below `most`, chosen at random
/// for each process and keyspace. All validators write the same entries. Without this jitter they
/// would all compact after the same block, and every quorum would be slow.
fn full_size(table: &Path, most: u64) -> u64 {
    static JITTER: LazyLock<RandomState> = LazyLock::new(RandomState::new);
    most - JITTER.hash_one(table) % (most / 4 + 1)
}

#[cfg(test)]
mod tests {
    use std::{fs, time::Instant};

    use super::*;
    use crate::{
        Reads, open,
        tests::{SIZES, TABLES},
    };

    #[test]
    fn a_full_memtable_is_rotated_without_the_worker() {
        let dir = tempfile::tempdir().unwrap();
        let (database, tables) = open(dir.path(), SIZES, &TABLES).unwrap();
        tables[0].insert("key", "value").unwrap();
        Flusher::new(SIZES).after_batch(&database, &tables).unwrap();
        assert!(tables[0].tree.active_memtable().size() > 0);
        Flusher::new(Sizes { memtable: 1, ..SIZES }).after_batch(&database, &tables).unwrap();
        assert_eq!(tables[0].tree.active_memtable().size(), 0);
    }

    #[test]
    fn unflushed_writes_are_limited_in_bytes() {
        let dir = tempfile::tempdir().unwrap();
        let (database, tables) = open(dir.path(), SIZES, &TABLES).unwrap();
        let sizes = Sizes { memtable: 10_000, ..SIZES };
        let flusher = Flusher::new(sizes);
        for key in 0..8_u8 {
            // One batch fills a memtable many times over.
            tables[usize::from(key % 2)].insert([key], vec![key; 100_000]).unwrap();
            flusher.after_batch(&database, &tables).unwrap();
            let is_flushed = tables.iter().all(|table| table.sealed_memtable_count() == 0);
            assert!(is_flushed, "{} bytes wait", database.write_buffer_size());
        }
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn the_compaction_worker_runs_at_background_priority() {
        use rustix::process::{Pid, getpriority_process, nice};

        let dir = tempfile::tempdir().unwrap();
        let (database, tables) = open(dir.path(), SIZES, &TABLES).unwrap();
        tables[0].insert("key", "value").unwrap();
        // After a flush the worker thread is certainly running.
        tables[0].rotate_memtable_and_wait().unwrap();
        tables[0].insert("key", "value").unwrap();
        Flusher::new(Sizes { memtable: 1, ..SIZES }).after_batch(&database, &tables).unwrap();
        let expected = (nice(0).unwrap() + Priority::Background as i32).min(19);
        let mut threads = fs::read_dir("/proc/self/task").unwrap().flatten();
        assert!(threads.any(|thread| {
            let id = Pid::from_raw(thread.file_name().to_str().unwrap().parse().unwrap());
            getpriority_process(id) == Ok(expected)
        }));
    }

    #[test]
    fn keyspaces_with_equal_entries_flush_at_different_sizes() {
        let sizes = Sizes { memtable: 100_000, ..SIZES };
        let held = |_| {
            let dir = tempfile::tempdir().unwrap();
            let (database, tables) = open(dir.path(), SIZES, &[("a", Reads::Many)]).unwrap();
            let size = || tables[0].tree.active_memtable().size();
            (0..u16::MAX).find_map(|key| {
                let before = size();
                tables[0].insert(key.to_be_bytes(), "").unwrap();
                Flusher::new(sizes).after_batch(&database, &tables).unwrap();
                (size() == 0).then_some(before)
            })
        };
        let held: [_; 6] = std::array::from_fn(held).map(Option::unwrap);
        assert!(held.iter().all(|bytes| (74_000..=100_000).contains(bytes)), "{held:?}");
        assert_ne!(held, [held[0]; 6]);
    }

    #[test]
    fn a_rarely_written_keyspace_does_not_keep_old_journals() {
        let dir = tempfile::tempdir().unwrap();
        let sizes = Sizes { memtable: 8 << 20, ..SIZES };
        let (database, tables) = open(dir.path(), sizes, &TABLES).unwrap();
        let flusher = Flusher::new(sizes);
        tables[0].insert("rare", "value").unwrap();
        let deadline = Instant::now() + Duration::from_secs(120);
        // The second journal ends after about 140 entries.
        for key in 0..120_u8 {
            tables[1].insert([key], vec![key; 1 << 20]).unwrap();
            flusher.after_batch(&database, &tables).unwrap();
            while tables.iter().any(|table| table.sealed_memtable_count() > 0) {
                assert!(Instant::now() < deadline, "the flush does not end");
                thread::sleep(FLUSH_POLL_INTERVAL);
            }
        }
        assert!(!dir.path().join("0.jnl").exists());
        assert_eq!(tables[0].get("rare").unwrap().unwrap(), b"value");
    }
}
