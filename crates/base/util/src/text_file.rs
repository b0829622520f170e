//! Reads and replaces text files. Accepts UTF-8 with or without a byte-order mark, and UTF-16 with
//! a byte-order mark, which PowerShell and Notepad write.

use std::{
    io::{Error, ErrorKind, Result, Write as _},
    os::unix::fs::{MetadataExt as _, fchown},
    path::Path,
};

use rustix::process::getgroups;
use zeroize::Zeroizing;

/// Reads a text file. The buffer is zeroed on drop because the file may hold a secret.
///
/// # Errors
/// The file cannot be read or is not text in a supported encoding.
pub fn read_text(path: &Path) -> Result<Zeroizing<String>> {
    decode(&Zeroizing::new(std::fs::read(path)?))
}

/// Reads a configuration file, which may contain API keys. A systemd service that may not open the
/// file reads its credential of the same name instead.
///
/// # Errors
/// The file cannot be read or is not text in a supported encoding.
pub fn read_config(path: &Path) -> Result<Zeroizing<String>> {
    read_text(path).or_else(|error| {
        let is_denied = error.kind() == ErrorKind::PermissionDenied;
        let dir = std::env::var_os("CREDENTIALS_DIRECTORY").filter(|_| is_denied);
        let credential = dir.zip(path.file_name()).map(|(dir, name)| Path::new(&dir).join(name));
        credential.and_then(|file| read_text(&file).ok()).ok_or(error)
    })
}

/// Atomically replaces the content of a text file.
///
/// The new text goes to a temporary file, `check` receives that file's path, and the file is then
/// renamed over the old one. A symbolic link stays a link. The file keeps its permissions, and also
/// its owner if the current user may set the owner.
///
/// # Errors
/// The file cannot be written or `check` fails. The old content stays unless the rename succeeded.
pub fn replace_text<E: From<Error>>(
    path: &Path,
    text: &str,
    check: impl FnOnce(&Path) -> std::result::Result<(), E>,
) -> std::result::Result<(), E> {
    let path = path.canonicalize()?;
    let dir = path.parent().unwrap_or_else(|| Path::new("."));
    let mut draft = tempfile::NamedTempFile::new_in(dir)?;
    draft.write_all(text.as_bytes())?;
    check(draft.path())?;
    let old = std::fs::metadata(&path)?;
    let new = draft.as_file().metadata()?;
    let is_member = getgroups().map_err(Error::from)?.iter().any(|id| id.as_raw() == old.gid());
    if should_chown((new.uid(), new.gid()), (old.uid(), old.gid()), is_member) {
        // A file left to root would be unreadable for the node. Some file systems have no owners.
        let _ = fchown(draft.as_file(), Some(old.uid()), Some(old.gid()));
    }
    draft.as_file().set_permissions(old.permissions())?;
    draft.as_file().sync_all()?;
    draft.persist(&path).map_err(Error::from)?;
    Ok(crate::disk::sync_parent(&path)?)
}

/// Returns whether changing a new file's user and group from `new` to `old` is needed and can
/// succeed. A seccomp filter such as systemd's `~@privileged` kills a process that merely tries.
/// `is_member` says whether the process belongs to the old group.
fn should_chown(new: (u32, u32), old: (u32, u32), is_member: bool) -> bool {
    new != old && (new.0 == 0 || (new.0 == old.0 && is_member))
}

/// Decodes the content of a text file that was read or downloaded with a size limit, and drops a
/// byte-order mark.
///
/// # Errors
/// The bytes are not text in a supported encoding.
pub fn decode(bytes: &[u8]) -> Result<Zeroizing<String>> {
    let (text, _, is_damaged) = encoding_rs::UTF_8.decode(bytes);
    if is_damaged {
        let what = "the file is neither UTF-8 nor UTF-16 with a byte-order mark; save it as \
                    UTF-8, or decompress it";
        return Err(Error::new(ErrorKind::InvalidData, what));
    }
    Ok(Zeroizing::new(text.into_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replaced_file_keeps_link_permissions_and_owner() {
        use std::{
            fs,
            os::unix::fs::{PermissionsExt as _, chown, symlink},
        };
        let dir = tempfile::tempdir().unwrap();
        let (file, link) = (dir.path().join("file"), dir.path().join("link"));
        fs::write(&file, "old").unwrap();
        symlink(&file, &link).unwrap();
        fs::set_permissions(&file, fs::Permissions::from_mode(0o640)).unwrap();
        if fs::metadata(&file).unwrap().uid() == 0 {
            chown(&file, Some(1), Some(1)).unwrap();
        }
        let rights = || fs::metadata(&file).map(|it| (it.mode(), it.uid(), it.gid())).unwrap();
        let before = rights();
        replace_text(&link, "new", |_| Result::Ok(())).unwrap();
        assert_eq!((rights(), fs::read_to_string(&file).unwrap()), (before, "new".into()));
        assert!(link.is_symlink());
    }

    #[test]
    fn the_encodings_of_common_editors_are_read() {
        let text = "name = \"é\"\r\n";
        let utf16: Vec<u16> = text.encode_utf16().collect();
        let little: Vec<u8> = utf16.iter().flat_map(|unit| unit.to_le_bytes()).collect();
        let big: Vec<u8> = utf16.iter().flat_map(|unit| unit.to_be_bytes()).collect();
        for bytes in [
            text.as_bytes().to_vec(),
            [b"\xef\xbb\xbf", text.as_bytes()].concat(),
            [b"\xff\xfe", &little[..]].concat(),
            [b"\xfe\xff", &big[..]].concat(),
        ] {
            assert_eq!(**decode(&bytes).unwrap(), *text, "{bytes:x?}");
        }
        let error = decode(b"name = \"\xe9\"").unwrap_err().to_string();
        assert!(error.contains("save it as UTF-8"), "{error}");
    }

    #[test]
    fn chown_is_attempted_only_where_it_is_needed_and_permitted() {
        for (new, old, expected) in [
            ((7, 7), (7, 7), false),
            ((0, 0), (0, 0), false),
            ((7, 7), (0, 0), false),
            ((7, 7), (7, 0), false),
            ((7, 7), (7, 20), true),
            ((0, 0), (7, 7), true),
        ] {
            assert_eq!(should_chown(new, old, old.1 == 20), expected, "{new:?} {old:?}");
        }
    }
}
