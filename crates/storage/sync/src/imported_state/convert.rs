//! Converts a dump into a state file.

use std::{
    io::{self, BufRead, BufWriter, Seek as _, Write},
    path::Path,
};

use alloy_primitives::B256;
use ande_execution::state::{BadEntry, StateEntry, StateHasher, StateSummary};
use ande_util::file_error::FileError;

use super::{
    DumpError,
    dump::Reader,
    file::EntryWriter,
    json::read_dump,
    record::Record,
    sort::{Sorted, Sorter},
};
use crate::snapshot::new_file::NewFile;

/// Memory for sorting, in bytes.
const SORT_BYTES: usize = 16 << 20;
/// Number of records between two progress reports.
const PROGRESS_RECORDS: u64 = 4096;

/// A progress report of [`import_dump`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DumpProgress {
    /// The dump is being read.
    Reading {
        /// The number of accounts that have been read.
        accounts: u64,
    },
    /// The state root is being computed.
    Hashing {
        /// The number of records that have been hashed.
        done: u64,
        /// The number of all records.
        all: u64,
    },
}

/// Reads a dump in any order, verifies that its state has the root `root`, and writes the state
/// file `file`. Temporary files go into the directory of `file`.
///
/// # Errors
/// The dump is invalid or has another root, or `file` exists or cannot be written. No file is left
/// behind.
pub fn import_dump(
    dump: impl BufRead,
    root: B256,
    file: &Path,
    on_progress: impl FnMut(DumpProgress),
) -> Result<StateSummary, DumpError> {
    let new = NewFile::begin(file).map_err(Box::new)?;
    let dir = file.parent().filter(|dir| *dir != Path::new("")).unwrap_or(Path::new("."));
    // The long work goes into a file without a name, of which a killed process leaves nothing.
    let mut unnamed = tempfile::tempfile_in(dir)?;
    let summary = convert(dump, root, dir, BufWriter::new(&unnamed), on_progress)?;
    let mut out = new.create()?;
    let copied = unnamed.rewind().and_then(|()| io::copy(&mut unnamed, &mut out));
    copied.map_err(FileError::when("write", new.part()))?;
    new.finish(out)?;
    Ok(summary)
}

pub(super) fn convert(
    dump: impl BufRead,
    expected: B256,
    scratch: &Path,
    out: impl Write,
    mut on_progress: impl FnMut(DumpProgress),
) -> Result<StateSummary, DumpError> {
    let mut sorter = Sorter::new(scratch, SORT_BYTES)?;
    let (mut all, mut accounts) = (0, 0);
    let mut sink = |line, record: Record| {
        all += 1;
        accounts += u64::from(matches!(record, Record::Account(..)));
        if all % PROGRESS_RECORDS == 0 {
            on_progress(DumpProgress::Reading { accounts });
        }
        Ok(sorter.push(|out| record.encode(line, out))?)
    };
    let has_pages = read_dump(dump, Reader::new(expected, scratch, &mut sink))?;
    let mut writer = EntryWriter::begin(out, expected)?;
    let summary = write_sorted(sorter.finish()?, &mut writer, |done| {
        on_progress(DumpProgress::Hashing { done, all });
    })?;
    if summary.state_root != expected {
        return Err(match accounts {
            0 => DumpError::NoAccounts,
            _ if has_pages => DumpError::Pages { accounts },
            _ => DumpError::Root { accounts, found: summary.state_root, expected },
        });
    }
    writer.finish()?.flush()?;
    Ok(summary)
}

/// Checks the sorted records against each other, and writes them as entries.
fn write_sorted(
    mut sorted: Sorted,
    writer: &mut EntryWriter<impl Write>,
    mut on_progress: impl FnMut(u64),
) -> Result<StateSummary, DumpError> {
    let mut hasher = StateHasher::default();
    // The hash of the last code, and the code itself until an account uses it.
    let (mut code_hash, mut unused_code) = (None, None);
    // The line of the last entry.
    let mut previous = 0;
    let mut done = 0;
    while let Some(bytes) = sorted.next()? {
        let (line, record) =
            Record::decode(&bytes).ok_or(io::Error::from(io::ErrorKind::InvalidData))?;
        done += 1;
        if done % PROGRESS_RECORDS == 0 {
            on_progress(done);
        }
        let (entry, storage_root) = match record {
            Record::Code(hash, code) => {
                (code_hash, unused_code) = (Some(hash), Some(code));
                continue;
            }
            Record::CodeUse(hash) if code_hash != Some(hash) => {
                let problem = format!(
                    "the account's code, with hash {hash}, is missing: dump without --nocode, or \
                     add reth's table Bytecodes"
                );
                return Err(DumpError::at(line, problem));
            }
            Record::CodeUse(_) => match unused_code.take() {
                Some(code) => (StateEntry::Code(code), None),
                None => continue,
            },
            Record::Slot(owner, key, value) => (StateEntry::Slot { owner, key, value }, None),
            Record::Account(key, account, root) => (StateEntry::Account { key, account }, root),
        };
        hasher.push(&entry).map_err(|error| explain(error, &entry, line, previous))?;
        let found = hasher.storage_root();
        if let Some(stated) = storage_root.filter(|stated| *stated != found) {
            let problem = format!(
                "the account's storage has the root {found}, but the dump states {stated}. `geth \
                 dump` omits slots whose keys the node has not recorded: use `geth snapshot dump`, \
                 without --nostorage"
            );
            return Err(DumpError::at(line, problem));
        }
        writer.put(&entry)?;
        previous = line;
    }
    hasher.finish().map_err(|error| DumpError::at(previous, error.to_string()))
}

/// Names the line of an invalid entry. Sorted entries are out of order only if they are equal.
fn explain(error: BadEntry, entry: &StateEntry, line: u64, previous: u64) -> DumpError {
    let what = match entry {
        StateEntry::Slot { .. } => "a storage slot",
        _ => "the account",
    };
    match error {
        BadEntry::Order => DumpError::at(line, format!("{what} is a duplicate of line {previous}")),
        BadEntry::NoAccount(_) => DumpError::at(previous, error.to_string()),
        _ => DumpError::at(line, error.to_string()),
    }
}
