//! Writes the files of a local network.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path};

use eyre::{Context as _, Result};
use serde::Serialize;

/// Writes a JSON file so that a reader sees either the old or the new one.
pub(crate) fn write_json(path: &Path, value: &impl Serialize) -> Result<()> {
    let new = path.with_extension("json.new");
    fs::write(&new, format!("{}\n", serde_json::to_string_pretty(value)?))?;
    fs::rename(&new, path)?;
    Ok(())
}

pub(crate) fn make_public(dir: &Path) -> Result<()> {
    fs::create_dir_all(dir)?;
    set_mode(dir, 0o755)
}

/// Writes a world-readable file, regardless of the umask.
pub(crate) fn write_public(path: &Path, text: &str) -> Result<()> {
    fs::write(path, text).wrap_err_with(|| format!("cannot write {}", path.display()))?;
    set_mode(path, 0o644)
}

pub(crate) fn set_mode(path: &Path, mode: u32) -> Result<()> {
    fs::set_permissions(path, fs::Permissions::from_mode(mode))
        .wrap_err_with(|| format!("cannot set the mode of {}", path.display()))
}
