//! Migrates a state database of format 1, which has no subtrie hashes, to the current format.
//!
//! The migration creates the keyspaces for the hashes and marks the hashes as unfinished. The store
//! then computes them with [`build`](super::build), as it does after an interrupted state sync.

use std::path::Path;

use ande_kv::Sizes;
use fjall::PersistMode;

use super::{
    codec::Table,
    format::{FORMAT, FORMAT_KEY, UNFINISHED, get_format, keyspace_config},
};

/// Migrates the database in `dir` if it has format 1, and returns whether it did. An interrupted
/// migration starts over, because the format changes in the last, atomic write.
pub(super) fn migrate(dir: &Path, sizes: Sizes) -> fjall::Result<bool> {
    // A database whose format cannot be read is left alone. The caller reports why it does not open.
    let Ok((database, keyspaces)) = ande_kv::open(dir, sizes, &[keyspace_config(Table::Meta)])
    else {
        return Ok(false);
    };
    let meta = &keyspaces[0];
    let stored = meta.get(FORMAT_KEY).ok().flatten();
    if stored.and_then(|value| Table::Meta.read(FORMAT_KEY, &value, get_format).ok()) != Some(1) {
        return Ok(false);
    }
    tracing::info!(from = 1, to = FORMAT, "migrating the state database");
    let added = [Table::AccountParts, Table::StorageParts].map(keyspace_config);
    ande_kv::keyspaces(&database, sizes, &added)?;
    let mut batch = database.batch().durability(Some(PersistMode::SyncAll));
    for (key, content) in [(FORMAT_KEY, &FORMAT.to_be_bytes()[..]), (UNFINISHED, &[])] {
        batch.insert(meta, key, Table::Meta.seal(key, content, &mut Vec::new()));
    }
    batch.commit()?;
    Ok(true)
}
