//! `transactions.json`, which says where on L1 the deployer's transactions are.

use std::{
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use alloy::primitives::B256;
use eyre::{Context as _, Result};
use serde::{Deserialize, Serialize};

use crate::write::write_durably;

/// The name of the journal beside `network.toml`.
pub const JOURNAL_FILE: &str = "transactions.json";

/// The transactions that the deployer has signed. The journal only helps to find them: nothing in
/// it is trusted. Clones share their entries.
#[derive(Clone, Debug, Default)]
pub(crate) struct Journal {
    /// Without a path, the journal is kept only in memory.
    path: Option<PathBuf>,
    entries: Arc<Mutex<Vec<Signed>>>,
}

/// A signed transaction.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Signed {
    pub(crate) nonce: u64,
    pub(crate) hash: B256,
    /// The number of its block, once it has a receipt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) block: Option<u64>,
}

impl Journal {
    /// Reads the journal beside `network.toml`, which is empty if the file does not exist.
    pub(crate) fn open(network_toml: &Path) -> Result<Self> {
        let path = network_toml.with_file_name(JOURNAL_FILE);
        let read =
            || -> Result<_> { Ok(serde_json::from_str(&ande_util::text_file::read_text(&path)?)?) };
        let entries = if path.exists() { read() } else { Ok(Vec::new()) };
        let entries = entries.wrap_err_with(|| format!("cannot read {}", path.display()))?;
        Ok(Self { entries: Arc::new(Mutex::new(entries)), path: Some(path) })
    }

    /// Adds a transaction, in place of an entry with the same hash.
    pub(crate) fn add(&self, signed: Signed) -> Result<()> {
        let mut entries = self.entries().clone();
        entries.retain(|entry| entry.hash != signed.hash);
        entries.push(signed);
        self.replace(entries)
    }

    /// Replaces all entries.
    pub(crate) fn replace(&self, entries: Vec<Signed>) -> Result<()> {
        *self.entries() = entries;
        self.save()
    }

    pub(crate) fn save(&self) -> Result<()> {
        let Some(path) = &self.path else { return Ok(()) };
        write_durably(path, &format!("{}\n", serde_json::to_string_pretty(&*self.entries())?))
    }

    /// Returns the transactions that were signed for a nonce, newest first.
    pub(crate) fn signed_for(&self, nonce: u64) -> Vec<Signed> {
        self.entries().iter().rev().filter(|signed| signed.nonce == nonce).copied().collect()
    }

    fn entries(&self) -> MutexGuard<'_, Vec<Signed>> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
