//! Helpers for tests that need a configuration.

use figment::{
    Figment,
    providers::{Format as _, Toml},
};

use crate::RawConfig;

/// Returns a minimal valid configuration for a validator in mode `contract`.
///
/// # Panics
/// If the built-in text does not match [`RawConfig`].
#[must_use]
#[allow(clippy::unwrap_used, reason = "only tests call this function")]
pub fn usable() -> RawConfig {
    let text = r#"
        mode = "contract"
        data_dir = "data"
        [chain]
        genesis = "genesis.json"
        [keys]
        validator = "validator.key"
        node = "node.key"
        [l1]
        rpc_urls = ["http://127.0.0.1:18545"]
        chain_id = 31337
        consensus = "0x5FbDB2315678afecb367f032d93F642f64180aa3"
        coordinator = "0xe7f1725E7734CE288F8367e1Bb143E90bb3F0512"
        finality = { depth = 2 }
        [p2p]
        listen = "127.0.0.1:30303"
    "#;
    Figment::from(Toml::string(text)).extract().unwrap()
}
