//! Web3 Secret Storage (version 3) keystores: a secp256k1 key encrypted with a password.

mod encrypt;

use std::{
    fs::Permissions,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

use ande_primitives::ValidatorKey;
use eth_keystore::{EthKeystore, KdfparamsType};
use zeroize::Zeroizing;

use crate::keys::{
    key_text::is_keystore,
    keyfile::{
        KeyFileError, parse_validator_key, random_validator_key, read_password, read_secret,
        write_secret, write_validator_key,
    },
};

/// Maximum size of a keystore file. Real keystores take about half a kilobyte.
const MAX_BYTES: usize = 16 << 10;
/// The supported version of the format.
const VERSION: u8 = 3;
/// Length of the derived key and of the encrypted private key.
const KEY_BYTES: usize = 32;
/// Length of the cipher's initialization vector.
const IV_BYTES: usize = 16;
/// Maximum memory that a keystore's scrypt parameters may require. geth's default takes 256 MiB.
const MAX_SCRYPT_BYTES: u64 = 1 << 30;
/// Maximum scrypt parameter `p`. Wallets write 1 to 8.
const MAX_SCRYPT_PASSES: u32 = 16;
/// Maximum number of PBKDF2 iterations. Wallets write 262,144.
const MAX_PBKDF2_PASSES: u32 = 10_000_000;
/// Name of the temporary file that `eth-keystore` reads.
const DRAFT: &str = "draft";
/// Placeholder for a missing `id`, which `eth-keystore` requires.
const NO_ID: &str = "00000000-0000-0000-0000-000000000000";

/// The location of a secp256k1 key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyConfig {
    /// The key file: 64 hexadecimal digits, or a keystore.
    pub file: PathBuf,
    /// The file with the keystore's password, or `None` for an unencrypted key.
    pub password: Option<PathBuf>,
}

impl KeyConfig {
    /// Checks that [`write_configured_key`] can create the file, by writing a throwaway key beside
    /// it.
    ///
    /// # Errors
    /// The password is unreadable or weak, or the directory is not writable.
    pub fn check_writable(&self) -> Result<(), KeyFileError> {
        let dir = tempfile::tempdir_in(self.file.with_file_name("."))
            .map_err(|source| KeyFileError::Write { path: self.file.clone(), source })?;
        let trial = Self { file: dir.path().join(DRAFT), password: self.password.clone() };
        write_configured_key(&trial, &random_validator_key()).map_err(|mut error| {
            if let KeyFileError::Format { path, .. } | KeyFileError::Write { path, .. } = &mut error
                && *path == trial.file
            {
                path.clone_from(&self.file);
            }
            error
        })
    }
}

/// Reads a secp256k1 key from a keystore as `cast wallet` and geth write it.
///
/// # Errors
/// A [`KeyFileError`] that tells the operator what to fix, also for a wrong password.
pub fn read_keystore(path: &Path, password: &str) -> Result<ValidatorKey, KeyFileError> {
    let text = usual_form(&read_secret(path)?);
    if let Err(expected) = check(&text) {
        return Err(KeyFileError::Format { path: path.into(), expected });
    }
    // `eth-keystore` can only read from a file.
    let unread = |source| KeyFileError::Read { path: path.into(), source };
    let dir = scratch().map_err(unread)?;
    let copy = dir.path().join(DRAFT);
    std::fs::write(&copy, text).map_err(unread)?;
    let failed = |source| match password.trim() == password {
        true => KeyFileError::Keystore { path: path.into(), source },
        false => KeyFileError::PaddedPassword { path: path.into() },
    };
    let bytes = Zeroizing::new(eth_keystore::decrypt_key(copy, password).map_err(failed)?);
    let bytes: &[u8; KEY_BYTES] = bytes.as_slice().try_into().map_err(|_| {
        let expected = "expected a keystore with a key of 32 bytes";
        KeyFileError::Format { path: path.into(), expected }
    })?;
    ValidatorKey::from_bytes(bytes)
        .map_err(|source| KeyFileError::Key { path: path.into(), source })
}

/// Reads a configured key: 64 hexadecimal digits, or a keystore with its password.
///
/// # Errors
/// A [`KeyFileError`] that tells the operator what to fix. A password for an unencrypted key is an
/// error too, because the operator evidently believes that the key is encrypted.
pub fn read_configured_key(key: &KeyConfig) -> Result<ValidatorKey, KeyFileError> {
    let path = key.file.as_path();
    let text = read_secret(path)?;
    match (is_keystore(&text), &key.password) {
        (true, Some(password)) => read_keystore(path, &read_password(password)?),
        (true, None) => Err(KeyFileError::NoPassword { path: path.into() }),
        (false, None) => parse_validator_key(&text, path),
        (false, Some(_)) => {
            let expected = "this file is not a keystore, but the configuration has a password for \
                            it";
            Err(KeyFileError::Format { path: path.into(), expected })
        }
    }
}

