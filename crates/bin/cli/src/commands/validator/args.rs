//! The flags that `ande validator` and `ande pool` share.

use std::path::PathBuf;

use alloy::primitives::B256;
use ande_client::{
    deployment::signer,
    validator::{NewKey, Owner},
    voting_key,
};
use ande_ops::registration::Checks;
use ande_primitives::ValidatorKey;
use clap::Args;
use eyre::{ContextCompat as _, Result};

use crate::{config_file::ConfigFile, deployment::ChainArgs, password::Password, sender::SendMode};

/// Source of the owner key. The key itself is never an argument, because all local users can see
/// arguments.
#[derive(Debug, Args)]
pub(crate) struct OwnerKey {
    /// Key file of the owner [default: the configuration's validator key, which can become an owner
    /// only on a local L1]
    #[arg(long, value_name = "FILE", env = "ANDE_OWNER_KEY_FILE", hide_env_values = true)]
    key: Option<PathBuf>,
    /// Keystore of the owner, as written by `ande keys` or a wallet
    #[arg(
        long,
        value_name = "FILE",
        env = "ANDE_OWNER_KEYSTORE",
        hide_env_values = true,
        conflicts_with = "key"
    )]
    keystore: Option<PathBuf>,
    #[command(flatten)]
    password: Password,
    #[command(flatten)]
    mode: SendMode,
}

impl OwnerKey {
    /// Reads the key, unless `--from` names the account, and connects to the contract.
    pub(crate) async fn open(&self, chain: &ChainArgs) -> Result<Owner> {
        let sender = self.mode.sender(|| Ok(Some(signer(&self.read(chain)?))))?;
        let address = sender.address().wrap_err("no owner: pass --key, --keystore or --from")?;
        Ok(Owner { deployment: chain.open().await?, sender, address })
    }

    fn read(&self, chain: &ChainArgs) -> Result<ValidatorKey> {
        match (&self.key, &self.keystore) {
            (Some(file), _) => Ok(ande_signing::keys::read_validator_key(file)?),
            (None, Some(keystore)) => self.password.open(keystore),
            (None, None) => {
                let node = chain
                    .node()?
                    .wrap_err("no owner key: pass --key, --keystore, --config or --from")?;
                voting_key::local(&node, "name the owner with --key, --keystore or --from")
            }
        }
    }
}

/// The node ID and endpoint that the contract publishes.
#[derive(Debug, Args)]
pub(crate) struct Node {
    /// JSON-RPC URL at which other nodes reach this node
    #[arg(long, value_name = "URL", value_parser = endpoint)]
    pub(crate) endpoint: String,
    /// Node ID [default: that of the configuration's node key]
    #[arg(long, value_name = "HEX")]
    node_id: Option<B256>,
}

/// Validates the endpoint, because the contract accepts any text but only one update per epoch.
fn endpoint(text: &str) -> Result<String, &'static str> {
    let url = url::Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    url.map(|_| text.to_owned()).ok_or("other nodes need a URL such as http://node.example:8545")
}

impl Node {
    /// Returns `--node-id`, or else the ID of the configuration's node key.
    pub(crate) fn id(&self, chain: &ChainArgs) -> Result<B256> {
        if let Some(id) = self.node_id {
            return Ok(id);
        }
        let node = chain.node()?.wrap_err("no node ID: pass --node-id or --config")?;
        let key = node
            .keys
            .node
            .wrap_err("this node has no keys.node: generate one with `ande keys new`")?;
        Ok(ande_signing::keys::read_node_key(&key)?.id().0)
    }
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub(crate) struct NewKeyArgs {
    /// Key file of the new signer, which signs a proof of consent
    #[arg(long, value_name = "FILE")]
    new_key: Option<PathBuf>,
    /// The node's future configuration, whose `[signer]` holds the new key
    #[arg(long, value_name = "FILE")]
    new_config: Option<PathBuf>,
}

impl NewKeyArgs {
    pub(crate) async fn read(self) -> Result<NewKey> {
        if let Some(file) = self.new_key {
            return Ok(NewKey::File(file));
        }
        let path = self.new_config.wrap_err("pass --new-key or --new-config")?;
        Ok(NewKey::Configured(Box::new(ConfigFile { path }.node().await?)))
    }
}

#[derive(Debug, Args)]
pub(crate) struct CheckArgs {
    /// Skip the checks of the node, its configuration and the validator set
    #[arg(long)]
    force: bool,
}

impl CheckArgs {
    pub(crate) fn read(&self, chain: &ChainArgs) -> Result<Checks> {
        Ok(Checks { force: self.force, config: chain.node()? })
    }
}
