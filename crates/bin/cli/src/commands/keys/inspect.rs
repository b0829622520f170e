//! `ande keys inspect`: shows the public parts of a key file.

use std::path::{Path, PathBuf};

use alloy::primitives::{Address, Bytes};
use ande_primitives::{NodeId, ValidatorKey};
use ande_signing::keys::KeyFileError;
use eyre::{Result, bail, ensure};
use serde::Serialize;

use super::key_file::Kind;
use crate::password::Password;

/// Public parts of a key file.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub(super) struct Inspected {
    file: PathBuf,
    /// `hex`, `pkcs8` or `keystore`.
    form: &'static str,
    /// The file read as a secp256k1 key, if possible.
    validator: Option<ValidatorPublic>,
    /// The file read as an ed25519 key, if possible. 64 hex digits can be either.
    node: Option<NodePublic>,
}

/// Public parts of a validator key.
#[derive(Debug, PartialEq, Eq, Serialize)]
struct ValidatorPublic {
    /// The signer address, which is also the owner if this key registered the validator.
    address: Address,
    /// Compressed point.
    public_key: Bytes,
}

/// Public parts of a node key.
#[derive(Debug, PartialEq, Eq, Serialize)]
struct NodePublic {
    /// The public key, which `registerValidator` calls `p2pPeerId`.
    id: NodeId,
}

impl ValidatorPublic {
    fn from_key(key: &ValidatorKey) -> Self {
        let point = key.signing_key().verifying_key().to_encoded_point(true);
        Self { address: key.address(), public_key: Bytes::copy_from_slice(point.as_bytes()) }
    }
}

impl Inspected {
    /// Formats one line per known field.
    pub(super) fn lines(&self) -> String {
        let mut text = format!("form        {}\n", self.form);
        if let Some(key) = &self.validator {
            text.push_str(&format!("validator   {}\n", key.address));
            text.push_str(&format!("public key  {}\n", key.public_key));
        }
        if let Some(key) = &self.node {
            text.push_str(&format!("node        {}\n", key.id));
        }
        text
    }
}

/// Reads a key as the node does, which includes rejecting a file that other users can read.
pub(super) fn inspect(file: &Path, kind: Option<Kind>, password: &Password) -> Result<Inspected> {
    let text = ande_signing::keys::read_secret(file)?;
    if ande_signing::keys::is_keystore(&text) {
        ensure!(kind != Some(Kind::Node), "{} is a keystore, not a node key", file.display());
        let validator = Some(ValidatorPublic::from_key(&password.open(file)?));
        return Ok(Inspected { file: file.into(), form: "keystore", validator, node: None });
    }
    let validator = || {
        ande_signing::keys::parse_validator_key(&text, file)
            .map(|key| ValidatorPublic::from_key(&key))
    };
    let node =
        || ande_signing::keys::parse_node_key(&text, file).map(|key| NodePublic { id: key.id() });
    let (as_validator, as_node) = (validator(), node());
    let is_hex = !matches!(as_validator, Err(KeyFileError::Format { .. }));
    let (validator, node) = match (kind, as_validator, as_node) {
        (Some(Kind::Validator), validator, _) => (Some(validator?), None),
        (Some(Kind::Node), _, node) => (None, Some(node?)),
        (None, Err(KeyFileError::Format { path, .. }), Err(KeyFileError::Format { .. })) => bail!(
            "{} holds neither 64 hexadecimal digits nor an ed25519 key in PKCS#8 PEM",
            path.display()
        ),
        (None, Err(error), Err(_)) => return Err(error.into()),
        (None, validator, node) => (validator.ok(), node.ok()),
    };
    let form = if is_hex { "hex" } else { "pkcs8" };
    Ok(Inspected { file: file.to_path_buf(), form, validator, node })
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use alloy::signers::k256::ecdsa::VerifyingKey;

    use super::*;
    use crate::commands::keys::new::make;

    #[test]
    fn both_kinds_are_inspected() {
        let dir = tempfile::tempdir().unwrap();
        let made = make(dir.path()).unwrap();
        let node = inspect(&made.node_key, None, &Password::default()).unwrap();
        assert_eq!((node.form, &node.validator), ("pkcs8", &None));
        assert_eq!(node.node.as_ref().unwrap().id, made.node);
        assert_eq!(inspect(&made.node_key, Some(Kind::Node), &Password::default()).unwrap(), node);
        assert!(inspect(&made.node_key, Some(Kind::Validator), &Password::default()).is_err());

        let digits = inspect(&made.validator_key, None, &Password::default()).unwrap();
        assert_eq!(digits.form, "hex");
        assert_ne!(digits.node.unwrap().id, made.node, "the same digits as an ed25519 seed");
        let validator =
            inspect(&made.validator_key, Some(Kind::Validator), &Password::default()).unwrap();
        assert_eq!(validator.validator, digits.validator);
        let public = validator.validator.as_ref().unwrap();
        assert_eq!(public.address, made.validator);
        let point = VerifyingKey::from_sec1_bytes(&public.public_key).unwrap();
        assert_eq!(
            (public.public_key.len(), Address::from_public_key(&point)),
            (33, made.validator)
        );
        let secret = std::fs::read_to_string(&made.validator_key).unwrap();
        assert!(!validator.lines().contains(secret.trim()), "a secret is shown");
        assert!(validator.lines().contains(&made.validator.to_string()));

        let other = dir.path().join("other");
        ande_signing::keys::write_secret(&other, "no key").unwrap();
        assert!(
            inspect(&other, None, &Password::default())
                .unwrap_err()
                .to_string()
                .contains("neither")
        );
        for file in [&made.node_key, &made.validator_key] {
            std::fs::set_permissions(file, std::fs::Permissions::from_mode(0o644)).unwrap();
            let error = inspect(file, None, &Password::default()).unwrap_err().to_string();
            assert!(error.contains("chmod 600"), "{error}");
        }
        assert!(inspect(&dir.path().join("nowhere"), None, &Password::default()).is_err());
    }
}
