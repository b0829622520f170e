//! Key files. They are created with mode 0600 and rejected if other users can access them.

use std::{
    fs::OpenOptions,
    io::Write as _,
    os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
};

use ande_primitives::{KeyError, NodeKey, ValidatorKey};
use ande_util::{secrets::is_secret, text_file::read_text};
use ed25519_dalek::pkcs8::{
    DecodePrivateKey as _, EncodePrivateKey as _, KeypairBytes, spki::der::pem::LineEnding,
};
use eth_keystore::KeystoreError;
use rand::Rng as _;
use zeroize::Zeroizing;

use crate::keys::key_text::{digits, hex_key, is_keystore};

/// Directory where a supervisor mounts secrets. The supervisor controls access, so file modes there
/// are not checked.
const SECRET_MOUNT: &str = "/run/secrets";

/// A key file cannot be used. The node exits with code 77.
#[derive(Debug, thiserror::Error)]
pub enum KeyFileError {
    /// The file cannot be read.
    #[error("key file {path} cannot be read")]
    Read {
        /// The file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: std::io::Error,
    },
    /// The path is itself a key or token. This error omits the path, unlike all others.
    #[error(
        "a key or token was given instead of a file path: write it to a file and give the path"
    )]
    NotAFile,
    /// The file cannot be written, or it already exists. A key is never overwritten.
    #[error("key file {path} cannot be created")]
    Write {
        /// The file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: std::io::Error,
    },
    /// Other users can access the file.
    #[error("key file {path} has mode {mode:03o}: others can read it; run: chmod 600 {path}")]
    Permissions {
        /// The file.
        path: PathBuf,
        /// The file's permission bits.
        mode: u32,
    },
    /// The content is not in the expected format.
    #[error("{path}: {expected}")]
    Format {
        /// The file or other source of the key.
        path: PathBuf,
        /// A description of the expected content.
        expected: &'static str,
    },
    /// The number is not a valid secp256k1 private key.
    #[error("{path} does not contain a valid private key")]
    Key {
        /// The file or other source of the key.
        path: PathBuf,
        /// The cause.
        #[source]
        source: KeyError,
    },
    /// The file is a keystore, and no password is configured.
    #[error(
        "{path} is a keystore; set keys.validator_password, keys.poster_password, \
         attester.key_password or a signer's password_file to the file that contains its \
         password"
    )]
    NoPassword {
        /// The file.
        path: PathBuf,
    },
    /// Decryption failed, and the password has leading or trailing whitespace, which other tools
    /// trim.
    #[error(
        "cannot decrypt keystore {path}; the password begins or ends with white space, check that \
         this is intended"
    )]
    PaddedPassword {
        /// The file.
        path: PathBuf,
    },
    /// The keystore cannot be decrypted.
    #[error("cannot decrypt keystore {path}: the password is wrong or the file is corrupt")]
    Keystore {
        /// The file.
        path: PathBuf,
        /// The cause.
        #[source]
        source: KeystoreError,
    },
}

/// Reads a secp256k1 key: 64 hexadecimal digits.
///
/// # Errors
/// A [`KeyFileError`] that tells the operator what to fix.
pub fn read_validator_key(path: &Path) -> Result<ValidatorKey, KeyFileError> {
    parse_validator_key(&read_secret(path)?, path)
}

/// Parses a secp256k1 key like [`read_validator_key`]. Errors name `origin` as the source.
///
/// # Errors
/// A [`KeyFileError`] that tells the operator what to fix.
pub fn parse_validator_key(text: &str, origin: &Path) -> Result<ValidatorKey, KeyFileError> {
    let expected = if is_keystore(text) {
        "this is a keystore; expected a secp256k1 private key as 64 hexadecimal digits"
    } else {
        "expected a secp256k1 private key as 64 hexadecimal digits"
    };
    let bytes =
        hex_key(text).ok_or_else(|| KeyFileError::Format { path: origin.into(), expected })?;
    ValidatorKey::from_bytes(&bytes)
        .map_err(|source| KeyFileError::Key { path: origin.into(), source })
}

/// Reads an ed25519 key: 64 hexadecimal digits of seed, or PKCS#8 PEM as OpenSSL writes it.
///
/// # Errors
/// A [`KeyFileError`] that tells the operator what to fix.
pub fn read_node_key(path: &Path) -> Result<NodeKey, KeyFileError> {
    parse_node_key(&read_secret(path)?, path)
}

/// Parses an ed25519 key like [`read_node_key`]. Errors name `origin` as the source.
///
/// # Errors
/// A [`KeyFileError`] that tells the operator what to fix.
pub fn parse_node_key(text: &str, origin: &Path) -> Result<NodeKey, KeyFileError> {
    if text.trim_start().starts_with("-----BEGIN") {
        // Copying and pasting often adds spaces at the ends of lines.
        let lines: Vec<&str> =
            text.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
        let pem = Zeroizing::new(lines.join("\n"));
        let key = ed25519_dalek::SigningKey::from_pkcs8_pem(&pem);
        if let Ok(key) = key {
            return Ok(NodeKey::from_seed(&Zeroizing::new(key.to_bytes())));
        }
    } else if let Some(seed) = hex_key(text) {
        return Ok(NodeKey::from_seed(&seed));
    }
    Err(KeyFileError::Format {
        path: origin.into(),
        expected: "expected an ed25519 private key as 64 hexadecimal digits or PKCS#8 PEM",
    })
}

