//! `[keys]`: paths of the key files.

use std::path::PathBuf;

use ande_signing::{
    keys::{KeyConfig, guard_beside},
    remote_signer::SignerConfig,
};
use ande_util::secrets::is_secret;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{checker::Checker, signer::RawSigner};

/// `[keys]`
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawKeys {
    /// File with the validator's secp256k1 key, as 64 hexadecimal digits or as a Web3 keystore.
    /// With `[signer]` the node does not read the file. With neither, the node is a follower: it
    /// verifies and serves the chain but does not vote.
    pub validator: Option<PathBuf>,
    /// File with the password of `validator`, if that is a keystore. The node reads it at every
    /// start.
    pub validator_password: Option<PathBuf>,
    /// Slashing protection file, which records what the validator key last signed and so prevents
    /// double signing. The default is `<validator>.guard`. Move this file together with the key. A
    /// node whose file is missing or old waits until it is safe to vote.
    pub guard: Option<PathBuf>,
    /// File with the ed25519 key that identifies the node to its peers. Validators require it.
    /// Followers do not.
    pub node: Option<PathBuf>,
    /// File with the secp256k1 key that pays for this node's L1 transactions, such as batches. It
    /// has the same formats as `validator`. By default the validator key pays. A separate key
    /// cannot be slashed, and receives the validator's refunds. It must not be another voting key,
    /// or own a validator or the consensus contract.
    pub poster: Option<PathBuf>,
    /// File with the password of `poster`, if that is a keystore.
    pub poster_password: Option<PathBuf>,
}

/// The place of a validator key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ValidatorSource {
    /// A file on the node.
    File(KeyConfig),
    /// A remote signer.
    Signer {
        /// The connection to the signer.
        config: SignerConfig,
        /// `keys.validator`, which the node ignores and `ande signer move-back` writes to.
        former_file: Option<KeyConfig>,
    },
}

/// The key files of a node.
#[derive(Clone, Debug)]
pub struct KeyFiles {
    /// The validator key, or `None` for a follower.
    pub validator: Option<ValidatorSource>,
    /// The slashing protection file of the validator key.
    pub guard: PathBuf,
    /// The node key. Only a follower may omit it.
    pub node: Option<PathBuf>,
    /// The key that pays for L1 transactions. The validator key pays if this is `None`.
    pub poster: Option<KeyConfig>,
}

impl KeyFiles {
    /// Returns the validator's key file, if the node signs with one.
    #[must_use]
    pub const fn validator_file(&self) -> Option<&KeyConfig> {
        match &self.validator {
            Some(ValidatorSource::File(key)) => Some(key),
            _ => None,
        }
    }

    /// Returns the remote signer, if the node has one.
    #[must_use]
    pub const fn signer(&self) -> Option<&SignerConfig> {
        match &self.validator {
            Some(ValidatorSource::Signer { config, .. }) => Some(config),
            _ => None,
        }
    }
}

impl Checker {
    pub(super) fn keys(&mut self, raw: RawKeys, signer: Option<RawSigner>) -> KeyFiles {
        for (key, file) in
            [("validator", &raw.validator), ("node", &raw.node), ("poster", &raw.poster)]
        {
            if file.as_ref().is_some_and(|file| is_secret(&self.path(file.clone()))) {
                self.problem(format!(
                    "keys.{key} is a key, not a file path: write the key to a file and give the \
                     path"
                ));
            }
        }
        if raw.validator.is_none() && signer.is_none() && raw.poster.is_some() {
            self.problem("keys.poster needs keys.validator: only validators post batches".into());
        }
        if raw.poster.is_none() && raw.poster_password.is_some() {
            self.problem("keys.poster_password cannot be used without keys.poster".into());
        }
        let password = raw.validator_password.map(|file| self.path(file));
        if raw.validator.is_none() && (password.is_some() || raw.guard.is_some()) {
            self.problem("keys.validator_password and keys.guard need keys.validator".into());
        }
        let validator = raw.validator.map(|file| KeyConfig { file: self.path(file), password });
        let guard = match (raw.guard, &validator) {
            (Some(guard), _) => self.path(guard),
            (None, Some(validator)) => guard_beside(&validator.file),
            (None, None) => PathBuf::new(),
        };
        let validator = match signer {
            Some(signer) => Some(ValidatorSource::Signer {
                config: self.signer(signer),
                former_file: validator,
            }),
            None => validator.map(ValidatorSource::File),
        };
        let node = match &validator {
            Some(_) => Some(self.required_path("keys.node", raw.node)),
            None => raw.node.map(|file| self.path(file)),
        };
        let poster_password = raw.poster_password.map(|file| self.path(file));
        KeyFiles {
            validator,
            guard,
            node,
            poster: raw
                .poster
                .map(|file| KeyConfig { file: self.path(file), password: poster_password }),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::checker::checked;

    #[test]
    fn a_signer_replaces_the_key_file() {
        let ids =
            format!("validator = \"0x{}\"\nid = \"0x{}\"\n", "11".repeat(20), "22".repeat(32));
        let check = |signer: &str| {
            let keys = toml::from_str("validator = \"v.key\"\nnode = \"node.key\"").unwrap();
            checked(None, |checker| checker.keys(keys, Some(toml::from_str(signer).unwrap())))
        };
        let keys = check(&format!("{ids}address = \"signer:26659\"")).unwrap();
        assert!(keys.signer().is_some() && keys.validator_file().is_none());
        for (signer, expected) in [
            (ids.clone(), "exactly one of listen and address"),
            (format!("{ids}address = \"https://signer\""), "must be HOST:PORT"),
            ("listen = \"0.0.0.0:1\"\nid = \"0x22\"".into(), "signer.id must be 0x and 64"),
        ] {
            let problems = check(&signer).unwrap_err().to_string();
            assert!(problems.contains(expected), "{problems}");
        }
    }

    #[test]
    fn a_key_may_have_a_password() {
        let check = |keys: &str| {
            let keys = format!("validator = \"v.json\"\nnode = \"node.key\"\n{keys}");
            checked(None, |checker| checker.keys(toml::from_str(&keys).unwrap(), None))
        };
        let keys = check("validator_password = \"word\"\nposter = \"p.key\"").unwrap();
        assert_eq!(keys.validator_file().unwrap().password, Some("/etc/ande/word".into()));
        assert_eq!(keys.guard, Path::new("/etc/ande/v.json.guard"));
        assert_eq!(keys.poster, Some(KeyConfig { file: "/etc/ande/p.key".into(), password: None }));
        let follower = |keys: &str| {
            checked(None, |checker| checker.keys(toml::from_str(keys).unwrap(), None))
                .map(|keys| keys.node)
        };
        assert_eq!(follower(""), Ok(None));
        assert!(follower("guard = \"g\"").is_err() && follower("poster = \"p.key\"").is_err());
        let problems = check("poster_password = \"word\"").unwrap_err().to_string();
        assert!(problems.contains("without keys.poster"), "{problems}");
        let problems =
            check(&format!("poster = \"0x{}\"", "ab".repeat(32))).unwrap_err().to_string();
        assert!(problems.contains("is a key") && !problems.contains("abab"), "{problems}");
    }
}
