//! The rehearsal's clock: one file with the seconds by which it is ahead of the machine's.
//!
//! libfaketime reads the file inside each node, and L1's miner reads it for each block.

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use eyre::{Context as _, Result, ensure};

/// Limit of the total advance, which keeps timestamps far from the limits of the contracts' types.
const MAX_AHEAD: Duration = Duration::from_secs(10 * 365 * 86_400);
const MISSING: &str = "advancing the nodes' clocks needs libfaketime: install it (`apt-get install \
    faketime`), then start the rehearsal again";

/// The file exists only if libfaketime was installed when the nodes started.
#[derive(Clone, Debug)]
pub(super) struct Clock {
    file: PathBuf,
}

impl Clock {
    pub(super) fn new(dir: &Path) -> Self {
        Self { file: dir.join("clock") }
    }

    /// Returns the environment that gives a node this clock. The nodes must be stopped.
    pub(super) fn prepare(&self) -> Result<Vec<(String, String)>> {
        let Some(library) = library() else {
            ensure!(!self.file.exists(), MISSING);
            return Ok(Vec::new());
        };
        if !self.file.exists() {
            fs::write(&self.file, "+0\n")?;
        }
        let variables = [
            ("LD_PRELOAD", library.display().to_string()),
            ("FAKETIME_TIMESTAMP_FILE", self.file.display().to_string()),
            ("FAKETIME_NO_CACHE", "1".into()),
            // Timeouts must not expire when the clock jumps.
            ("FAKETIME_DONT_FAKE_MONOTONIC", "1".into()),
            ("NO_FAKE_STAT", "1".into()),
        ];
        Ok(variables.map(|(name, value)| (name.to_owned(), value)).to_vec())
    }

    /// Returns the rehearsal's Unix time in seconds.
    pub(super) fn now(&self) -> Result<u64> {
        Ok(ande_util::clock::now_ms() / 1_000 + self.ahead()?.as_secs())
    }

    /// Advances the clock by whole seconds, and returns the total advance.
    pub(super) fn advance(&self, by: Duration) -> Result<Duration> {
        let ahead = self.ahead()?.saturating_add(Duration::from_secs(by.as_secs()));
        ensure!(
            by.as_secs() > 0 && ahead <= MAX_AHEAD,
            "--advance must be at least one second, and at most ten years in total"
        );
        ensure!(self.file.exists(), MISSING);
        // The nodes must never read half a file.
        let text = format!("+{}\n", ahead.as_secs());
        ande_util::text_file::replace_text(&self.file, &text, |_| eyre::Ok(()))?;
        Ok(ahead)
    }

    fn ahead(&self) -> Result<Duration> {
        if !self.file.exists() {
            return Ok(Duration::ZERO);
        }
        let seconds = ande_util::text_file::read_text(&self.file)?.trim().parse::<u32>();
        let seconds = seconds.wrap_err_with(|| format!("{} is corrupt", self.file.display()))?;
        Ok(Duration::from_secs(seconds.into()))
    }
}

/// Finds libfaketime where Linux distributions and its own `make install` put it. Only its `MT` build is
/// thread-safe: the other one sometimes returns the machine's time.
fn library() -> Option<PathBuf> {
    let multiarch = format!("/usr/lib/{}-linux-gnu", std::env::consts::ARCH);
    [multiarch.as_str(), "/usr/lib64", "/usr/lib", "/usr/local/lib"]
        .into_iter()
        .map(|dir| Path::new(dir).join("faketime/libfaketimeMT.so.1"))
        .find(|file| file.is_file())
}
