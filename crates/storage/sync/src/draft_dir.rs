//! Builds a data directory under a temporary name (a draft) and renames it when it is complete.

use std::{
    io,
    path::{Path, PathBuf},
};

use ande_util::{disk::sync_parent, file_error::FileError};

use crate::data_dir::resolve;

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
    let names = std::fs::read_dir(dir).and_then(|entries| {
        entries.take(2).map(|entry| Ok(entry?.file_name())).collect::<io::Result<Vec<_>>>()
    });
    match names.as_deref() {
        Ok([]) => {
            let aside = draft_of(dir, "empty");
            move_aside(dir, &aside)?;
            publish(&aside, dir)
        }
        // The root of a new ext4 file system.
        Ok([name]) if name == "lost+found" => Err(DataDirError::Immovable(dir.into())),
        Ok(_) => Err(DataDirError::Occupied(dir.into())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(_) => Ok(names.map(drop).map_err(FileError::when("read", dir))?),
    }
}

/// Durably renames a data directory to a [draft](draft_of).
pub(crate) fn move_aside(dir: &Path, draft: &Path) -> Result<(), DataDirError> {
    use io::ErrorKind::{CrossesDevices, PermissionDenied, ReadOnlyFilesystem, ResourceBusy};

    match std::fs::rename(resolve(dir), draft).and_then(|()| sync_parent(draft)) {
        Err(error)
            if matches!(
                error.kind(),
                ResourceBusy | PermissionDenied | ReadOnlyFilesystem | CrossesDevices
            ) =>
        {
            Err(DataDirError::Immovable(dir.into()))
        }
        moved => Ok(moved.map_err(FileError::when("replace", dir))?),
    }
}

/// Returns the path of the draft, which is on the same file system as the final directory.
pub(crate) fn draft_of(dir: &Path, ending: &str) -> PathBuf {
    resolve(dir).with_added_extension(ending)
}

/// Durably renames the finished draft to its final name.
pub(crate) fn publish(draft: &Path, dir: &Path) -> Result<(), DataDirError> {
    let dir = &resolve(dir);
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
        std::assert_matches!(refused, Err(DataDirError::Occupied(_)));
    }

    #[test]
    fn every_spelling_of_a_directory_leads_to_the_same_draft() {
        for spelling in ["disk/", "disk/.", "link/", "link/.", "link//", "far", "far/", "slash/"] {
            let dir = tempfile::tempdir().unwrap();
            let at = |name: &str| dir.path().join(name);
            std::fs::create_dir(at("disk")).unwrap();
            for (link, target) in [("link", "disk"), ("far", "link"), ("slash", "link/")] {
                std::os::unix::fs::symlink(target, at(link)).unwrap();
            }
            let data = at(spelling);
            check_vacant(&data).unwrap();
            let draft = draft_of(&data, "new");
            assert_eq!(draft, at("disk.new"), "{spelling}");
            std::fs::create_dir_all(draft.join("state")).unwrap();
            publish(&draft, &data).unwrap();
            assert!(at("far").is_symlink() && at("far/state").exists(), "{spelling}");
        }
    }

    #[test]
    fn the_root_of_a_new_file_system_is_reported_as_a_mount_point() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("lost+found")).unwrap();
        assert!(matches!(check_vacant(dir.path()), Err(DataDirError::Immovable(_))));
    }
}