/// Reads the Engine API JWT secret of an execution client: 64 hexadecimal digits.
///
/// # Errors
/// A [`KeyFileError`] that tells the operator what to fix.
pub fn read_jwt_secret<T, E>(
    path: &Path,
    from_hex: impl FnOnce(&str) -> Result<T, E>,
) -> Result<T, KeyFileError> {
    from_hex(digits(&read_secret(path)?)).map_err(|_| KeyFileError::Format {
        path: path.into(),
        expected: "expected the execution client's JWT secret as 64 hexadecimal digits",
    })
}

/// Reads a password: the whole file without trailing line breaks.
///
/// # Errors
/// A [`KeyFileError`] that tells the operator what to fix.
pub fn read_password(path: &Path) -> Result<Zeroizing<String>, KeyFileError> {
    if matches!(path.try_exists(), Ok(false)) {
        // The name is omitted, because it may be the password.
        let dir = path.ancestors().find(|dir| dir.exists()).unwrap_or_else(|| Path::new("."));
        let expected = "there is no such password or PIN file; give the path of a file that \
                        contains the secret, not the secret itself";
        return Err(KeyFileError::Format { path: dir.into(), expected });
    }
    let mut text = read_secret(path)?;
    let length = text.trim_end_matches(['\r', '\n']).len();
    text.truncate(length);
    Ok(text)
}

/// Generates a random secp256k1 key.
#[must_use]
pub fn random_validator_key() -> ValidatorKey {
    loop {
        // A random 256-bit number is an invalid key with a probability of about 2^-128.
        if let Ok(key) = ValidatorKey::from_bytes(&random()) {
            return key;
        }
    }
}

/// Generates a random ed25519 key.
#[must_use]
pub fn random_node_key() -> NodeKey {
    NodeKey::from_seed(&random())
}

/// Generates a secp256k1 key and writes it to a new file as 64 hexadecimal digits.
///
/// # Errors
/// [`KeyFileError::Write`], also when the file exists.
pub fn create_validator_key(path: &Path) -> Result<ValidatorKey, KeyFileError> {
    let key = random_validator_key();
    write_validator_key(path, &key)?;
    Ok(key)
}

/// Writes a secp256k1 key into a new file of 64 hexadecimal digits.
///
/// # Errors
/// [`KeyFileError::Write`], also when the file exists.
pub fn write_validator_key(path: &Path, key: &ValidatorKey) -> Result<(), KeyFileError> {
    let secret = Zeroizing::new(<[u8; 32]>::from(key.signing_key().to_bytes()));
    let digits = Zeroizing::new(hex::encode(*secret));
    write_secret(path, &Zeroizing::new(format!("{}\n", *digits)))
}

/// Generates an ed25519 key and writes it to a new file as PKCS#8 PEM.
///
/// # Errors
/// [`KeyFileError::Write`], also when the file exists.
pub fn create_node_key(path: &Path) -> Result<NodeKey, KeyFileError> {
    let key = random_node_key();
    write_node_key(path, &key)?;
    Ok(key)
}

/// Writes an ed25519 key to a new file as PKCS#8 PEM that every OpenSSL version can read.
///
/// # Errors
/// [`KeyFileError::Write`], also when the file exists.
pub fn write_node_key(path: &Path, key: &NodeKey) -> Result<(), KeyFileError> {
    // Omit the public key: OpenSSL before 3.2 cannot read the form that includes it.
    let pem = KeypairBytes { secret_key: *key.seed(), public_key: None }
        .to_pkcs8_pem(LineEnding::LF)
        .map_err(|_| KeyFileError::Format { path: path.into(), expected: "cannot be encoded" })?;
    write_secret(path, &pem)
}

/// Generates a password of 32 hexadecimal digits and writes it to a new file.
///
/// # Errors
/// [`KeyFileError::Write`], also when the file exists.
pub fn create_password(path: &Path) -> Result<(), KeyFileError> {
    let digits = Zeroizing::new(hex::encode(&random()[..16]));
    write_secret(path, &digits)
}

fn random() -> Zeroizing<[u8; 32]> {
    let mut bytes = Zeroizing::new([0u8; 32]);
    rand::rng().fill_bytes(bytes.as_mut_slice());
    bytes
}

/// Returns the default path of the slashing protection file for a validator key file.
#[must_use]
pub fn guard_beside(key_file: &Path) -> PathBuf {
    key_file.with_added_extension("guard")
}

/// Writes a new file with mode 0600.
///
/// # Errors
/// [`KeyFileError::Write`], also when the file exists.
pub fn write_secret(path: &Path, text: &str) -> Result<(), KeyFileError> {
    let write = || {
        let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
        // Half a file, as on a full disk, would make every later attempt fail.
        let written = file.write_all(text.as_bytes()).and_then(|()| file.sync_all());
        written.inspect_err(|_| drop(std::fs::remove_file(path)))?;
        ande_util::disk::sync_parent(path)
    };
    write().map_err(|source| KeyFileError::Write { path: path.into(), source })
}

