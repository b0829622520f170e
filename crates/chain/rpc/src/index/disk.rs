//! The fjall database of the index.
//!
//! | Keyspace | Key | Value |
//! |---|---|---|
//! | postings | [`GROUP`], group | the group's first block, and the hash of its last block |
//! | postings | [`TERMS`], group | the group's terms, by which its postings are deleted |
//! | postings | [`POSTINGS`], term, group | the [encoded](postings::encode) positions |
//! | summaries | block | the [`BlockSummary`] of a block with transactions |
//!
//! A group is named by the number of its last block, and all numbers are big-endian. A group's
//! record shares a keyspace with its postings, so that a lost journal cannot separate them.

use std::{
    fs, io,
    ops::Range,
    os::unix::fs::MetadataExt as _,
    path::Path,
    sync::{Arc, atomic::AtomicBool},
};

use alloy_primitives::B256;
use ande_kv::{Flusher, Reads, Sizes};
use fjall::{Database, Keyspace, OwnedWriteBatch, PersistMode, Readable as _, Slice, Snapshot};

use crate::index::{
    block::{BlockSummary, IndexedBlock},
    error::IndexError,
    postings,
    query::{Order, Term},
};

const SIZES: Sizes = Sizes { cache: 16 << 20, memtable: 8 << 20 };
/// The names end with the version of the format. An index of another format lacks these keyspaces,
/// and is rebuilt.
const TABLES: [(&str, Reads); 2] = [("postings1", Reads::FewRanges), ("summaries1", Reads::Keys)];
/// Maximum memory of the database.
pub(crate) const MEMORY: usize = SIZES.memory(TABLES.len());
/// The extension of a directory that is being deleted.
const REMOVED: &str = "removed";

const GROUP: &[u8] = b"g";
const TERMS: &[u8] = b"t";
const POSTINGS: u8 = b'p';

/// Consecutive blocks that were written together.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Group {
    pub(crate) first: u64,
    pub(crate) last: u64,
    /// The consensus hash of the last block.
    pub(crate) hash: B256,
}

pub(crate) struct Disk {
    database: Database,
    /// In the order of [`TABLES`].
    tables: Vec<Keyspace>,
    flusher: Flusher,
    /// Set by a search that finds damage, and read by the writer.
    pub(crate) is_damaged: AtomicBool,
}

impl Disk {
    pub(crate) fn open(dir: &Path) -> Result<Arc<Self>, IndexError> {
        finish_deletion(dir).map_err(IndexError::Remove)?;
        let (database, tables) = ande_kv::open(dir, SIZES, &TABLES)?;
        Ok(Arc::new(Self {
            database,
            tables,
            flusher: Flusher::new(SIZES),
            is_damaged: AtomicBool::new(false),
        }))
    }

    fn postings(&self) -> &Keyspace {
        &self.tables[0]
    }

    fn summaries(&self) -> &Keyspace {
        &self.tables[1]
    }

    /// Takes a snapshot. Only the writer may call this, because a snapshot that is taken during a
    /// write could show half of the batch.
    pub(crate) fn snapshot(self: &Arc<Self>) -> DiskSnapshot {
        DiskSnapshot { snapshot: self.database.snapshot(), disk: Arc::clone(self) }
    }

    /// Writes consecutive blocks as one group, atomically.
    pub(crate) fn write(&self, blocks: &[Arc<IndexedBlock>]) -> Result<(), IndexError> {
        let (Some(first), Some(last)) = (blocks.first(), blocks.last()) else { return Ok(()) };
        let mut all: Vec<_> = blocks.iter().flat_map(|block| &block.postings).copied().collect();
        // The stable sort merges the sorted runs of the blocks.
        all.sort();
        let (mut batch, mut terms, mut value) = (self.database.batch(), Vec::new(), Vec::new());
        for of_term in all.chunk_by(|one, next| one.0 == next.0) {
            let term = of_term[0].0;
            value.clear();
            postings::encode(last.number, of_term.iter().map(|(_, at)| *at), &mut value);
            batch.insert(self.postings(), postings_key(term, last.number), value.as_slice());
            terms.extend_from_slice(&term.0.to_be_bytes());
        }
        let record = [first.number.to_be_bytes().as_slice(), last.hash.as_slice()].concat();
        batch.insert(self.postings(), key(GROUP, last.number), record);
        batch.insert(self.postings(), key(TERMS, last.number), terms);
        for block in blocks.iter().filter(|block| !block.postings.is_empty()) {
            batch.insert(self.summaries(), block.number.to_be_bytes(), block.summary.0.clone());
        }
        self.commit(batch)
    }