/// Writes a key to a new file, as a keystore if `config` has a password.
///
/// # Errors
/// The password is unreadable or weak, or [`KeyFileError::Write`], also when the file exists.
pub fn write_configured_key(config: &KeyConfig, key: &ValidatorKey) -> Result<(), KeyFileError> {
    match &config.password {
        Some(password) => write_keystore(&config.file, key, &read_password(password)?),
        None => write_validator_key(&config.file, key),
    }
}

/// Writes a key into a new keystore with mode 0600, at the key derivation cost that geth uses.
///
/// # Errors
/// The password is trivial, or [`KeyFileError::Write`], also when the file exists.
pub fn write_keystore(path: &Path, key: &ValidatorKey, password: &str) -> Result<(), KeyFileError> {
    if encrypt::is_trivial(password) {
        let expected = "the password is too easy to guess for a new keystore; use at least 8 varied \
                        characters, such as the output of `head -c 16 /dev/urandom | base64`";
        return Err(KeyFileError::Format { path: path.into(), expected });
    }
    let text = encrypt::encrypt(key, password)
        .map_err(|source| KeyFileError::Keystore { path: path.into(), source })?;
    write_secret(path, &text)
}

/// Creates a private temporary directory. Falls back to `/dev/shm` for containers with a read-only
/// file system.
fn scratch() -> std::io::Result<tempfile::TempDir> {
    let mut private = tempfile::Builder::new();
    private.permissions(Permissions::from_mode(0o700));
    private.tempdir().or_else(|error| {
        private.tempdir_in("/dev/shm").map_err(|_| {
            std::io::Error::other(format!(
                "a keystore needs a writable temporary directory; set TMPDIR: {error}"
            ))
        })
    })
}

/// Normalizes a keystore to geth's form. ethers.js writes `Crypto` instead of `crypto`, and some
/// wallets omit `id`.
fn usual_form(text: &str) -> String {
    let parsed = (text.len() <= MAX_BYTES).then(|| serde_json::from_str(text));
    let Some(Ok(mut members)): Option<Result<serde_json::Map<_, _>, _>> = parsed else {
        return text.to_owned();
    };
    if let Some(crypto) = members.remove("Crypto") {
        members.entry("crypto").or_insert(crypto);
    }
    members.entry("id").or_insert_with(|| NO_ID.into());
    serde_json::Value::Object(members).to_string()
}

