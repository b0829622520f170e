//! Builds a data directory under a temporary name (a draft) and renames it when it is complete.

use std::{
    io,
    path::{Path, PathBuf},
};

use ande_keys::FileError;
use ande_store::sync_parent;

/// A new data directory cannot be created.
#[derive(Debug, thiserror::Error)]
pub enum DataDirError {
    /// The directory is not empty.
    #[error(
        "the data directory {0} is not empty: move it away, and leave the slashing protection \
         file where it is"
    )]
    Occupied(PathBuf),
    /// The directory is a mount point, or its parent is not writable.
    #[error(
        "the data directory {0} is a mount point, or its parent is not writable. The new \
         directory is built beside it, so set data_dir to a subdirectory of it"
    )]
    Immovable(PathBuf),
    /// A file operation failed.
    #[error(transparent)]
    File(#[from] FileError),
}

/// Rejects a directory that is not empty or cannot be replaced by a rename.
pub(crate) fn check_vacant(dir: &Path) -> Result<(), DataDirError> {
    match std::fs::read_dir(dir).map(|mut entries| entries.next().is_none()) {
        Ok(true) => check_movable(dir),
        Ok(false) => Err(DataDirError::Occupied(dir.into())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(FileError::when("read", dir)(error).into()),
    }
}

fn check_movable(dir: &Path) -> Result<(), DataDirError> {
    use io::ErrorKind::{PermissionDenied, ReadOnlyFilesystem, ResourceBusy};

    let (place, aside) = (place(dir), draft_of(dir, "empty"));
    match std::fs::rename(&place, &aside).and_then(|()| std::fs::rename(&aside, &place)) {
        Err(error)
            if matches!(error.kind(), ResourceBusy | PermissionDenied | ReadOnlyFilesystem) =>
        {
            Err(DataDirError::Immovable(dir.into()))
        }
        moved => Ok(moved.map_err(FileError::when("replace", dir))?),
    }
}

/// Returns the path of the draft, which is on the same file system as the final directory.
pub(crate) fn draft_of(dir: &Path, ending: &str) -> PathBuf {
    place(dir).with_added_extension(ending)
}

/// Returns the target of `dir` if it is a symbolic link, and `dir` otherwise. The target need not
/// exist.
fn place(dir: &Path) -> PathBuf {
    match (std::fs::read_link(dir), dir.parent()) {
        (Ok(target), Some(parent)) => parent.join(target).components().collect(),
        _ => dir.to_owned(),
    }
}

/// Durably renames the finished draft to its final name.
pub(crate) fn publish(draft: &Path, dir: &Path) -> Result<(), DataDirError> {
    let (draft, dir) = (&place(draft), &place(dir));
    std::fs::rename(draft, dir).map_err(FileError::when("put the new data directory at", dir))?;
    Ok(sync_parent(dir).map_err(FileError::when("sync the parent directory of", dir))?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_leads_to_the_new_directory() {
        let dir = tempfile::tempdir().unwrap();
        let (link, disk) = (dir.path().join("data"), dir.path().join("disk"));
        std::fs::create_dir_all(disk.join("chain")).unwrap();
        std::os::unix::fs::symlink("disk/chain/", &link).unwrap();
        check_vacant(&link).unwrap();
        let draft = draft_of(&link, "new");
        assert_eq!(draft, disk.join("chain.new"));
        std::fs::create_dir_all(draft.join("state")).unwrap();
        publish(&draft, &link).unwrap();
        assert!(link.is_symlink() && link.join("state").exists());
    }

    #[test]
    fn only_an_empty_place_is_taken() {
        let dir = tempfile::tempdir().unwrap();
        check_vacant(dir.path()).unwrap();
        check_vacant(&dir.path().join("nowhere")).unwrap();
        std::fs::write(dir.path().join("lock"), "").unwrap();
        let refused = check_vacant(dir.path());
        assert!(matches!(refused, Err(DataDirError::Occupied(_))), "{refused:?}");
    }
}
