//! Key-value databases (fjall): opening them, and keeping their memory and files within bounds.
//!
//! fjall makes a new database in several steps, and one whose making was interrupted cannot be opened
//! again. Here a database is made beside its place and moved there when it is complete, so that it is
//! whole or not there at all, whenever the process dies.

mod replaced;
mod tuning;

use std::{
    fs::{self, File},
    hash::{BuildHasher as _, RandomState},
    io,
    ops::Range,
    panic,
    path::{Path, PathBuf},
    sync::{Arc, LazyLock},
    thread,
    time::Duration,
};

use ande_cores::Priority;
use fjall::{AbstractTree as _, Database, Keyspace, PersistMode};
use replaced::DropReplaced;
pub use tuning::Reads;

/// Appended to the name of the directory in which a database is made.
const UNFINISHED: &str = "unfinished";

/// With one more the library would wait inside a batch, also for a worker that has failed.
const MAX_SEALED: usize = 3;
const LOOK: Duration = Duration::from_millis(10);
/// The library's name for the thread that sorts and merges.
const WORKER: &str = "fjall:worker";

/// Memory and disk that a database may use, in bytes.
#[derive(Clone, Copy, Debug)]
pub struct Sizes {
    /// Memory for blocks of the tables that were read lately.
    pub cache: u64,
    /// Most entries held in memory per table before they are sorted to disk; read again at the start.
    pub memtable: u64,
    /// What is replayed at most at the start.
    pub journal: u64,
}

/// Why a database was not opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// Another process has it open.
    #[error("{0} is in use by another process")]
    InUse(PathBuf),
    /// The directory holds something else.
    #[error("{0} holds files that are no database: use another directory, or an empty one")]
    Occupied(PathBuf),
    /// The library gave up on a journal that it cannot have written.
    #[error("the journal has impossible contents")]
    Journal,
    /// A table that the database was made with is gone.
    #[error("the files of table {0} are missing")]
    Lost(String),
    /// The files cannot be read or written, or are damaged.
    #[error(transparent)]
    Database(#[from] fjall::Error),
}

impl From<io::Error> for OpenError {
    fn from(error: io::Error) -> Self {
        Self::Database(error.into())
    }
}

/// Opens the database in `dir` with its tables in the order of `tables`, and makes it when the
/// directory does not exist or is empty. Blocks while another process makes one beside it. Of the tables only `added` may
/// be missing in a database that exists: earlier releases made it without them.
///
/// # Errors
/// See [`OpenError`].
pub fn open(
    dir: &Path,
    sizes: Sizes,
    tables: &[(&str, Reads)],
    added: &[&str],
) -> Result<(Database, Vec<Keyspace>), OpenError> {
    if is_absent(dir)? {
        make(dir, sizes, tables)?;
    }
    open_in_place(dir, sizes, tables, added)
}

fn make(dir: &Path, sizes: Sizes, tables: &[(&str, Reads)]) -> Result<(), OpenError> {
    let parent = match dir.parent() {
        Some(parent) if parent != Path::new("") => parent,
        _ => Path::new("."),
    };
    fs::create_dir_all(parent)?;
    // One maker at a time; the lock ends with the process.
    let parent = File::open(parent)?;
    parent.lock()?;
    if !is_absent(dir)? {
        return Ok(());
    }
    let unfinished = dir.with_added_extension(UNFINISHED);
    match fs::remove_dir_all(&unfinished) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error.into()),
        _ => {}
    }
    let all: Vec<_> = tables.iter().map(|(name, _)| *name).collect();
    let (database, tables) = open_in_place(&unfinished, sizes, tables, &all)?;
    database.persist(PersistMode::SyncAll)?;
    drop(tables);
    drop(database);
    fs::rename(&unfinished, dir)?;
    parent.sync_all()?;
    Ok(())
}

