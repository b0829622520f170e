//! `ande network init`: writes the template of `network.toml`, and the deployer's key.

use std::{fs, path::PathBuf};

use alloy::primitives::Address;
use ande_client::address::parse_address;
use clap::Args;
use eyre::{Context as _, Result, ensure};
use serde_json::json;

use super::{KEY_FILE, SPEC_FILE, write_durably};
use crate::output::Output;

const TEMPLATE: &str = include_str!("template.toml");

/// The arguments of `ande network init`.
#[derive(Debug, Args)]
pub(crate) struct InitArgs {
    /// Directory for the network's files; created if missing
    #[arg(long, value_name = "DIR", default_value = ".")]
    dir: PathBuf,
    /// Address of an account of yours that has never sent a transaction on L1, instead of a new key
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    deployer: Option<Address>,
}

impl InitArgs {
    pub(super) fn run(self, output: Output) -> Result<()> {
        let (file, key) = (self.dir.join(SPEC_FILE), self.dir.join(KEY_FILE));
        ensure!(!file.exists(), "{} exists; edit it, or choose another --dir", file.display());
        fs::create_dir_all(&self.dir)
            .wrap_err_with(|| format!("cannot create {}", self.dir.display()))?;
        let deployer = match self.deployer {
            Some(address) => address,
            None if key.exists() => ande_keys::read_validator_key(&key)?.address(),
            None => ande_keys::create_validator_key(&key)?.address(),
        };
        write_durably(&file, &TEMPLATE.replace("DEPLOYER", &deployer.to_string()))?;
        let key = self.deployer.is_none().then_some(key);
        let made = json!({ "file": file, "deployer": deployer, "key": key });
        output.show(&made, |_| {
            let key = key.map(|key| format!("  {} (keep it secret)", key.display()));
            format!(
                "network   {}\ndeployer  {deployer}{}\n\nFill in the file, then run `ande network \
                 plan --l1-rpc URL` in its directory.\n",
                file.display(),
                key.unwrap_or_default()
            )
        })
    }
}
