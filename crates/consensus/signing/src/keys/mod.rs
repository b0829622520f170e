//! Key files, keystores and other secrets on disk.
//!
//! A node has up to three keys: the validator key and the poster key (secp256k1), and the node key
//! (ed25519), which identifies the node to its peers. This module creates and reads their files for
//! the node and for the `ande` command. The key types and the signing code are in
//! `ande-primitives`, and [`crate::slashing_protection`] writes the record of signed votes.
//!
//! # Formats
//!
//! | Secret | File content | Reader |
//! |---|---|---|
//! | secp256k1 key | 64 hexadecimal digits | [`read_validator_key`] |
//! | secp256k1 key | Web3 Secret Storage v3 keystore (scrypt or PBKDF2) | [`read_keystore`] |
//! | ed25519 key | PKCS#8 PEM, or the seed as 64 hexadecimal digits | [`read_node_key`] |
//! | Engine API JWT secret | 64 hexadecimal digits | [`read_jwt_secret`] |
//! | Password | Text, without trailing line breaks | [`read_password`] |
//!
//! [`read_configured_key`] reads the secp256k1 key that a [`KeyConfig`] names, in either format.
//! The readers return [`KeyFileError`], whose message tells the operator what to fix.
//!
//! # Invariants
//!
//! - Secret files are created with mode 0600, synced to disk and never overwritten.
//! - A secret file that group or others can access is rejected, unless a supervisor mounted it
//!   (under `/run/secrets` or systemd's `CREDENTIALS_DIRECTORY`).
//! - A keystore's key derivation parameters are validated before the derivation runs, so a crafted
//!   keystore cannot demand unbounded memory or CPU time.
//! - Errors do not quote secrets, even if the operator wrote a key where a file path belongs.

mod admin_token;
mod key_text;
mod keyfile;
mod keystore;
#[cfg(any(test, feature = "test-support"))]
pub mod test_support;

pub use admin_token::{ADMIN_TOKEN_FILE, own_admin_token, read_admin_token};
pub use key_text::is_keystore;
pub use keyfile::{
    KeyFileError, create_node_key, create_password, create_validator_key, guard_beside,
    parse_node_key, parse_validator_key, random_node_key, random_validator_key, read_jwt_secret,
    read_node_key, read_password, read_secret, read_validator_key, write_node_key, write_secret,
    write_validator_key,
};
pub use keystore::{
    KeyConfig, read_configured_key, read_keystore, write_configured_key, write_keystore,
};

/// File of the validator key in a node's directory.
pub const VALIDATOR_KEY_FILE: &str = "validator.key";
/// File of the node key in a node's directory.
pub const NODE_KEY_FILE: &str = "node.key";
/// File of the attester key in an attester's directory.
pub const ATTESTER_KEY_FILE: &str = "attester.key";