/// Rejects parameters that would make `eth-keystore` panic, run for hours or exhaust memory.
fn check(text: &str) -> Result<(), &'static str> {
    const EXPECTED: &str = "expected a Web3 keystore (JSON, version 3)";
    if text.len() > MAX_BYTES {
        return Err(EXPECTED);
    }
    let keystore: EthKeystore = serde_json::from_str(text).map_err(|_| EXPECTED)?;
    let crypto = &keystore.crypto;
    if keystore.version != VERSION || crypto.cipher != "aes-128-ctr" {
        return Err("expected a Web3 keystore of version 3 with the cipher aes-128-ctr");
    }
    if (crypto.ciphertext.len(), crypto.cipherparams.iv.len()) != (KEY_BYTES, IV_BYTES) {
        return Err(
            "expected a keystore with a key of 32 bytes and an initialization vector of 16 bytes",
        );
    }
    let (length, is_bounded) = match &crypto.kdfparams {
        KdfparamsType::Pbkdf2 { c, dklen, prf, .. } => {
            (*dklen, prf == "hmac-sha256" && (1..=MAX_PBKDF2_PASSES).contains(c))
        }
        KdfparamsType::Scrypt { dklen, n, p, r, .. } => {
            let memory = 128u64.saturating_mul((*n).into()).saturating_mul((*r).into());
            // The scrypt implementation accepts no other values of `n`.
            let is_sound = n.is_power_of_two() && *n > 1 && n.ilog2() < r.saturating_mul(16);
            let passes = (1..=MAX_SCRYPT_PASSES).contains(p);
            (*dklen, is_sound && passes && memory <= MAX_SCRYPT_BYTES)
        }
    };
    if usize::from(length) != KEY_BYTES || !is_bounded {
        return Err(
            "the keystore's key derivation parameters are not supported; write it again with \
                    a current wallet, such as `cast wallet import`",
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nobody_else_sees_the_copy_of_a_keystore() {
        let dir = scratch().unwrap();
        assert_eq!(dir.path().metadata().unwrap().permissions().mode() & 0o077, 0);
    }

    /// A test vector of the format's definition.
    const PBKDF2: &str = r#"{"crypto":{"cipher":"aes-128-ctr",
        "cipherparams":{"iv":"6087dab2f9fdbbfaddc31a909735c1e6"},
        "ciphertext":"5318b4d5bcd28de64ee5559e671353e16f075ecae9f99c7a79a38af5f869aa46",
        "kdf":"pbkdf2","kdfparams":{"c":262144,"dklen":32,"prf":"hmac-sha256",
        "salt":"ae3cd4e7013836a3df6bd7241b12db061dbe2c6785853cce422d148a624ce0bd"},
        "mac":"517ead924a9d0dc3124507e3393d175ce3ff7c1e96529c6c555ce9e51205e9b2"},
        "id":"3198bc9c-6672-5ab3-d995-4942343ae5b6","version":3}"#;
    /// With the derivation that geth writes.
    const SCRYPT: &str = r#"{"crypto":{"cipher":"aes-128-ctr",
        "cipherparams":{"iv":"83dbcc02d8ccb40e466191a123791e0e"},
        "ciphertext":"d172bf743a674da9cdad04534d56926ef8358534d458fffccd4e6ad2fbde479c",
        "kdf":"scrypt","kdfparams":{"dklen":32,"n":262144,"p":1,"r":8,
        "salt":"ab0c7876052600dd703518d6fc3fe8984592145b591fc8fb5c6d43190334ba19"},
        "mac":"2103ac29920d71da29f15d75b4a16dbe95cfd7ff8faea1056c33131d846e3097"},
        "id":"3198bc9c-6672-5ab3-d995-4942343ae5b6","version":3}"#;
    const KEY: &str = "7a28b5ba57c53603b0b07b56bba752f7784bf506fa95edc395f5cf6c7514fe9d";

    fn written(text: &str) -> (tempfile::TempDir, PathBuf) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("keystore.json");
        write_secret(&path, text).unwrap();
        (dir, path)
    }

    #[test]
    fn the_vector_of_the_definition_is_read() {
        let (_dir, path) = written(PBKDF2);
        let key = read_keystore(&path, "testpassword").unwrap();
        assert_eq!(hex::encode(key.signing_key().to_bytes()), KEY);
        let error = read_keystore(&path, "testpassword ").unwrap_err();
        assert!(error.to_string().contains("white space"), "{error}");
        let error = read_keystore(&path, "Testpassword").unwrap_err();
        assert!(error.to_string().contains("password is wrong"), "{error}");
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o640)).unwrap();
        let error = read_keystore(&path, "testpassword").unwrap_err();
        assert!(error.to_string().contains("chmod 600"), "{error}");
    }

    #[test]
    fn keystores_of_other_wallets_are_read_or_named() {
        let ethers = PBKDF2.replace("\"crypto\"", "\"Crypto\"");
        let no_id = PBKDF2.replace("\"id\":\"3198bc9c-6672-5ab3-d995-4942343ae5b6\",", "");
        assert_ne!(no_id, PBKDF2);
        for text in [ethers, no_id, format!("\u{feff}{PBKDF2}")] {
            let (_dir, path) = written(&text);
            let key = read_keystore(&path, "testpassword").unwrap();
            assert_eq!(hex::encode(key.signing_key().to_bytes()), KEY, "{text}");
        }
        let old = SCRYPT.replace("\"r\":8", "\"r\":1").replace("\"p\":1", "\"p\":8");
        let (_dir, path) = written(&old);
        let error = read_keystore(&path, "testpassword").unwrap_err().to_string();
        assert!(error.contains("cast wallet import"), "{error}");
    }

    #[test]
    fn a_keystore_is_written_once_for_its_owner_and_read_again() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("keystore.json");
        let key = ValidatorKey::from_bytes(&[7; 32]).unwrap();
        write_keystore(&path, &key, "päss word").unwrap();
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(read_keystore(&path, "päss word").unwrap().address(), key.address());
        let before = std::fs::read(&path).unwrap();
        let again = write_keystore(&path, &key, "another word");
        assert!(matches!(again, Err(KeyFileError::Write { .. })));
        assert_eq!(std::fs::read(&path).unwrap(), before);
        let stored: serde_json::Value = serde_json::from_slice(&before).unwrap();
        let cost = ["n", "r", "p"].map(|name| stored["crypto"]["kdfparams"][name].as_u64());
        assert_eq!(cost, [262_144, 8, 1].map(Some), "geth's parameters");
    }

    #[test]
    fn a_trivial_password_is_rejected_for_a_new_keystore() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("keystore.json");
        for password in ["", "a", "hunter2", "abababababab", "Password1", "12345678", "qwertyuiop"]
        {
            let written = write_keystore(&path, &random_validator_key(), password);
            assert!(written.unwrap_err().to_string().contains("too easy to guess"), "{password}");
        }
        assert!(!path.exists());
    }

    #[test]
    fn a_keystore_of_an_earlier_release_opens_with_its_trivial_password() {
        let dir = tempfile::tempdir().unwrap();
        let mut random = k256::elliptic_curve::rand_core::OsRng;
        eth_keystore::encrypt_key(&dir, &mut random, [7; 32], "a", Some(DRAFT)).unwrap();
        let (_dir, path) = written(&std::fs::read_to_string(dir.path().join(DRAFT)).unwrap());
        assert_eq!(read_keystore(&path, "a").unwrap().signing_key().to_bytes()[..], [7; 32]);
    }

    #[test]
    fn a_password_in_place_of_its_file_is_not_quoted() {
        let (dir, file) = written(PBKDF2);
        for password in ["83920174", "8392/0174"] {
            let key = KeyConfig { file: file.clone(), password: Some(dir.path().join(password)) };
            let error = read_configured_key(&key).unwrap_err().to_string();
            assert!(!error.contains("8392") && error.contains(dir.path().to_str().unwrap()));
        }
    }

    #[test]
    fn a_configured_key_is_opened_with_its_password_alone() {
        let (dir, file) = written(PBKDF2);
        let password = dir.path().join("password");
        let mut key = KeyConfig { file: file.clone(), password: None };
        let refused = |key: &KeyConfig| read_configured_key(key).unwrap_err().to_string();
        assert!(refused(&key).contains("validator_password"), "{}", refused(&key));
        key.password = Some(password.clone());
        assert!(refused(&key).contains("no such password"), "{}", refused(&key));
        write_secret(&password, "another").unwrap();
        assert!(refused(&key).contains("password is wrong"), "{}", refused(&key));
        std::fs::write(&password, "testpassword\n").unwrap();
        let address = read_configured_key(&key).unwrap().address();
        std::fs::set_permissions(&password, std::fs::Permissions::from_mode(0o644)).unwrap();
        assert!(refused(&key).contains("chmod 600"), "{}", refused(&key));

        std::fs::write(&file, KEY).unwrap();
        assert!(refused(&key).contains("not a keystore"), "{}", refused(&key));
        key.password = None;
        assert_eq!(read_configured_key(&key).unwrap().address(), address);
    }

    #[test]
    fn hostile_keystores_are_refused_before_anything_is_derived() {
        let changes = [
            ("\"version\":3", "\"version\":4"),
            ("aes-128-ctr", "aes-256-ctr"),
            ("\"dklen\":32", "\"dklen\":8"),
            ("83dbcc02d8ccb40e466191a123791e0e", "83db"),
            ("d172bf743a674da9", ""),
            ("\"n\":262144", "\"n\":0"),
            ("\"n\":262144", "\"n\":262145"),
            ("\"n\":262144", "\"n\":2147483648"),
            ("\"p\":1", "\"p\":4294967295"),
            ("\"r\":8", "\"r\":0"),
            ("\"r\":8", "\"r\":1"),
            ("\"r\":8", "\"r\":4294967295"),
            ("\"mac\"", "\"cam\""),
        ];
        check(SCRYPT).unwrap();
        for (from, to) in changes {
            assert!(SCRYPT.contains(from), "{from}");
            let (_dir, path) = written(&SCRYPT.replace(from, to));
            let error = read_keystore(&path, "testpassword").unwrap_err();
            assert!(matches!(error, KeyFileError::Format { .. }), "{to}: {error}");
        }
        for (from, to) in [("\"c\":262144", "\"c\":0"), ("hmac-sha256", "hmac-md5")] {
            let (_dir, path) = written(&PBKDF2.replace(from, to));
            assert!(read_keystore(&path, "testpassword").is_err(), "{to}");
        }
        let long = format!("{}{}", PBKDF2, " ".repeat(MAX_BYTES));
        for text in ["", "{}", &"11".repeat(32), &long] {
            let (_dir, path) = written(text);
            assert!(read_keystore(&path, "").unwrap_err().to_string().contains("Web3 keystore"));
        }
    }
}
