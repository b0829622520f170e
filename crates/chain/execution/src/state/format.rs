//! The version of the state database's layout, and the configuration of its keyspaces.

use ande_kv::Reads;

use super::codec::Table;

/// The version of the database layout.
pub(super) const FORMAT: u32 = 2;

/// The key of the version in [`Table::Meta`].
pub(super) const FORMAT_KEY: &[u8] = b"format";

/// Present while the subtrie hashes are being computed.
pub(super) const UNFINISHED: &[u8] = b"unfinished";

/// Returns the name and the read pattern of a table's keyspace.
pub(super) fn keyspace_config(table: Table) -> (&'static str, Reads) {
    let reads = match table {
        Table::AccountHistory | Table::StorageHistory => Reads::FewRanges,
        Table::AccountParts | Table::StorageParts => Reads::Ranges,
        _ => Reads::Many,
    };
    (table.name(), reads)
}

/// Decodes the value of [`FORMAT_KEY`].
pub(super) fn get_format(content: &[u8]) -> Option<u32> {
    content.try_into().ok().map(u32::from_be_bytes)
}
