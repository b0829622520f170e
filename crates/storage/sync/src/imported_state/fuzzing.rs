//! Entry points for `ande-fuzz`.

use std::{io::Write, path::Path};

use alloy_primitives::B256;

use super::{DumpError, convert::convert, file::EntryReader};

/// Converts a dump without a `root` line into a state file, whatever its state root. None if the
/// dump is invalid.
#[must_use]
pub fn convert_dump(dump: &[u8]) -> Option<Vec<u8>> {
    let run = |root, out: &mut dyn Write| convert(dump, root, &std::env::temp_dir(), out, |_| ());
    let Err(DumpError::Root { found, .. }) = run(B256::ZERO, &mut std::io::sink()) else {
        return None;
    };
    let mut file = Vec::new();
    run(found, &mut file).ok().map(|_| file)
}

/// Whether a state file is valid to its end.
#[must_use]
pub fn read_state_file(file: &[u8]) -> bool {
    EntryReader::read(file, Path::new("")).is_ok_and(|mut reader| reader.all(|it| it.is_ok()))
}
