//! `[keys]`: paths of the key files.

use std::path::PathBuf;

use ande_keys::{KeyConfig, guard_beside, is_secret};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::checker::Checker;

/// `[keys]`
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawKeys {
    /// File with the validator's secp256k1 key, as 64 hexadecimal digits or as a Web3 keystore.
    /// Without this key the node is a follower: it verifies and serves the chain but does not vote.
    pub validator: Option<PathBuf>,
    /// File with the password of `validator`, if that is a keystore. The node reads it at every
    /// start.
    pub validator_password: Option<PathBuf>,
    /// Slashing protection file, which records what the validator key last signed and so prevents
    /// double signing. The default is `<validator>.guard`. Always move this file together with the
    /// key, and never restore it from a backup.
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

/// The key files of a node.
#[derive(Clone, Debug)]
pub struct KeyFiles {
    /// The validator key, or `None` for a follower.
    pub validator: Option<KeyConfig>,
    /// The slashing protection file of the validator key.
    pub guard: PathBuf,
    /// The node key. Only a follower may omit it.
    pub node: Option<PathBuf>,
    /// The key that pays for L1 transactions. The validator key pays if this is `None`.
    pub poster: Option<KeyConfig>,
}

impl Checker {
    pub(super) fn keys(&mut self, raw: RawKeys) -> KeyFiles {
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
        if raw.validator.is_none() && raw.poster.is_some() {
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
    fn a_key_may_have_a_password() {
        let check = |keys: &str| {
            let keys = format!("validator = \"v.json\"\nnode = \"node.key\"\n{keys}");
            checked(None, |checker| checker.keys(toml::from_str(&keys).unwrap()))
        };
        let keys = check("validator_password = \"word\"\nposter = \"p.key\"").unwrap();
        assert_eq!(keys.validator.unwrap().password, Some("/etc/ande/word".into()));
        assert_eq!(keys.guard, Path::new("/etc/ande/v.json.guard"));
        assert_eq!(keys.poster, Some(KeyConfig { file: "/etc/ande/p.key".into(), password: None }));
        let follower = |keys: &str| {
            checked(None, |checker| checker.keys(toml::from_str(keys).unwrap()))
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
