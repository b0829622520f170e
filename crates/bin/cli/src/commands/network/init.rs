//! `ande network init`: writes the template of `network.toml`, and the deployer's key.

use std::path::PathBuf;

use alloy::primitives::Address;
use ande_client::address::parse_address;
use ande_deploy::network::{KEY_FILE, SPEC_FILE, init};
use clap::Args;
use eyre::Result;
use serde_json::json;

use crate::output::Output;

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
        let deployer = init(&self.dir, self.deployer)?;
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
