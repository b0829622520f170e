//! Checks a slashing protection file without its key and without its lock.

use std::{io::ErrorKind, path::Path};

use alloy_primitives::Address;
use ande_primitives::Domain;

use crate::slashing_protection::{
    GuardError, check_guard,
    file::{Owner, parse},
};

/// Checks that a file, if it exists, would open for a key on a chain. A process may be using it.
///
/// # Errors
/// The file belongs to another key or chain, other users may write it, or it is corrupt.
pub fn inspect_guard(path: &Path, key: Address, domain: &Domain) -> Result<(), GuardError> {
    let bytes = match std::fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        read => {
            read.map_err(|source| GuardError::Io { doing: "read", path: path.into(), source })?
        }
    };
    check_guard(path)?;
    let owner = Owner { key, domain: domain.separator(), l2_chain_id: domain.l2_chain_id() };
    match parse(path, owner, &bytes) {
        // A read that overlaps with an append can see half of the record.
        Err(GuardError::Damaged { .. }) if std::fs::read(path).is_ok_and(|now| now != bytes) => {
            Ok(())
        }
        parsed => parsed.map(drop),
    }
}
