//! The boundary between slashing protection and the disk.

use std::io;

use crate::slashing_protection::{file::GuardFile, rules::Record};

/// One record of slashing protection. Storage keeps it without interpreting it.
#[derive(Clone, Copy, Debug)]
pub struct StoredRecord(pub(crate) Record);

/// Durable storage for the records of one key. Nodes and signers use a file.
pub trait RecordStorage: std::fmt::Debug + Send + 'static {
    /// Whether writes block the calling thread, and so must not run on an async task.
    fn is_blocking(&self) -> bool;

    /// Whether the next append must be preceded by a [`rewrite`](Self::rewrite).
    fn needs_rewrite(&self) -> bool;

    /// Makes a record durable.
    ///
    /// # Errors
    /// The write failed, and the record may or may not be durable.
    fn append(&mut self, record: StoredRecord) -> io::Result<()>;

    /// Atomically replaces all records.
    ///
    /// # Errors
    /// The write failed, and either the old or the new records are durable.
    fn rewrite(&mut self, records: Vec<StoredRecord>) -> io::Result<()>;
}

impl RecordStorage for GuardFile {
    fn is_blocking(&self) -> bool {
        true
    }

    fn needs_rewrite(&self) -> bool {
        Self::needs_rewrite(self)
    }

    fn append(&mut self, record: StoredRecord) -> io::Result<()> {
        Self::append(self, &record.0)
    }

    fn rewrite(&mut self, records: Vec<StoredRecord>) -> io::Result<()> {
        Self::rewrite(self, &Vec::from_iter(records.into_iter().map(|stored| stored.0)))
    }
}
