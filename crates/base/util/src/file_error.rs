//! The error of a failed file operation.

use std::{io, path::PathBuf};

/// A failed file operation: the action, the path and the I/O error.
#[derive(Debug, thiserror::Error)]
#[error("cannot {doing} {path}")]
pub struct FileError {
    doing: &'static str,
    path: PathBuf,
    source: io::Error,
}

impl FileError {
    /// Returns a closure for `map_err`. `doing` is a verb such as "read" or "create".
    pub fn when(doing: &'static str, path: impl Into<PathBuf>) -> impl FnOnce(io::Error) -> Self {
        let path = path.into();
        move |source| Self { doing, path, source }
    }
}
