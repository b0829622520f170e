//! Creates a file atomically: it gets its name only when it is complete, and is removed otherwise.

use std::{
    fs::{self, File},
    io::{BufWriter, ErrorKind, Write as _},
    path::{Path, PathBuf},
};

use ande_util::file_error::FileError;

use crate::error::SnapshotError;

/// Suffix of the incomplete file.
const PART: &str = "part";

pub(crate) struct NewFile<'a> {
    file: &'a Path,
    part: PathBuf,
}

impl<'a> NewFile<'a> {
    /// Refuses to replace a file.
    pub(crate) fn begin(file: &'a Path) -> Result<Self, SnapshotError> {
        // The final rename would fail, after all the work.
        if file.as_os_str().as_encoded_bytes().ends_with(b"/") {
            return Err(FileError::when("write", file)(ErrorKind::IsADirectory.into()).into());
        }
        match file.exists() {
            true => Err(SnapshotError::Exists(file.into())),
            false => Ok(Self { file, part: file.with_added_extension(PART) }),
        }
    }

    /// The temporary path of the file.
    pub(crate) fn part(&self) -> &Path {
        &self.part
    }

    pub(crate) fn create(&self) -> Result<BufWriter<File>, FileError> {
        Ok(BufWriter::new(File::create(&self.part).map_err(FileError::when("write", &self.part))?))
    }

    /// Syncs the file and renames it to its final name. Returns its size.
    pub(crate) fn finish(self, mut out: BufWriter<File>) -> Result<u64, FileError> {
        let failed = || FileError::when("write", &self.part);
        out.flush().map_err(failed())?;
        let written = out.get_ref();
        written.sync_all().map_err(failed())?;
        let bytes = written.metadata().map_err(failed())?.len();
        let named = fs::rename(&self.part, self.file)
            .and_then(|()| ande_util::disk::sync_parent(self.file));
        named.map_err(FileError::when("name", self.file))?;
        Ok(bytes)
    }
}

impl Drop for NewFile<'_> {
    fn drop(&mut self) {
        // The file was renamed, was never created, or is incomplete.
        let _ = fs::remove_file(&self.part);
    }
}
