//! A clock that is wrong for some processes alone.

use std::{
    fs,
    path::{Path, PathBuf},
};

use eyre::Result;
use tempfile::TempDir;

/// Shows processes another time than the machine's: wall clock only, timers stay as they are.
#[derive(Debug)]
pub struct WrongClock {
    library: PathBuf,
    dir: TempDir,
}

impl WrongClock {
    /// A clock that is right until it is set; none where libfaketime is not installed.
    ///
    /// # Errors
    /// When its file cannot be made.
    pub fn new() -> Result<Option<Self>> {
        // As Debian installs it.
        let Ok(libraries) = fs::read_dir("/usr/lib") else { return Ok(None) };
        let mut found =
            libraries.flatten().map(|dir| dir.path().join("faketime/libfaketimeMT.so.1"));
        let Some(library) = found.find(|path| path.is_file()) else { return Ok(None) };
        let clock = Self { library, dir: tempfile::tempdir()? };
        clock.set(0)?;
        Ok(Some(clock))
    }

    /// Lets it be so many seconds ahead of the machine's.
    ///
    /// # Errors
    /// When its file cannot be written.
    pub fn set(&self, ahead_secs: u32) -> Result<()> {
        Ok(fs::write(self.file(), format!("+{ahead_secs}\n"))?)
    }

    /// Environment of the processes that see it.
    #[must_use]
    pub fn env(&self) -> Vec<(String, String)> {
        let text = |path: &Path| path.display().to_string();
        [
            ("LD_PRELOAD", text(&self.library)),
            ("FAKETIME_TIMESTAMP_FILE", text(&self.file())),
            ("FAKETIME_NO_CACHE", "1".into()),
            ("FAKETIME_DONT_FAKE_MONOTONIC", "1".into()),
            ("NO_FAKE_STAT", "1".into()),
        ]
        .map(|(name, value)| (name.to_owned(), value))
        .to_vec()
    }

    fn file(&self) -> PathBuf {
        self.dir.path().join("clock")
    }
}