    /// Removes a group atomically. The summaries of its blocks stay until other blocks replace them
    /// or [`free_below`](Self::free_below) deletes their files.
    pub(crate) fn remove(&self, group: u64) -> Result<(), IndexError> {
        let terms = self.postings().get(key(TERMS, group))?;
        let terms = terms.ok_or(IndexError::Damaged("the terms of a group are missing"))?;
        let mut batch = self.database.batch();
        for term in terms.as_chunks().0 {
            batch.remove(self.postings(), postings_key(Term(u64::from_be_bytes(*term)), group));
        }
        batch.remove(self.postings(), key(GROUP, group));
        batch.remove(self.postings(), key(TERMS, group));
        self.commit(batch)
    }

    /// Deletes the files that hold only summaries of blocks below `block`, whose groups are removed.
    pub(crate) fn free_below(&self, block: u64) -> Result<(), IndexError> {
        self.database.persist(PersistMode::SyncData)?;
        Ok(ande_kv::free(self.summaries(), 0..block)?)
    }

    /// Moves the postings from memory to SST files, and returns the files.
    #[cfg(test)]
    pub(crate) fn flush_postings(&self) -> Vec<std::path::PathBuf> {
        self.postings().rotate_memtable_and_wait().unwrap();
        let files = fs::read_dir(self.postings().path().join("tables")).unwrap();
        files.map(|file| file.unwrap().path()).collect()
    }

    /// Does not sync, because the indexer repeats whatever a power failure loses.
    fn commit(&self, batch: OwnedWriteBatch) -> Result<(), IndexError> {
        batch.durability(Some(PersistMode::Buffer)).commit()?;
        Ok(self.flusher.after_batch(&self.database, &self.tables)?)
    }
}

/// The database at one moment.
pub(crate) struct DiskSnapshot {
    snapshot: Snapshot,
    pub(crate) disk: Arc<Disk>,
}

impl DiskSnapshot {
    /// Returns the first of `groups` that exists, in this order.
    pub(crate) fn group(
        &self,
        groups: &Range<u64>,
        order: Order,
    ) -> Result<Option<Group>, IndexError> {
        let Some((last, record)) = self.seek(GROUP, groups, order)? else { return Ok(None) };
        let group = record.split_first_chunk().and_then(|(first, hash)| {
            Some(Group { first: u64::from_be_bytes(*first), last, hash: hash.try_into().ok()? })
        });
        group.map(Some).ok_or(IndexError::Damaged("the record of a group has a wrong length"))
    }

    /// Returns the first of `groups` that has a term, in this order, with the term's postings.
    pub(crate) fn postings(
        &self,
        term: Term,
        groups: &Range<u64>,
        order: Order,
    ) -> Result<Option<(u64, Slice)>, IndexError> {
        self.seek(&postings_key(term, 0)[..9], groups, order)
    }

    /// Returns the summary of a block that has postings.
    pub(crate) fn summary(&self, block: u64) -> Result<BlockSummary, IndexError> {
        let summary = self.snapshot.get(self.disk.summaries(), block.to_be_bytes())?;
        summary.map(BlockSummary).ok_or(IndexError::Damaged("the summary of a block is missing"))
    }

    fn seek(
        &self,
        prefix: &[u8],
        groups: &Range<u64>,
        order: Order,
    ) -> Result<Option<(u64, Slice)>, IndexError> {
        if groups.is_empty() {
            return Ok(None);
        }
        let keys = key(prefix, groups.start)..key(prefix, groups.end);
        let Some(entry) = order.next(&mut self.snapshot.range(self.disk.postings(), keys)) else {
            return Ok(None);
        };
        let (key, value) = entry.into_inner()?;
        let group = key.last_chunk().ok_or(IndexError::Damaged("a key is too short"))?;
        Ok(Some((u64::from_be_bytes(*group), value)))
    }
}

fn key(prefix: &[u8], group: u64) -> Vec<u8> {
    [prefix, &group.to_be_bytes()].concat()
}

fn postings_key(term: Term, group: u64) -> [u8; 17] {
    let mut key = [POSTINGS; 17];
    key[1..9].copy_from_slice(&term.0.to_be_bytes());
    key[9..].copy_from_slice(&group.to_be_bytes());
    key
}

/// Returns the disk space that the files below a directory occupy, in bytes.
pub(crate) fn size(dir: &Path) -> u64 {
    // A compaction may delete files during the walk.
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let sizes = entries.map(|entry| match entry.metadata() {
        Ok(metadata) if metadata.is_dir() => size(&entry.path()),
        Ok(metadata) => metadata.blocks() * 512,
        Err(_) => 0,
    });
    sizes.sum()
}

/// Deletes a closed database. The directory is renamed first, so a crash leaves no partial database.
pub(crate) fn delete(dir: &Path) -> io::Result<()> {
    finish_deletion(dir)?;
    unless_absent(fs::rename(dir, dir.with_added_extension(REMOVED)))?;
    finish_deletion(dir)
}

/// Deletes the directory that [`delete`] has renamed.
fn finish_deletion(dir: &Path) -> io::Result<()> {
    unless_absent(fs::remove_dir_all(dir.with_added_extension(REMOVED)))
}

fn unless_absent(outcome: io::Result<()>) -> io::Result<()> {
    outcome
        .or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}
