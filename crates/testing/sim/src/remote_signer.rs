//! The signer that a validator's node and its standby share.

use std::{io, sync::Arc, time::Instant};

use ande_primitives::Domain;
use ande_signing::slashing_protection::{GuardedSigner, RecordStorage, StoredRecord};
use parking_lot::Mutex;

use crate::{key::Key, lease::Lease, signer::CAPACITY};

type Records = Arc<Mutex<Vec<StoredRecord>>>;

/// The signer's slashing protection file. Its disk never fails.
#[derive(Debug)]
struct Storage {
    records: Records,
    /// Appends until the next rewrite.
    free: usize,
}

impl RecordStorage for Storage {
    fn is_blocking(&self) -> bool {
        false
    }

    fn needs_rewrite(&self) -> bool {
        self.free == 0
    }

    fn append(&mut self, record: StoredRecord) -> io::Result<()> {
        self.free -= 1;
        self.records.lock().push(record);
        Ok(())
    }

    fn rewrite(&mut self, records: Vec<StoredRecord>) -> io::Result<()> {
        (*self.records.lock(), self.free) = (records, CAPACITY);
        Ok(())
    }
}

pub(crate) struct RemoteSigner {
    key: Key,
    domain: Domain,
    records: Records,
    /// None until the first request after a start.
    guard: Mutex<Option<Arc<GuardedSigner>>>,
    pub(crate) lease: Mutex<Lease>,
    /// The node and the process that got the lease last. The signer keeps the process on disk.
    pub(crate) last_holder: Mutex<Option<(usize, u64)>>,
}

impl RemoteSigner {
    pub(crate) fn new(key: &Key, domain: &Domain) -> Self {
        Self {
            key: key.clone(),
            domain: domain.clone(),
            records: Records::default(),
            guard: Mutex::default(),
            lease: Mutex::default(),
            last_holder: Mutex::default(),
        }
    }

    /// The slashing protection of the running signer.
    pub(crate) fn guard(&self) -> Arc<GuardedSigner> {
        let open = || {
            let storage = Storage { records: self.records.clone(), free: CAPACITY };
            let (key, domain) = (self.key.clone(), self.domain.clone());
            let guard = GuardedSigner::with_storage(key, domain, storage, self.back_up());
            Arc::new(guard.recording_whole_votes())
        };
        self.guard.lock().get_or_insert_with(open).clone()
    }

    /// Forgets everything that is not on disk.
    pub(crate) fn restart(&self) {
        *self.guard.lock() = None;
        let holder = self.last_holder.lock().map(|(_, process)| process);
        *self.lease.lock() = Lease::resume(holder, Instant::now());
    }

    pub(crate) fn back_up(&self) -> Vec<StoredRecord> {
        self.records.lock().clone()
    }

    pub(crate) fn restore(&self, records: Vec<StoredRecord>) {
        *self.records.lock() = records;
        self.restart();
    }

    pub(crate) fn on_closed(&self, process: u64) {
        self.lease.lock().on_closed(process);
    }
}
