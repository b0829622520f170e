//! Makes the creation, renaming and removal of files survive a power failure.

use std::{fs::File, io, path::Path};

/// Makes it durable that `path` was made, renamed or removed.
///
/// # Errors
/// Its directory cannot be opened or written.
pub fn sync_parent(path: &Path) -> io::Result<()> {
    match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => File::open(parent)?.sync_all(),
        _ => File::open(".")?.sync_all(),
    }
}
