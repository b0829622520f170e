//! The log of the bridge forgeries that a node has detected, with one finding on each line.
//!
//! The log is on disk because a restarted node could not detect the forgeries again while L1 is
//! unreachable.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use ande_primitives::Era;
use ande_util::disk::sync_parent;

/// The file of a node that `rewind` has pinned. Its findings apply in all eras.
const HELD_FILE: &str = "forgeries.txt";

/// Whether `rewind` has pinned the node. A pinned node accepts no further block and ignores new
/// eras.
pub fn is_held(data_dir: &Path) -> bool {
    data_dir.join(HELD_FILE).exists()
}

/// The findings that apply in one era.
#[derive(Clone, Debug)]
pub struct FraudLog {
    of_era: PathBuf,
    held: PathBuf,
}

impl FraudLog {
    /// Returns the log of an era. No file exists until there is a finding.
    pub fn new(data_dir: &Path, era: Era) -> Self {
        let of_era = data_dir.join(format!("forgeries-{}.txt", era.0));
        Self { of_era, held: data_dir.join(HELD_FILE) }
    }

    /// Returns a glob pattern that matches the files of the log.
    pub(crate) fn files(&self) -> PathBuf {
        self.held.with_file_name("forgeries*.txt")
    }

    /// Whether the log has a finding.
    pub fn exists(&self) -> bool {
        self.held.exists() || self.of_era.exists()
    }

    /// Returns all findings, one on each line.
    pub fn read(&self) -> String {
        let read = |file: &Path| match fs::read(file) {
            Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
            // The file exists only if there was a finding, so an unreadable file counts as one.
            Err(error) => format!("earlier findings cannot be read: {error}\n"),
        };
        read(&self.held) + &read(&self.of_era)
    }

    /// Durably appends a finding.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn add(&self, finding: &str) -> io::Result<()> {
        append(&self.of_era, finding)
    }

    /// [Pins](is_held) the node, and carries the findings of this era over to all later eras.
    ///
    /// # Errors
    /// The files cannot be written.
    pub fn hold(&self) -> io::Result<()> {
        match (self.held.exists(), self.of_era.exists()) {
            (true, _) => Ok(()),
            (false, true) => {
                fs::rename(&self.of_era, &self.held).and_then(|()| sync_parent(&self.held))
            }
            (false, false) => append(&self.held, "held by `rewind --force`"),
        }
    }
}

fn append(path: &Path, finding: &str) -> io::Result<()> {
    let mut file = File::options().append(true).create(true).open(path)?;
    file.write_all(format!("{finding}\n").as_bytes())?;
    file.sync_all()?;
    sync_parent(path)
}
