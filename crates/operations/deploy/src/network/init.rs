//! Writes the template of `network.toml`, and the deployer's key.

use std::{fs, path::Path};

use alloy::primitives::Address;
use eyre::{Context as _, Result, ensure};

use crate::write::write_durably;

/// The usual name of the file that describes a network.
pub const SPEC_FILE: &str = "network.toml";
/// The deployer's key file, which `init` writes beside [`SPEC_FILE`].
pub const KEY_FILE: &str = "deployer.key";
const TEMPLATE: &str = include_str!("template.toml");

/// Writes the template into `dir`, and returns the deployer. Without a `deployer`, it reads or
/// creates [`KEY_FILE`].
///
/// # Errors
/// The template exists already, or a file cannot be written.
pub fn init(dir: &Path, deployer: Option<Address>) -> Result<Address> {
    let (file, key) = (dir.join(SPEC_FILE), dir.join(KEY_FILE));
    ensure!(!file.exists(), "{} exists; edit it, or choose another --dir", file.display());
    fs::create_dir_all(dir).wrap_err_with(|| format!("cannot create {}", dir.display()))?;
    let deployer = match deployer {
        Some(address) => address,
        None if key.exists() => ande_signing::keys::read_validator_key(&key)?.address(),
        None => ande_signing::keys::create_validator_key(&key)?.address(),
    };
    write_durably(&file, &TEMPLATE.replace("DEPLOYER", &deployer.to_string()))?;
    Ok(deployer)
}
