//! Makes changes of directories survive a power failure, and measures free space.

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

/// Returns the bytes that an unprivileged user can still write to the file system of `path`.
///
/// # Errors
/// The path does not exist, or the file system cannot tell.
pub fn free_bytes(path: &Path) -> io::Result<u64> {
    let disk = rustix::fs::statvfs(path)?;
    Ok(disk.f_bavail.saturating_mul(disk.f_frsize))
}
