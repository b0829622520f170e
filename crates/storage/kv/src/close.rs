//! Empties the journal at an orderly shutdown. fjall would otherwise read up to 64 MB of it at the
//! next start, even if all entries have been flushed.

use std::{
    fs::{self, File},
    io,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

use fjall::{AbstractTree as _, Database, Keyspace, KeyspaceCreateOptions, PersistMode};

use crate::flusher::{FLUSH_POLL_INTERVAL, can_seal};

/// Reading a journal up to this size takes less time than flushing every keyspace.
const SMALL_JOURNAL_BYTES: u64 = 1 << 20;
/// Maximum wait for the flushes, which queue behind a running compaction.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(5);

/// Flushes all memtables of the database in `dir`, and then empties its journals. The journals stay
/// if they are small, or if flushing takes too long.
///
/// The caller must not write to the database again until it has reopened it: such a write would be
/// lost. Reading is allowed.
///
/// # Errors
/// The files cannot be written. No data is lost then.
pub fn close(dir: &Path, database: &Database) -> fjall::Result<()> {
    database.persist(PersistMode::SyncAll)?;
    // fjall allocates a new journal as a sparse file, so its length says nothing.
    let used = |path: &PathBuf| fs::metadata(path).map_or(0, |file| file.blocks() * 512);
    if journals(dir)?.iter().map(used).sum::<u64>() <= SMALL_JOURNAL_BYTES || !flush_all(database)?
    {
        return Ok(());
    }
    // The oldest goes first. Replaying an old journal without the newer ones could undo a removal.
    for path in journals(dir)? {
        match File::options().write(true).truncate(true).open(path) {
            // fjall's worker has just deleted it.
            Err(error) if error.kind() == io::ErrorKind::NotFound => File::open(dir)?.sync_all()?,
            file => file?.sync_all()?,
        }
    }
    Ok(())
}

/// Returns whether all memtables were flushed in time.
fn flush_all(database: &Database) -> fjall::Result<bool> {
    let names = database.list_keyspace_names();
    let tables = names.iter().map(|name| database.keyspace(name, KeyspaceCreateOptions::default));
    let tables: Vec<Keyspace> = tables.collect::<Result<_, _>>()?;
    let is_flushed = |table: &Keyspace| {
        table.tree.active_memtable().is_empty() && table.tree.sealed_memtable_count() == 0
    };
    let deadline = Instant::now() + FLUSH_TIMEOUT;
    while !tables.iter().all(is_flushed) {
        if Instant::now() >= deadline {
            return Ok(false);
        }
        for table in tables.iter().filter(|table| can_seal(table)) {
            table.rotate_memtable()?;
        }
        thread::sleep(FLUSH_POLL_INTERVAL);
    }
    Ok(true)
}

/// Returns the journal files, oldest first.
fn journals(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut journals = Vec::new();
    for file in fs::read_dir(dir)? {
        let file = file?;
        let name = file.file_name();
        let number = name.to_str().and_then(|name| name.strip_suffix(".jnl")?.parse::<u64>().ok());
        journals.extend(number.map(|number| (number, file.path())));
    }
    journals.sort_unstable();
    Ok(journals.into_iter().map(|(_, path)| path).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        open,
        tests::{SIZES, TABLES},
    };

    fn journal_bytes(dir: &Path) -> u64 {
        journals(dir).unwrap().iter().map(|path| fs::metadata(path).unwrap().len()).sum()
    }

    #[test]
    fn a_closed_database_has_an_empty_journal_and_all_its_data() {
        let dir = tempfile::tempdir().unwrap();
        let value = |round: u8| vec![round; 2 << 20];
        for round in 0..4_u8 {
            let (database, tables) = open(dir.path(), SIZES, &TABLES).unwrap();
            if let Some(before) = round.checked_sub(1) {
                assert_eq!(tables[0].get("replaced").unwrap().unwrap(), value(before));
                let keys: Vec<_> = tables[1].iter().map(|it| it.key().unwrap().to_vec()).collect();
                assert_eq!(keys, [[before]]);
                tables[1].remove([before]).unwrap();
            }
            tables[0].insert("replaced", value(round)).unwrap();
            tables[1].insert([round], "").unwrap();
            // The writes of round 1 go to an emptied journal, and are replayed from it.
            if round != 1 {
                close(dir.path(), &database).unwrap();
                assert_eq!(tables[0].get("replaced").unwrap().unwrap(), value(round));
            }
            drop((database, tables));
            assert_eq!(journal_bytes(dir.path()) == 0, round != 1);
        }
    }

    #[test]
    fn a_keyspace_that_the_caller_does_not_know_is_flushed_too() {
        let dir = tempfile::tempdir().unwrap();
        let (database, tables) = open(dir.path(), SIZES, &TABLES).unwrap();
        tables[1].insert("key", "value").unwrap();
        drop((database, tables));
        let (database, tables) = open(dir.path(), SIZES, &TABLES[..1]).unwrap();
        tables[0].insert("large", vec![1; 2 << 20]).unwrap();
        close(dir.path(), &database).unwrap();
        drop((database, tables));
        assert_eq!(journal_bytes(dir.path()), 0);
        let (_database, tables) = open(dir.path(), SIZES, &TABLES).unwrap();
        assert_eq!(tables[1].get("key").unwrap().unwrap(), b"value");
    }
}