fn open_in_place(
    dir: &Path,
    sizes: Sizes,
    tables: &[(&str, Reads)],
    may_lack: &[&str],
) -> Result<(Database, Vec<Keyspace>), OpenError> {
    let open = || {
        Database::builder(dir)
            .cache_size(sizes.cache)
            .max_journaling_size(sizes.journal)
            .worker_threads(1)
            .with_compaction_filter_factories(Arc::new(|_| Some(Arc::new(DropReplaced))))
            .open()
    };
    // The library asserts some lengths that it reads from damaged journals.
    let database = match panic::catch_unwind(open) {
        Ok(Err(fjall::Error::Locked)) => return Err(OpenError::InUse(dir.to_owned())),
        Ok(opened) => opened?,
        Err(_) => return Err(OpenError::Journal),
    };
    // The library would make it again, empty.
    let found = database.list_keyspace_names();
    let is_lost = |name: &str| !may_lack.contains(&name) && !found.iter().any(|it| **it == *name);
    if let Some((name, _)) = tables.iter().find(|(name, _)| is_lost(name)) {
        return Err(OpenError::Lost((*name).to_owned()));
    }
    let tables = tables
        .iter()
        .map(|(name, reads)| database.keyspace(name, || tuning::options(*reads, sizes.memtable)));
    let tables = tables.collect::<Result<_, _>>()?;
    Ok((database, tables))
}

/// Hands the memory of full tables over to be sorted to disk, and waits while too much of it is not. To be called after each
/// batch.
///
/// The library leaves that to its worker, and asks again with every batch. While the worker merges files, the requests can
/// fill its queue, into which it then writes itself and waits for ever.
///
/// # Errors
/// The files cannot be written.
pub fn rotate_full(database: &Database, tables: &[Keyspace], sizes: Sizes) -> fjall::Result<()> {
    let is_full = |table: &&Keyspace| {
        table.tree.active_memtable().size() > full_size(table.path(), sizes.memtable)
    };
    for table in tables.iter().filter(is_full) {
        // Not at the start, when the thread may still lack its name.
        Priority::Background.give_to(WORKER);
        // No table may get ahead of the journal, and the worker may have made its own sync just before.
        database.persist(PersistMode::SyncData)?;
        while table.tree.sealed_memtable_count() >= MAX_SEALED {
            thread::sleep(LOOK);
            // Fails when the worker has.
            database.persist(PersistMode::Buffer)?;
        }
        table.rotate_memtable()?;
    }
    Ok(())
}

/// Up to a quarter less than `most`, by chance for each process and table. Validators write the same entries: with one size
/// all would merge their files after the same block, and no quorum would be quick meanwhile.
fn full_size(table: &Path, most: u64) -> u64 {
    static CHANCE: LazyLock<RandomState> = LazyLock::new(RandomState::new);
    most - CHANCE.hash_one(table) % (most / 4 + 1)
}

/// Deletes the files of a table that hold nothing but these numbers as keys, whose removal must be durable. Some of them may
/// be there again afterwards.
///
/// Where keys only rise and the lowest are removed, the library's merges never get to the old files.
///
/// # Errors
/// The files cannot be written.
pub fn free(table: &Keyspace, numbers: Range<u64>) -> fjall::Result<()> {
    Ok(table.tree.drop_range(numbers.start.to_be_bytes()..numbers.end.to_be_bytes())?)
}

