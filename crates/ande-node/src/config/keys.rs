//! `[keys]`: where the keys are.

use std::path::PathBuf;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::checker::Checker;

/// `[keys]`
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawKeys {
    /// secp256k1 key of the validator: 64 hexadecimal digits, or a wallet's keystore. Without one the
    /// node follows the chain and has no vote.
    pub validator: Option<PathBuf>,
    /// File with the password of `validator`, for a keystore. It is read at every start.
    pub validator_password: Option<PathBuf>,
    /// What the validator's key signed last; `<validator>.guard` when absent. Belongs to the key: it
    /// must move with it and never be restored from a backup.
    pub guard: Option<PathBuf>,
    /// ed25519 key of the node. Followers need none.
    pub node: Option<PathBuf>,
    /// secp256k1 key that pays for posting, in the same forms; the validator's when absent.
    pub poster: Option<PathBuf>,
    /// File with the password of `poster`, for a keystore.
    pub poster_password: Option<PathBuf>,
}

/// The key files of a node.
#[derive(Clone, Debug)]
pub struct KeyFiles {
    /// Key of the validator; none for a follower.
    pub validator: Option<KeyConfig>,
    /// Sign guard of the validator's key.
    pub guard: PathBuf,
    /// Key of the node. Only a follower may have none.
    pub node: Option<PathBuf>,
    /// Key of the poster; the validator's when absent.
    pub poster: Option<KeyConfig>,
}

/// File of a secp256k1 key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyConfig {
    /// 64 hexadecimal digits, or a keystore.
    pub file: PathBuf,
    /// File with the keystore's password; none for digits.
    pub password: Option<PathBuf>,
}

impl Checker {
    pub(super) fn keys(&mut self, raw: RawKeys) -> KeyFiles {
        for (key, file) in
            [("validator", &raw.validator), ("node", &raw.node), ("poster", &raw.poster)]
        {
            if file.as_ref().is_some_and(|file| crate::secrets::is_secret(&self.path(file.clone())))
            {
                self.problem(format!("keys.{key} is a key: write it into a file, and name that"));
            }
        }
        if raw.validator.is_none() && raw.poster.is_some() {
            self.problem("keys.poster needs keys.validator: only validators post".into());
        }
        if raw.poster.is_none() && raw.poster_password.is_some() {
            self.problem("keys.poster_password has no meaning without keys.poster".into());
        }
        let password = raw.validator_password.map(|file| self.path(file));
        if raw.validator.is_none() && (password.is_some() || raw.guard.is_some()) {
            self.problem("keys.validator_password and keys.guard need keys.validator".into());
        }
        let validator = raw.validator.map(|file| KeyConfig { file: self.path(file), password });
        let guard = match (raw.guard, &validator) {
            (Some(guard), _) => self.path(guard),
            (None, Some(validator)) => crate::guard_beside(&validator.file),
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
    use crate::config::checker::checked;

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
