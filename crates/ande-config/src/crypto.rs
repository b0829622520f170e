//! `[crypto]`: which implementations of cryptography run.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// `[crypto]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawCrypto {
    /// Whether to use ANDE's own SIMD code for signature recovery, sender hints, Keccak and KZG
    /// proofs. With `false`, the node and every command that reads this configuration use only the
    /// reference libraries, which are slower and give the same results. Nodes of one chain may
    /// differ in this setting.
    pub simd: bool,
}

impl Default for RawCrypto {
    fn default() -> Self {
        Self { simd: true }
    }
}

#[cfg(test)]
mod tests {
    use crate::{Overrides, load, usable};

    #[test]
    fn loading_a_configuration_without_simd_switches_it_off() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("node.toml");
        let is_enabled_after = |raw| {
            std::fs::write(&file, toml::to_string(&raw).unwrap()).unwrap();
            load(&file, &Overrides::default()).unwrap();
            ande_simd::is_enabled()
        };
        let mut raw = usable();
        assert!(is_enabled_after(raw.clone()));
        raw.crypto.simd = false;
        assert!(!is_enabled_after(raw));
    }
}
