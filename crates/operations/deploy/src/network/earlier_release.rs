//! Recognizes the files of a network that this release cannot have deployed.

use std::path::Path;

use ande_config::NetworkFile;
use eyre::{Result, ensure};

use super::launch::ADMIN_KEY;

/// Fails if the `network.json` beside `file` names no admin. This check comes first, because
/// such a network's `network.toml` may have values that this release rejects.
pub(super) fn reject(file: &Path) -> Result<()> {
    let path = file.with_file_name(NetworkFile::NAME);
    // The caller reports a file that it needs and cannot read.
    let Ok(NetworkFile { contracts, .. }) = NetworkFile::read(&path) else { return Ok(()) };
    ensure!(
        contracts.others.contains_key(ADMIN_KEY),
        "{} names no admin, so an earlier release deployed this network; run this \
         command with that release, or use another directory for a new network",
        path.display()
    );
    Ok(())
}
