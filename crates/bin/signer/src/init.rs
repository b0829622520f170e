//! `ande-signer init`: creates a signer's directory.

use std::{fs::DirBuilder, net::SocketAddr, os::unix::fs::DirBuilderExt as _, path::PathBuf};

use alloy_primitives::{Address, B256};
use ande_primitives::NodeId;
use ande_signing::keys::{create_node_key, read_password, write_secret};
use ande_util::file_error::FileError;
use clap::Args;
use eyre::{ContextCompat as _, Result, ensure};

use crate::{
    config::{Config, DAILY_FEE_LIMIT_GWEI, L1, Pkcs11},
    directory::{CONFIG, Directory, IDENTITY},
    guards::Guards,
    key_store::KeyStore,
    network,
};

#[derive(Debug, Args)]
pub(crate) struct Init {
    /// ID of the validator's node, which a standby shares
    #[arg(long, value_name = "ID", required = true)]
    node_id: Vec<B256>,
    /// A node's signer.listen address, which the signer dials; repeat it for a standby
    #[arg(long, value_name = "HOST:PORT", required_unless_present = "listen")]
    dial: Vec<String>,
    /// Address on which the signer waits for nodes
    #[arg(long, value_name = "IP:PORT")]
    listen: Option<SocketAddr>,
    /// Chain ID of the rollup
    #[arg(long, value_name = "ID")]
    l2_chain_id: u64,
    /// Chain ID of L1; omit it for a chain without L1
    #[arg(long, value_name = "ID", requires = "consensus")]
    l1_chain_id: Option<u64>,
    /// Address of the AndeConsensus contract
    #[arg(long, value_name = "ADDRESS", requires = "l1_chain_id")]
    consensus: Option<Address>,
    /// Account to which `ande validator sweep` may send the key's refunds and ether on the rollup
    #[arg(long, value_name = "ADDRESS")]
    payout: Option<Address>,
    /// Keep the key in a keystore, encrypted with the password in this file
    #[arg(long, value_name = "FILE", conflicts_with = "pkcs11_module")]
    password_file: Option<PathBuf>,
    /// Keep the key in a PKCS#11 token, which this shared library drives
    #[arg(long, value_name = "FILE", requires_all = ["token", "pin_file"])]
    pkcs11_module: Option<PathBuf>,
    /// Label of the token
    #[arg(long, value_name = "LABEL", requires = "pkcs11_module")]
    token: Option<String>,
    /// File with the token's user PIN
    #[arg(long, value_name = "FILE", requires = "pkcs11_module")]
    pin_file: Option<PathBuf>,
    /// Label of the key in the token
    #[arg(long, value_name = "LABEL", default_value = "ande-validator")]
    key_label: String,
    /// Create a validator key, instead of waiting for one from `ande signer move`
    #[arg(long)]
    new_key: bool,
}

impl Init {
    /// Writes the configuration last, so that a failed run can be repeated.
    pub(crate) fn run(self, directory: &Directory) -> Result<()> {
        let path = directory.path(CONFIG);
        ensure!(!path.exists(), "{} exists: edit it, or pass another --dir", path.display());
        let is_key_wanted = self.new_key;
        let config = self.into_config()?;
        config.check()?;
        network::check_listen(&config)?;
        config.password_file.as_deref().map(read_password).transpose()?;
        let store = KeyStore::open(&config, directory)?;
        let created = DirBuilder::new().recursive(true).mode(0o700).create(&directory.0);
        created.map_err(FileError::when("create", &directory.0))?;
        if !directory.path(IDENTITY).exists() {
            create_node_key(&directory.path(IDENTITY))?;
        }
        if is_key_wanted {
            ensure!(store.load()?.is_none(), "there is a key already: omit --new-key to use it");
            store.generate()?;
            let key = store.load()?.wrap_err("the key was not stored")?;
            // The key has never voted, so its first node need not skip a height.
            let (domain, _) = config.domains().swap_remove(0);
            Guards::open(key, &config, directory)?.get_or_create(domain.separator(), None)?;
        } else if let Some(key) = store.load()? {
            Guards::inspect(key.address(), &config, directory)?;
        } else {
            store.check_import()?;
        }
        let header = "# The settings are described in docs/validators/remote-signer.md.";
        Ok(write_secret(&path, &format!("{header}\n{}", toml::to_string(&config)?))?)
    }

    fn into_config(self) -> Result<Config> {
        let absolute = |file: Option<PathBuf>| file.map(std::path::absolute).transpose();
        let l1 = self.l1_chain_id.zip(self.consensus).map(|(chain_id, consensus)| L1 {
            chain_id,
            consensus,
            daily_fee_limit_gwei: DAILY_FEE_LIMIT_GWEI,
        });
        let token = absolute(self.pkcs11_module)?.zip(self.token).zip(absolute(self.pin_file)?);
        let key = self.key_label;
        Ok(Config {
            nodes: self.node_id.into_iter().map(NodeId).collect(),
            dial: self.dial,
            listen: self.listen,
            l2_chain_id: self.l2_chain_id,
            payout: self.payout,
            l1,
            password_file: absolute(self.password_file)?,
            pkcs11: token.map(|((module, token), pin_file)| Pkcs11 {
                module,
                token,
                key,
                pin_file,
            }),
        })
    }
}
