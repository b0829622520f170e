//! The forgeries that a node has found, a line each. Without the settlement chain a start would not find them again.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use ande_primitives::Era;
use ande_store::sync_parent;

/// The findings that no new era ends.
const HELD_FILE: &str = "forgeries.txt";

/// Whether the node stays with the blocks that it has, in all eras.
pub(crate) fn is_held(data_dir: &Path) -> bool {
    data_dir.join(HELD_FILE).exists()
}

/// Those that count in one era.
#[derive(Clone)]
pub(crate) struct Findings {
    of_era: PathBuf,
    held: PathBuf,
}

impl Findings {
    pub(crate) fn of(data_dir: &Path, era: Era) -> Self {
        let of_era = data_dir.join(format!("forgeries-{}.txt", era.0));
        Self { of_era, held: data_dir.join(HELD_FILE) }
    }

    /// The pattern of their files.
    pub(crate) fn files(&self) -> PathBuf {
        self.held.with_file_name("forgeries*.txt")
    }

    pub(crate) fn exist(&self) -> bool {
        self.held.exists() || self.of_era.exists()
    }

    pub(crate) fn read(&self) -> String {
        let read = |file: &Path| match fs::read(file) {
            Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
            // Only a finding makes the file.
            Err(error) => format!("earlier findings cannot be read: {error}\n"),
        };
        read(&self.held) + &read(&self.of_era)
    }

    pub(crate) fn add(&self, finding: &str) -> io::Result<()> {
        append(&self.of_era, finding)
    }

    /// [Holds](is_held) the node, with the findings of the era if it has any.
    pub(crate) fn hold(&self) -> io::Result<()> {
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
