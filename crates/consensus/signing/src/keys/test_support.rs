//! Helpers for tests that read key files.

use std::{fs, os::unix::fs::PermissionsExt as _, path::PathBuf};

use tempfile::TempDir;

/// Writes `content` to a file with permission bits `mode` in a new temporary directory.
///
/// # Panics
/// If the file cannot be written.
#[must_use]
#[allow(clippy::unwrap_used, reason = "only tests call this function")]
pub fn key_file(content: &str, mode: u32) -> (TempDir, PathBuf) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("key");
    fs::write(&path, content).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
    (dir, path)
}
