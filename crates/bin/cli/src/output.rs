//! Writes results to standard output and notes to standard error.

use std::io::{ErrorKind, Write as _};

use eyre::Result;
use serde::Serialize;

/// Output format.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Output {
    /// One JSON document instead of text.
    pub(crate) json: bool,
}

impl Output {
    /// Writes text that is the same in both formats.
    pub(crate) fn text(self, text: &str) -> Result<()> {
        self.offer(text).map(drop)
    }

    /// Like [`Self::text`], but returns false when the reader has closed the pipe.
    pub(crate) fn offer(self, text: &str) -> Result<bool> {
        match std::io::stdout().write_all(text.as_bytes()) {
            Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(false),
            result => Ok(result.map(|()| true)?),
        }
    }

    /// Writes `value` as JSON, or as the lines that `text` makes of it.
    pub(crate) fn show<T: Serialize>(
        self,
        value: &T,
        text: impl FnOnce(&T) -> String,
    ) -> Result<()> {
        if self.json {
            return self.text(&format!("{}\n", serde_json::to_string_pretty(value)?));
        }
        self.text(&text(value))
    }
}

/// The command printed its result and found a problem: exit code 3.
#[derive(Debug, thiserror::Error)]
#[error("something is wrong")]
pub(crate) struct BadNews;
