//! Opens and tunes the node's key-value databases: the state database and the transaction index.
//! Both use fjall, a log-structured merge (LSM) tree. The code calls a fjall keyspace a *table*.
//!
//! * [`open`] creates a database atomically. fjall creates one in several steps, and cannot open it
//!   after an interruption. This crate creates the database in a sibling directory and renames it
//!   when it is complete, so a crash leaves either a whole database or none.
//! * [`Sizes`] bounds the block cache and the memtables.
//! * [`Reads`] selects the leveled compaction settings and the Bloom filters of a keyspace by its
//!   read pattern. A compaction filter drops replaced values even while old snapshots are open.
//! * [`Flusher`] seals memtables so that memory and the journal stay small, and applies backpressure
//!   when flushing falls behind.
//! * [`close`] empties the journal, so that the next start has nothing to replay.
//! * [`free`] deletes the SST files of a pruned key range, which compaction would never reach.

mod close;
mod flusher;
mod replaced;
mod tuning;

use std::{
    fs::{self, File},
    io,
    ops::Range,
    panic,
    path::{Path, PathBuf},
    sync::Arc,
};

pub use close::close;
use fjall::{AbstractTree as _, Database, Keyspace, PersistMode};
pub use flusher::Flusher;
use replaced::DropReplaced;
pub use tuning::Reads;

/// The extension of the directory in which a database is being created.
const UNFINISHED: &str = "unfinished";

/// Memory that a database may use, in bytes.
#[derive(Clone, Copy, Debug)]
pub struct Sizes {
    /// The size of the block cache.
    pub cache: u64,
    /// Maximum memtable size of each keyspace. Unflushed entries are replayed at startup.
    pub memtable: u64,
}

impl Sizes {
    /// Returns the maximum memory of a database with this many keyspaces. An open snapshot holds
    /// all later writes in addition.
    #[must_use]
    pub const fn memory(self, tables: usize) -> usize {
        // fjall counts neither the allocator's rounding of a cached block, nor the skip list node
        // and the two allocations of a memtable entry.
        (self.cache * 5 / 4 + self.unflushed(tables) * 3 / 2) as usize
    }

    /// Returns the limit for the active and the sealed memtables of all keyspaces together.
    const fn unflushed(self, tables: usize) -> u64 {
        2 * tables as u64 * self.memtable
    }
}

/// Why a database was not opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// Another process has it open.
    #[error("{0} is in use by another process")]
    InUse(PathBuf),
    /// The directory holds something else.
    #[error("{0} holds files that are not a database: use another directory, or an empty one")]
    Occupied(PathBuf),
    /// fjall panicked while it replayed a corrupt journal.
    #[error("the database journal is corrupt")]
    Journal,
    /// A keyspace that the database was created with is missing.
    #[error("the files of keyspace {0} are missing")]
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

/// Opens the database in `dir` and returns its keyspaces in the order of `tables`. Creates the
/// database if the directory is absent or empty, and blocks while another process creates one in
/// the same parent directory. An existing database must have all of the keyspaces.
///
/// # Errors
/// See [`OpenError`].
pub fn open(
    dir: &Path,
    sizes: Sizes,
    tables: &[(&str, Reads)],
) -> Result<(Database, Vec<Keyspace>), OpenError> {
    if is_absent(dir)? {
        create(dir, sizes, tables)?;
    }
    let database = open_database(dir, sizes)?;
    // fjall would silently recreate a lost keyspace as an empty one.
    if let Some((name, _)) = tables.iter().find(|(name, _)| !database.keyspace_exists(name)) {
        return Err(OpenError::Lost((*name).to_owned()));
    }
    let tables = keyspaces(&database, sizes, tables)?;
    Ok((database, tables))
}

/// Returns the keyspaces of an open database in the order of `tables`, and creates those that do
/// not exist.
///
/// # Errors
/// The files cannot be written.
pub fn keyspaces(
    database: &Database,
    sizes: Sizes,
    tables: &[(&str, Reads)],
) -> fjall::Result<Vec<Keyspace>> {
    tables
        .iter()
        .map(|(name, reads)| database.keyspace(name, || tuning::options(*reads, sizes.memtable)))
        .collect()
}

fn create(dir: &Path, sizes: Sizes, tables: &[(&str, Reads)]) -> Result<(), OpenError> {
    let parent = match dir.parent() {
        Some(parent) if parent != Path::new("") => parent,
        _ => Path::new("."),
    };
    fs::create_dir_all(parent)?;
    // Only one process creates a database at a time. The lock ends with the process.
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
    let database = open_database(&unfinished, sizes)?;
    let tables = keyspaces(&database, sizes, tables)?;
    database.persist(PersistMode::SyncAll)?;
    drop(tables);
    drop(database);
    fs::rename(&unfinished, dir)?;
    parent.sync_all()?;
    Ok(())
}

fn open_database(dir: &Path, sizes: Sizes) -> Result<Database, OpenError> {
    let open = || {
        Database::builder(dir)
            .cache_size(sizes.cache)
            .worker_threads(1)
            .with_compaction_filter_factories(Arc::new(|_| Some(Arc::new(DropReplaced))))
            .open()
    };
    // fjall panics on some lengths that it reads from a corrupt journal.
    match panic::catch_unwind(open) {
        Ok(Err(fjall::Error::Locked)) => Err(OpenError::InUse(dir.to_owned())),
        Ok(opened) => Ok(opened?),
        Err(_) => Err(OpenError::Journal),
    }
}

/// Deletes the SST files whose keys all lie in `numbers`, encoded big-endian. The removal of these
/// keys must already be durable. Some of the keys may reappear, because their tombstones can be
/// deleted too.
///
/// When keys only increase and the lowest are removed, fjall's compaction never reaches the old
/// files.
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

    pub(crate) const TABLES: [(&str, Reads); 2] = [("a", Reads::Many), ("b", Reads::Many)];
    pub(crate) const SIZES: Sizes = Sizes { cache: 1 << 20, memtable: 1 << 20 };

    fn write(dir: &Path) {
        let (database, tables) = open(dir, SIZES, &TABLES).unwrap();
        tables[1].insert("key", "value").unwrap();
        database.persist(PersistMode::SyncAll).unwrap();
    }

    fn check(dir: &Path) {
        let (_database, tables) = open(dir, SIZES, &TABLES).unwrap();
        assert_eq!(tables[0].get("key").unwrap(), None);
        assert_eq!(tables[1].get("key").unwrap().unwrap(), b"value");
    }

    #[test]
    fn a_created_database_reopens() {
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
    fn an_interrupted_creation_starts_again() {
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
    fn concurrent_opens_create_one_database() {
        let parent = tempfile::tempdir().unwrap();
        let dir = parent.path().join("db");
        let opened: Vec<_> = std::thread::scope(|scope| {
            let makers: Vec<_> =
                (0..4).map(|_| scope.spawn(|| open(&dir, SIZES, &TABLES))).collect();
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
        let refusal = open(dir.path(), SIZES, &TABLES).err().unwrap();
        assert!(matches!(refusal, OpenError::Occupied(_)), "{refusal}");
        assert_eq!(fs::read(dir.path().join("photo.jpg")).unwrap(), b"precious");
    }
}
