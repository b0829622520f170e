//! Writes the files of a deployment.

use std::path::Path;

use eyre::{Context as _, Result};

/// Writes a file so that a crash leaves either its old or its new content.
pub(crate) fn write_durably(path: &Path, text: &str) -> Result<()> {
    let write = || {
        let draft = path.with_extension("new");
        std::fs::write(&draft, text)?;
        std::fs::File::open(&draft)?.sync_all()?;
        std::fs::rename(&draft, path)?;
        ande_util::disk::sync_parent(path)
    };
    write().wrap_err_with(|| format!("cannot write {}", path.display()))
}
