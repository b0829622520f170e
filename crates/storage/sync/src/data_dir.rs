//! The subdirectories of the data directory, and crash-safe ways to move and remove them.

use std::{
    io,
    path::{Path, PathBuf},
};

use ande_util::disk::sync_parent;

/// The subdirectory of the consensus WAL.
pub const ENGINE_DIR: &str = "engine";
/// The subdirectory of the EVM state.
pub(crate) const STATE_DIR: &str = "state";
/// The subdirectory of the index of logs and addresses.
const INDEX_DIR: &str = "index";

/// Maximum length of a chain of symbolic links, as in Linux.
const MAX_LINKS: usize = 40;

/// Returns the path under which `dir` can be renamed: without a trailing slash, and after following
/// symbolic links. The last target need not exist.
pub(crate) fn resolve(dir: &Path) -> PathBuf {
    let mut path: PathBuf = dir.components().collect();
    for _ in 0..MAX_LINKS {
        let (Ok(target), Some(parent)) = (std::fs::read_link(&path), path.parent()) else { break };
        path = parent.join(target).components().collect();
    }
    match path.file_name() {
        Some(_) => path,
        // The path ends with `..`, or is `.`.
        None => path.canonicalize().unwrap_or(path),
    }
}

/// Returns the directory of the EVM state, which an operator may have linked to another disk.
pub(crate) fn state_dir(data_dir: &Path) -> PathBuf {
    resolve(&data_dir.join(STATE_DIR))
}

/// Returns the directory of the log index, which an operator may have linked to another disk.
#[must_use]
pub fn index_dir(data_dir: &Path) -> PathBuf {
    resolve(&data_dir.join(INDEX_DIR))
}

/// Durably removes the consensus WAL from a data directory.
///
/// # Errors
/// The file system fails.
pub fn remove_wal(data_dir: &Path) -> io::Result<()> {
    remove_dir(&data_dir.join(ENGINE_DIR))
}

/// Moves a directory aside until its replacement is complete.
pub(crate) fn set_aside(dir: &Path, aside: &Path) -> io::Result<()> {
    // An earlier attempt was interrupted. `aside` is the original, and `dir` is incomplete.
    if aside.exists() {
        return remove_dir(dir);
    }
    match std::fs::rename(dir, aside) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        renamed => renamed.and_then(|()| sync_parent(aside)),
    }
}

/// Removes a directory atomically: it is renamed first, so a crash leaves no partial directory
/// under its name.
pub(crate) fn remove_whole(dir: &Path) -> io::Result<()> {
    let removed = dir.with_added_extension("removed");
    remove_dir(&removed)?;
    set_aside(dir, &removed)?;
    remove_dir(&removed)
}

/// Durably removes a directory, if it exists.
///
/// # Errors
/// The file system fails.
pub fn remove_dir(dir: &Path) -> io::Result<()> {
    match std::fs::remove_dir_all(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.and_then(|()| sync_parent(dir)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_attempt_keeps_the_state_from_before_the_first() {
        let dir = tempfile::tempdir().unwrap();
        let (state, replaced) = (dir.path().join(STATE_DIR), dir.path().join("replaced"));
        for content in ["whole", "begun"] {
            std::fs::create_dir_all(state.join(content)).unwrap();
            set_aside(&state, &replaced).unwrap();
            assert!(replaced.join("whole").exists() && !state.exists());
        }
    }

    #[test]
    fn a_linked_state_is_replaced_on_its_own_disk() {
        let dir = tempfile::tempdir().unwrap();
        let disk = dir.path().join("disk");
        std::fs::create_dir_all(disk.join("old")).unwrap();
        std::os::unix::fs::symlink("disk", dir.path().join(STATE_DIR)).unwrap();
        remove_whole(&state_dir(dir.path())).unwrap();
        assert!(!disk.exists());
        assert_eq!(state_dir(dir.path()), disk);
    }
}