/// Reads a secret file after checking that no other user can access it.
///
/// # Errors
/// [`KeyFileError::Read`], [`KeyFileError::NotAFile`] and [`KeyFileError::Permissions`].
pub fn read_secret(path: &Path) -> Result<Zeroizing<String>, KeyFileError> {
    if is_secret(path) {
        return Err(KeyFileError::NotAFile);
    }
    let failed = |source| KeyFileError::Read { path: path.into(), source };
    check_permissions(path).map_err(failed)??;
    read_text(path).map_err(failed)
}

fn check_permissions(path: &Path) -> std::io::Result<Result<(), KeyFileError>> {
    let mode = std::fs::metadata(path)?.permissions().mode() & 0o777;
    let mounted = path.starts_with(SECRET_MOUNT)
        || std::env::var_os("CREDENTIALS_DIRECTORY").is_some_and(|dir| path.starts_with(dir));
    if mode & 0o077 != 0 && !mounted {
        return Ok(Err(KeyFileError::Permissions { path: path.into(), mode }));
    }
    Ok(Ok(()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keys::test_support::key_file;

    #[test]
    fn a_secret_in_place_of_its_file_is_not_shown() {
        let key = "ab".repeat(32);
        for secret in [&format!("0x{key}"), &key, "eyJhbGciOiJIUzI1NiJ9.e30.c2ln"] {
            let error = read_secret(&Path::new("/etc/ande").join(secret)).unwrap_err();
            assert!(matches!(error, KeyFileError::NotAFile), "{error}");
        }
        let (dir, path) = key_file("1", 0o600);
        std::fs::rename(path, dir.path().join(&key)).unwrap();
        assert_eq!(*read_secret(&dir.path().join(&key)).unwrap(), "1", "a file may have any name");
    }

    #[test]
    fn hex_keys_are_read_with_and_without_prefix() {
        let digits = "ac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80";
        for content in [
            digits.to_owned(),
            format!("0x{digits}\n"),
            format!("0X{}\r\n", digits.to_uppercase()),
            format!("\u{feff}\"{digits}\""),
            format!("PRIVATE_KEY = '0x{digits}'\n"),
        ] {
            let (_dir, path) = key_file(&content, 0o600);
            let key = read_validator_key(&path).unwrap();
            assert_eq!(key.address().to_string(), "0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266");
            assert!(read_node_key(&path).is_ok());
        }
    }

    #[test]
    fn openssl_pem_is_a_node_key() {
        let pem = "-----BEGIN PRIVATE KEY-----\n\
                   MC4CAQAwBQYDK2VwBCIEIJ1hsZ3v/VpguoRK9JLsLMREScVpezJpGXA7rAMcrn9g\n\
                   -----END PRIVATE KEY-----\n";
        for text in [pem.to_owned(), pem.replace('\n', "  \r\n")] {
            let (_dir, path) = key_file(&text, 0o600);
            assert_eq!(
                read_node_key(&path).unwrap().id().to_string(),
                "0xd75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a"
            );
        }
    }

    #[test]
    fn a_file_readable_by_others_is_refused_with_the_remedy() {
        let (_dir, path) = key_file(&"11".repeat(32), 0o644);
        let error = read_validator_key(&path).unwrap_err().to_string();
        assert!(error.contains("chmod 600"), "{error}");
        assert!(matches!(
            read_jwt_secret(&path, str::parse::<alloy_primitives::B256>),
            Err(KeyFileError::Permissions { .. })
        ));
    }

    #[test]
    fn made_keys_are_read_and_never_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let (validator, node) = (dir.path().join("validator.key"), dir.path().join("node.key"));
        let address = create_validator_key(&validator).unwrap().address();
        let id = create_node_key(&node).unwrap().id();
        let before = std::fs::read(&validator).unwrap();
        assert!(matches!(create_validator_key(&validator), Err(KeyFileError::Write { .. })));
        assert!(matches!(create_node_key(&node), Err(KeyFileError::Write { .. })));
        assert_eq!(std::fs::read(&validator).unwrap(), before);
        assert_eq!(read_validator_key(&validator).unwrap().address(), address);
        assert_eq!(read_node_key(&node).unwrap().id(), id);
        for file in [validator, node] {
            assert_eq!(std::fs::metadata(file).unwrap().permissions().mode() & 0o777, 0o600);
        }
    }

    #[test]
    fn nonsense_is_refused() {
        for content in ["", "zz", &"00".repeat(32), &"11".repeat(31), &"ff".repeat(32)] {
            let (_dir, path) = key_file(content, 0o600);
            assert!(read_validator_key(&path).is_err(), "{content}");
        }
        for content in ["", "zz", &"11".repeat(31)] {
            let (_dir, path) = key_file(content, 0o600);
            let error = read_jwt_secret(&path, str::parse::<alloy_primitives::B256>)
                .unwrap_err()
                .to_string();
            assert!(error.contains("64 hexadecimal digits"), "{error}");
        }
    }
}
