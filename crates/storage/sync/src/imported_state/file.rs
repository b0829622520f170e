//! The format of a state file: the state root, the sorted entries and an empty part, in the
//! container of snapshot files.

use std::{
    fs::File,
    io::{self, BufRead, BufReader, Write},
    path::{Path, PathBuf},
};

use alloy_primitives::B256;
use ande_execution::state::{StateEntry, StateHasher};
use ande_util::file_error::FileError;

use super::{
    StateFileError,
    error::StateFileFault,
    record::{self, MAX_ENTRY_BYTES},
};
use crate::{
    error::FormatError,
    snapshot::parts::{Magic, PartReader, PartWriter},
};

const MAGIC: Magic = *b"ANDEGEN1";

/// Writes a state file.
pub(super) struct EntryWriter<W: Write> {
    parts: PartWriter<W>,
    scratch: Vec<u8>,
}

impl<W: Write> EntryWriter<W> {
    pub(super) fn begin(out: W, root: B256) -> io::Result<Self> {
        let mut parts = PartWriter::begin(out, MAGIC)?;
        parts.put(root.as_slice())?;
        Ok(Self { parts, scratch: Vec::new() })
    }

    pub(super) fn put(&mut self, entry: &StateEntry) -> io::Result<()> {
        self.scratch.clear();
        record::encode(entry, &mut self.scratch);
        self.parts.put(&self.scratch)
    }

    pub(super) fn finish(mut self) -> io::Result<W> {
        self.parts.put(&[])?;
        self.parts.finish()
    }
}

/// Reads an untrusted state file. The entries are in order, but the root is verified only at the
/// end, where a wrong root is the last item.
pub(super) struct EntryReader<R: BufRead> {
    path: PathBuf,
    parts: PartReader<R>,
    /// The root that the header states.
    pub(super) root: B256,
    /// `None` after the end or an error.
    hasher: Option<StateHasher>,
}

impl EntryReader<BufReader<File>> {
    pub(super) fn open(path: &Path) -> Result<Self, StateFileError> {
        let file = File::open(path).map_err(FileError::when("read", path))?;
        Self::read(BufReader::new(file), path)
    }
}

impl<R: BufRead> EntryReader<R> {
    /// Reads the header. Errors name `path`.
    pub(super) fn read(input: R, path: &Path) -> Result<Self, StateFileError> {
        let header = || {
            let mut parts = PartReader::open(input)?;
            if parts.magic() != MAGIC {
                return Err(FormatError::Magic.into());
            }
            let root = parts.bytes("the header", B256::len_bytes())?;
            Ok((B256::try_from(&root[..]).map_err(|_| StateFileFault::Encoding)?, parts))
        };
        let path = path.to_owned();
        match header() {
            Ok((root, parts)) => {
                Ok(Self { path, parts, root, hasher: Some(StateHasher::default()) })
            }
            Err(source) => Err(StateFileError::Damaged { path, source }),
        }
    }

    fn entry(&mut self) -> Result<Option<StateEntry>, StateFileFault> {
        let Some(hasher) = &mut self.hasher else { return Ok(None) };
        let bytes = self.parts.bytes("an entry", MAX_ENTRY_BYTES)?;
        if bytes.is_empty() {
            let hasher = std::mem::take(hasher);
            self.hasher = None;
            self.parts.end()?;
            let has_root = hasher.finish()?.state_root == self.root;
            return if has_root { Ok(None) } else { Err(StateFileFault::Root) };
        }
        let entry = record::decode(&bytes).ok_or(StateFileFault::Encoding)?;
        hasher.push(&entry)?;
        Ok(Some(entry))
    }
}

impl<R: BufRead> Iterator for EntryReader<R> {
    type Item = Result<StateEntry, StateFileError>;

    fn next(&mut self) -> Option<Self::Item> {
        let entry = self.entry().map_err(|source| {
            self.hasher = None;
            StateFileError::Damaged { path: self.path.clone(), source }
        });
        entry.transpose()
    }
}
