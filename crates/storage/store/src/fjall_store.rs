//! The hot store on disk.

use std::path::{Path, PathBuf};

use ande_kv::{Flusher, Reads, Sizes};
use fjall::{Database, Keyspace, PersistMode};

use crate::{KvBatch, KvError, KvStore, KvWrite, Space};

const SIZES: Sizes = Sizes { cache: 32 << 20, memtable: 8 << 20 };

/// [`KvStore`] over a log-structured merge tree.
pub struct FjallStore {
    dir: PathBuf,
    database: Database,
    /// In the order of [`Space::ALL`].
    spaces: Vec<Keyspace>,
    flusher: Flusher,
}

impl std::fmt::Debug for FjallStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("FjallStore").finish_non_exhaustive()
    }
}

fn failed(doing: &'static str) -> impl FnOnce(fjall::Error) -> KvError {
    move |source| KvError { doing, source: Box::new(source) }
}

impl FjallStore {
    /// Maximum memory of the block cache and the memtables.
    pub(crate) const MEMORY: usize = SIZES.memory(Space::ALL.len());

    /// Opens or creates the store in a directory of its own.
    ///
    /// # Errors
    /// The directory cannot be used or its content is damaged.
    pub fn open(dir: &Path) -> Result<Self, KvError> {
        let tables = Space::ALL.map(|space| (space.name(), Reads::Keys));
        let (database, spaces) = ande_kv::open(dir, SIZES, &tables)
            .map_err(|source| KvError { doing: "open it", source: Box::new(source) })?;
        Ok(Self { dir: dir.to_owned(), database, spaces, flusher: Flusher::new(SIZES) })
    }

    fn keyspace(&self, space: Space) -> &Keyspace {
        &self.spaces[space as usize]
    }
}

impl Drop for FjallStore {
    fn drop(&mut self) {
        if let Err(error) = ande_kv::close(&self.dir, &self.database) {
            tracing::warn!(%error, "cannot flush the transaction index; the next start takes longer");
        }
    }
}

impl KvStore for FjallStore {
    fn get(&self, space: Space, key: &[u8]) -> Result<Option<Vec<u8>>, KvError> {
        let value = self.keyspace(space).get(key).map_err(failed("read a key"))?;
        Ok(value.map(|value| value.to_vec()))
    }

    fn write(&self, batch: KvBatch) -> Result<(), KvError> {
        let mut writes = self.database.batch();
        for KvWrite { space, key, value } in batch.writes {
            match value {
                Some(value) => writes.insert(self.keyspace(space), key, value),
                None => writes.remove(self.keyspace(space), key),
            }
        }
        let written =
            writes.commit().and_then(|()| self.flusher.after_batch(&self.database, &self.spaces));
        written.map_err(failed("write a batch"))
    }

    fn clear(&self, space: Space) -> Result<(), KvError> {
        // Without the flush, fjall would count the dropped memtables as unflushed permanently.
        let keyspace = self.keyspace(space);
        keyspace.flush(true).and_then(|()| keyspace.clear()).map_err(failed("clear a keyspace"))
    }

    fn sync(&self) -> Result<(), KvError> {
        self.database.persist(PersistMode::SyncAll).map_err(failed("sync"))
    }
}