/// Whether there is no database yet.
fn is_absent(dir: &Path) -> Result<bool, OpenError> {
    let mut files = match fs::read_dir(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(true),
        files => files?,
    };
    if dir.join("version").try_exists()? {
        return Ok(false);
    }
    match files.next() {
        None => Ok(true),
        Some(_) => Err(OpenError::Occupied(dir.to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TABLES: [(&str, Reads); 2] = [("a", Reads::Many), ("b", Reads::Many)];
    pub(crate) const SIZES: Sizes = Sizes { cache: 1 << 20, memtable: 1 << 20, journal: 64 << 20 };

    fn write(dir: &Path) {
        let (database, tables) = open(dir, SIZES, &TABLES, &[]).unwrap();
        tables[1].insert("key", "value").unwrap();
        database.persist(PersistMode::SyncAll).unwrap();
    }

    fn check(dir: &Path) {
        let (_database, tables) = open(dir, SIZES, &TABLES, &[]).unwrap();
        assert_eq!(tables[0].get("key").unwrap(), None);
        assert_eq!(tables[1].get("key").unwrap().unwrap(), b"value");
    }

    #[test]
    fn what_was_made_opens_again() {
        let parent = tempfile::tempdir().unwrap();
        let dir = parent.path().join("some/where.1/db");
        write(&dir);
        check(&dir);
        assert_eq!(fs::read_dir(dir.parent().unwrap()).unwrap().count(), 1, "nothing is left over");
        // An empty directory is no database yet.
        let empty = tempfile::tempdir().unwrap();
        write(empty.path());
        check(empty.path());
    }

    #[test]
    fn a_full_table_does_not_wait_for_the_worker() {
        let dir = tempfile::tempdir().unwrap();
        let (database, tables) = open(dir.path(), SIZES, &TABLES, &[]).unwrap();
        tables[0].insert("key", "value").unwrap();
        rotate_full(&database, &tables, SIZES).unwrap();
        assert!(tables[0].tree.active_memtable().size() > 0);
        rotate_full(&database, &tables, Sizes { memtable: 1, ..SIZES }).unwrap();
        assert_eq!(tables[0].tree.active_memtable().size(), 0);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn the_worker_gives_way() {
        use rustix::process::{Pid, getpriority_process, nice};

        let dir = tempfile::tempdir().unwrap();
        let (database, tables) = open(dir.path(), SIZES, &TABLES, &[]).unwrap();
        tables[0].insert("key", "value").unwrap();
        // Now it runs.
        tables[0].rotate_memtable_and_wait().unwrap();
        tables[0].insert("key", "value").unwrap();
        rotate_full(&database, &tables, Sizes { memtable: 1, ..SIZES }).unwrap();
        let expected = (nice(0).unwrap() + Priority::Background as i32).min(19);
        let mut threads = fs::read_dir("/proc/self/task").unwrap().flatten();
        assert!(threads.any(|thread| {
            let id = Pid::from_raw(thread.file_name().to_str().unwrap().parse().unwrap());
            getpriority_process(id) == Ok(expected)
        }));
    }

    #[test]
    fn tables_with_the_same_entries_are_not_full_at_the_same_time() {
        let sizes = Sizes { memtable: 100_000, ..SIZES };
        let held = |_| {
            let dir = tempfile::tempdir().unwrap();
            let (database, tables) = open(dir.path(), SIZES, &[("a", Reads::Many)], &[]).unwrap();
            let size = || tables[0].tree.active_memtable().size();
            (0..u16::MAX).find_map(|key| {
                let before = size();
                tables[0].insert(key.to_be_bytes(), "").unwrap();
                rotate_full(&database, &tables, sizes).unwrap();
                (size() == 0).then_some(before)
            })
        };
        let held: [_; 6] = std::array::from_fn(held).map(Option::unwrap);
        assert!(held.iter().all(|bytes| (74_000..=100_000).contains(bytes)), "{held:?}");
        assert_ne!(held, [held[0]; 6]);
    }

    #[test]
    fn an_interrupted_making_starts_again() {
        let whole = tempfile::tempdir().unwrap();
        write(whole.path());
        let files = ["0.jnl", "lock", "version", "keyspaces"];
        for left in 0..=files.len() {
            let parent = tempfile::tempdir().unwrap();
            let dir = parent.path().join("db");
            let unfinished = parent.path().join("db.unfinished");
            fs::create_dir(&unfinished).unwrap();
            for name in &files[..left] {
                let (from, to) = (whole.path().join(name), unfinished.join(name));
                if from.is_dir() { fs::create_dir(to) } else { fs::copy(from, to).map(|_| ()) }
                    .unwrap();
            }
            write(&dir);
            check(&dir);
            assert!(!unfinished.exists());
        }
    }

    #[test]
    fn makers_at_the_same_time_make_one() {
        let parent = tempfile::tempdir().unwrap();
        let dir = parent.path().join("db");
        let opened: Vec<_> = std::thread::scope(|scope| {
            let makers: Vec<_> =
                (0..4).map(|_| scope.spawn(|| open(&dir, SIZES, &TABLES, &[]))).collect();
            makers.into_iter().map(|maker| maker.join().unwrap()).collect()
        });
        assert_eq!(opened.iter().filter(|opened| opened.is_ok()).count(), 1);
        let refused = opened.iter().filter(|opened| matches!(opened, Err(OpenError::InUse(_))));
        assert_eq!(refused.count(), 3);
    }

    #[test]
    fn other_files_are_left_alone() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("photo.jpg"), "precious").unwrap();
        let refusal = open(dir.path(), SIZES, &TABLES, &[]).err().unwrap();
        assert!(matches!(refusal, OpenError::Occupied(_)), "{refusal}");
        assert_eq!(fs::read(dir.path().join("photo.jpg")).unwrap(), b"precious");
    }
}
