//! The file with the bearer token for a node's `admin_*` methods.

use std::{io::ErrorKind, path::Path};

use zeroize::Zeroizing;

use crate::keys::{KeyFileError, create_password, read_secret};

/// Name of the token file that `ande init` or a node writes, and of the systemd credential.
pub const ADMIN_TOKEN_FILE: &str = "admin.token";
/// Minimum length of a token.
const MIN_LENGTH: usize = 16;

/// Reads an admin token. A systemd service that may not open the file reads its credential
/// [`ADMIN_TOKEN_FILE`] instead.
///
/// # Errors
/// The file cannot be read, other users can access it, or it holds no valid token.
pub fn read_admin_token(path: &Path) -> Result<Zeroizing<String>, KeyFileError> {
    let text = match (read_secret(path), std::env::var_os("CREDENTIALS_DIRECTORY")) {
        (Err(KeyFileError::Read { source, .. }), Some(credentials))
            if source.kind() == ErrorKind::PermissionDenied =>
        {
            // The unit passes an empty credential if /etc/ande has no token.
            let credential = read_secret(&Path::new(&credentials).join(ADMIN_TOKEN_FILE));
            let credential = credential.ok().filter(|text| !text.trim().is_empty());
            credential.ok_or_else(|| KeyFileError::Read { path: path.into(), source })?
        }
        (text, _) => text?,
    };
    let token = text.trim();
    if token.len() < MIN_LENGTH || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        let expected = "expected a token of at least 16 ASCII characters without spaces, such as \
                        the output of `openssl rand -hex 16`";
        return Err(KeyFileError::Format { path: path.into(), expected });
    }
    Ok(Zeroizing::new(token.to_owned()))
}

/// Reads the token that a node keeps for itself. Generates a new one if the file is missing, is
/// damaged or was open to other users.
///
/// # Errors
/// The file cannot be written.
pub fn own_admin_token(path: &Path) -> Result<Zeroizing<String>, KeyFileError> {
    read_admin_token(path).or_else(|_| {
        // If the old file stays, the next step reports it.
        let _ = std::fs::remove_file(path);
        create_password(path)?;
        read_admin_token(path)
    })
}

#[cfg(test)]
mod tests {
    use std::{fs, os::unix::fs::PermissionsExt as _};

    use super::*;
    use crate::keys::write_secret;

    #[test]
    fn a_node_keeps_its_own_token_unless_others_could_read_it() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join(ADMIN_TOKEN_FILE);
        let first = own_admin_token(&file).unwrap();
        assert_eq!(own_admin_token(&file).unwrap(), first);
        fs::set_permissions(&file, fs::Permissions::from_mode(0o644)).unwrap();
        let second = own_admin_token(&file).unwrap();
        assert!(second != first && second == read_admin_token(&file).unwrap());
    }

    #[test]
    fn empty_short_and_multiline_tokens_are_rejected() {
        let read = |text: &str| {
            let dir = tempfile::tempdir().unwrap();
            let file = dir.path().join(ADMIN_TOKEN_FILE);
            write_secret(&file, text).unwrap();
            read_admin_token(&file).ok().map(|token| token.to_string())
        };
        assert_eq!(read("0123456789abcdef\r\n").as_deref(), Some("0123456789abcdef"));
        assert_eq!(["", "\n", "short", "0123456789\nabcdef"].map(read), [None, None, None, None]);
    }
}
