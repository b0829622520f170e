//! The engine's log as a file, before the engine opens it.
//!
//! After a loss of power a file can have zeros where its last bytes were to be, or where it was being cut. The engine
//! takes them for empty entries, and stops at them at every start.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use tracing::warn;

/// Version and height.
const HEADER: usize = 12;
/// A flag, the length and a checksum.
const ENTRY_HEADER: usize = 13;

pub(crate) fn log_path(dir: &Path) -> PathBuf {
    dir.join("engine.wal")
}

/// Whether an engine has its log in this directory: what it voted for and is bound to. The log is cut where zeros stand
/// in the place of an entry: what was written through ends there.
///
/// # Errors
/// The file cannot be read or changed.
pub fn recover_log(dir: &Path) -> io::Result<bool> {
    let path = log_path(dir);
    let bytes = match fs::read(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        bytes => bytes?,
    };
    if let Some(end) = first_empty_entry(&bytes) {
        warn!(path = %path.display(), end, "the engine's log is cut where it was not written whole");
        let file = fs::File::options().write(true).open(&path)?;
        file.set_len(end as u64)?;
        file.sync_all()?;
    }
    Ok(true)
}

/// The engine writes none.
fn first_empty_entry(log: &[u8]) -> Option<usize> {
    let mut place = HEADER;
    loop {
        let header: &[u8; ENTRY_HEADER] = log.get(place..)?.first_chunk()?;
        match usize::try_from(u64::from_be_bytes(*header[1..].first_chunk()?)).ok()? {
            0 => return Some(place),
            length => place = (place + ENTRY_HEADER).checked_add(length)?,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_ends_before_its_zeros() {
        let dir = tempfile::tempdir().unwrap();
        assert!(!recover_log(dir.path()).unwrap());
        let header: &[u8] = &[0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 7];
        let entry: &[u8] = &[0, 0, 0, 0, 0, 0, 0, 0, 3, 1, 2, 3, 4, 9, 0, 0];
        let (whole, zeros): (_, &[u8]) = ([header, entry, entry].concat(), &[0; 600]);
        for (log, left) in [
            (whole.clone(), &whole[..]),
            ([&whole, zeros].concat(), &whole),
            ([&whole, zeros, entry].concat(), &whole),
            ([header, zeros].concat(), header),
        ] {
            fs::write(log_path(dir.path()), log).unwrap();
            assert!(recover_log(dir.path()).unwrap());
            assert_eq!(fs::read(log_path(dir.path())).unwrap(), left);
        }
    }
}
