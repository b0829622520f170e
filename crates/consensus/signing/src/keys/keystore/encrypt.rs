//! Encrypts a key as geth does. `eth-keystore` can write only with a 32 times cheaper derivation.

use std::collections::BTreeSet;

use alloy_primitives::keccak256;
use ande_primitives::ValidatorKey;
use ctr::cipher::{KeyIvInit as _, StreamCipher as _};
use eth_keystore::KeystoreError;
use serde_json::json;
use zeroize::Zeroizing;

use super::{IV_BYTES, KEY_BYTES, VERSION};

/// The scrypt parameters of geth, which take 256 MiB of memory.
const LOG_N: u8 = 18;
const R: u32 = 8;
const P: u32 = 1;

const MIN_PASSWORD_LENGTH: usize = 8;
const MIN_DISTINCT_CHARACTERS: usize = 5;
/// A part of one of these is among the first guesses of every password cracker.
const GUESSED_FIRST: [&str; 4] =
    ["password123456789", "01234567890", "qwertyuiop", "abcdefghijklmnopqrstuvwxyz"];

/// Whether no key derivation could protect a password.
pub(super) fn is_trivial(password: &str) -> bool {
    password.chars().count() < MIN_PASSWORD_LENGTH
        || BTreeSet::from_iter(password.chars()).len() < MIN_DISTINCT_CHARACTERS
        || GUESSED_FIRST.iter().any(|guess| guess.contains(&password.to_lowercase()))
}

/// Returns the text of a keystore.
pub(super) fn encrypt(key: &ValidatorKey, password: &str) -> Result<String, KeystoreError> {
    let (salt, iv): ([u8; KEY_BYTES], [u8; IV_BYTES]) = rand::random();
    let mut derived = Zeroizing::new([0; KEY_BYTES]);
    scrypt::scrypt(password.as_bytes(), &salt, &scrypt::Params::new(LOG_N, R, P)?, &mut *derived)?;
    let (cipher_key, mac_key) = derived.split_at(KEY_BYTES / 2);
    let mut ciphertext = key.signing_key().to_bytes();
    ctr::Ctr128BE::<aes::Aes128>::new(cipher_key.into(), &iv.into())
        .apply_keystream(&mut ciphertext);
    let mac = keccak256(Zeroizing::new([mac_key, &ciphertext[..]].concat()));
    let crypto = json!({
        "cipher": "aes-128-ctr",
        "cipherparams": { "iv": hex::encode(iv) },
        "ciphertext": hex::encode(ciphertext),
        "kdf": "scrypt",
        "kdfparams": {
            "dklen": KEY_BYTES, "n": 1_u32 << LOG_N, "p": P, "r": R, "salt": hex::encode(salt),
        },
        "mac": hex::encode(mac),
    });
    Ok(json!({ "crypto": crypto, "id": random_uuid(), "version": VERSION }).to_string())
}

fn random_uuid() -> String {
    let x = hex::encode(rand::random::<[u8; 15]>());
    format!("{}-{}-4{}-8{}-{}", &x[..8], &x[8..12], &x[12..15], &x[15..18], &x[18..])
}
