//! `[attester]`: the key with which a follower signs roots for the bridge.

use std::path::PathBuf;

use alloy_primitives::B256;
use ande_signing::keys::KeyConfig;
use ande_util::secrets::is_secret;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{checker::Checker, keys::KeyFiles};

/// `[attester]`
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawAttester {
    /// File with the secp256k1 key of a member of the bridge's attester committee, in the same
    /// formats as `keys.validator`. With this key a follower serves `ande_getAttestation`. A
    /// validator cannot have it.
    pub key: Option<PathBuf>,
    /// File with the password of `key`, if that is a keystore.
    pub key_password: Option<PathBuf>,
    /// Hash of the latest block in a data directory that this node did not fill as an attester, for
    /// example after state sync or a restore. The attester trusts the chain up to that block, so
    /// compare the hash with another attester first. The node's error names the block.
    pub trusted_block: Option<String>,
}

/// The settings of an attester.
#[derive(Clone, Debug)]
pub struct AttesterConfig {
    /// The signing key.
    pub key: KeyConfig,
    /// Hash of the Ethereum header up to which the operator vouches for the stored chain.
    pub trusted_block: Option<B256>,
}

impl Checker {
    pub(super) fn attester(&mut self, raw: RawAttester, keys: &KeyFiles) -> Option<AttesterConfig> {
        let Some(file) = raw.key else {
            if raw.key_password.is_some() || raw.trusted_block.is_some() {
                self.problem(
                    "attester.key_password and attester.trusted_block need attester.key".into(),
                );
            }
            return None;
        };
        let file = self.path(file);
        if is_secret(&file) {
            self.problem(
                "attester.key is a key, not a file path: write the key to a file and give the path"
                    .into(),
            );
        }
        if keys.validator.is_some() {
            self.problem(
                "attester.key cannot be used with keys.validator: attesters check the validators, \
                 so run the attester as a separate follower"
                    .into(),
            );
        }
        let trusted_block = raw.trusted_block.map(|hash| hash.parse()).transpose();
        let trusted_block = trusted_block.unwrap_or_else(|_| {
            self.problem("attester.trusted_block must be a block hash of 32 bytes".into());
            None
        });
        let password = raw.key_password.map(|file| self.path(file));
        Some(AttesterConfig { key: KeyConfig { file, password }, trusted_block })
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use crate::{NodeConfig, usable};

    #[test]
    fn only_a_follower_can_attest() {
        let check = |is_validator: bool, section: &str| {
            let mut raw = usable();
            raw.keys.validator.take_if(|_| !is_validator);
            raw.attester = toml::from_str(section).unwrap();
            NodeConfig::check(raw, Path::new("/etc/ande"), None).map_err(|it| it.to_string())
        };
        let attester = check(false, "key = \"a.key\"").unwrap().attester.unwrap();
        assert_eq!(attester.key.file, Path::new("/etc/ande/a.key"));
        for (is_validator, section, problem) in [
            (true, "key = \"a.key\"", "separate follower"),
            (false, "key = \"a.key\"\ntrusted_block = \"7\"", "32 bytes"),
            (false, "key_password = \"word\"", "need attester.key"),
        ] {
            let found = check(is_validator, section).unwrap_err();
            assert!(found.contains(problem), "{found}");
        }
    }
}
