//! The disk space that nodes use.

use std::{fs, os::unix::fs::MetadataExt as _, path::Path};

use eyre::Result;

/// Bytes on disk.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Disk {
    /// Journals of the databases: what is in no table yet. They go in pieces of 64 MiB.
    pub(crate) journals: u64,
    /// Everything else.
    pub(crate) data: u64,
}

impl Disk {
    /// Adds the files below a directory.
    pub(crate) fn add(&mut self, dir: &Path) -> Result<()> {
        for entry in fs::read_dir(dir)? {
            // A file may be removed meanwhile.
            let path = entry?.path();
            let Ok(found) = fs::symlink_metadata(&path) else { continue };
            if found.is_dir() {
                self.add(&path)?;
                continue;
            }
            let is_journal = path.extension().is_some_and(|extension| extension == "jnl");
            let part = if is_journal { &mut self.journals } else { &mut self.data };
            *part += found.blocks() * 512;
        }
        Ok(())
    }
}
