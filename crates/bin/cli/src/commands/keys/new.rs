//! `ande keys new`: generates keys.

use std::path::{Path, PathBuf};

use alloy::primitives::Address;
use ande_primitives::NodeId;
use ande_signing::keys::{NODE_KEY_FILE, VALIDATOR_KEY_FILE};
use clap::Args;
use eyre::{Context as _, Result, bail};
use serde::Serialize;

use super::key_file::Written;
use crate::{output::Output, password::Password};

/// Destination of the new keys.
#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub(crate) struct NewKeys {
    /// Directory for the two key files; created if missing
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Generate one key in this keystore instead
    #[arg(long, value_name = "FILE")]
    keystore: Option<PathBuf>,
    /// Generate a posting key (`keys.poster`) in this file instead
    #[arg(long, value_name = "FILE")]
    poster: Option<PathBuf>,
    /// Generate an attester's key (`attester.key`) in this file instead
    #[arg(long, value_name = "FILE")]
    attester: Option<PathBuf>,
}

/// Public parts of a pair of keys.
#[derive(Debug, Serialize)]
pub(super) struct Made {
    pub(super) validator: Address,
    pub(super) validator_key: PathBuf,
    pub(super) node: NodeId,
    pub(super) node_key: PathBuf,
}

impl NewKeys {
    pub(crate) fn run(self, password: &Password, output: Output) -> Result<()> {
        if let Some(file) = self.poster {
            return single("poster", &file, output);
        }
        if let Some(file) = self.attester {
            return single("attester", &file, output);
        }
        let Some(file) = self.keystore else {
            return output.show(&make(&self.dir.unwrap_or_default())?, Made::lines);
        };
        let key = ande_signing::keys::random_validator_key();
        password.seal(&file, &key)?;
        let validator = Some(key.address());
        let written = Written { file, form: "keystore", validator, node: None };
        output.show(&written, Written::lines)
    }
}

impl Made {
    fn lines(&self) -> String {
        format!(
            "validator  {}  {}\nnode       {}  {}\n",
            self.validator,
            self.validator_key.display(),
            self.node,
            self.node_key.display()
        )
    }
}

/// Generates one secp256k1 key, and shows its address under the name of its `role`.
fn single(role: &str, file: &Path, output: Output) -> Result<()> {
    if let Some(dir) = file.parent() {
        std::fs::create_dir_all(dir)
            .wrap_err_with(|| format!("cannot create {}", dir.display()))?;
    }
    let address = ande_signing::keys::create_validator_key(file)?.address();
    let key = serde_json::json!({ role: address, "file": file.to_string_lossy() });
    output.show(&key, |_| format!("{role:<10} {address}  {}\n", file.display()))
}

/// Generates a validator key and a node key in `dir`.
pub(super) fn make(dir: &Path) -> Result<Made> {
    let (validator_key, node_key) = (dir.join(VALIDATOR_KEY_FILE), dir.join(NODE_KEY_FILE));
    for file in [&validator_key, &node_key] {
        if file.exists() {
            bail!("{} exists; a key is never replaced", file.display());
        }
    }
    std::fs::create_dir_all(dir).wrap_err_with(|| format!("cannot create {}", dir.display()))?;
    let validator = ande_signing::keys::create_validator_key(&validator_key)?.address();
    let node = ande_signing::keys::create_node_key(&node_key)?.id();
    Ok(Made { validator, validator_key, node, node_key })
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn made_keys_are_read_by_the_node_and_never_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let dir = dir.path().join("new/keys");
        let made = make(&dir).unwrap();
        let node = ande_signing::keys::read_node_key(&made.node_key).unwrap();
        assert_eq!(node.id(), made.node);
        let validator = ande_signing::keys::read_validator_key(&made.validator_key).unwrap();
        assert_eq!(validator.address(), made.validator);
        for file in [&made.node_key, &made.validator_key] {
            assert_eq!(std::fs::metadata(file).unwrap().permissions().mode() & 0o777, 0o600);
        }
        let before = std::fs::read(&made.node_key).unwrap();
        assert!(make(&dir).unwrap_err().to_string().contains("never replaced"));
        assert_eq!(std::fs::read(&made.node_key).unwrap(), before);
    }

    #[test]
    fn openssl_reads_the_node_key() {
        let dir = tempfile::tempdir().unwrap();
        let made = make(dir.path()).unwrap();
        let output = std::process::Command::new("openssl")
            .args(["pkey", "-noout", "-text", "-in"])
            .arg(&made.node_key)
            .output()
            .unwrap();
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let digits: String = text.split("pub:").nth(1).unwrap().split_whitespace().collect();
        assert_eq!(format!("0x{}", digits.replace(':', "")), made.node.to_string());
    }
}
