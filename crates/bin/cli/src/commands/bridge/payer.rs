//! The account that pays for a command's transactions.

use std::path::PathBuf;

use alloy::signers::local::PrivateKeySigner;
use ande_client::deployment::signer;
use clap::Args;
use eyre::Result;

use crate::password::Password;

/// The paying account.
#[derive(Debug, Args)]
pub(crate) struct Payer {
    /// Key file of the paying account
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// Keystore of the paying account, as written by `ande keys` or a wallet
    #[arg(long, value_name = "FILE", conflicts_with = "key")]
    keystore: Option<PathBuf>,
    #[command(flatten)]
    password: Password,
}

impl Payer {
    /// Reads the key. Returns `None` if no flag names one.
    pub(crate) fn key(&self) -> Result<Option<PrivateKeySigner>> {
        let key = match (&self.key, &self.keystore) {
            (Some(file), _) => Some(ande_signing::keys::read_validator_key(file)?),
            (None, Some(keystore)) => Some(self.password.open(keystore)?),
            (None, None) => None,
        };
        Ok(key.as_ref().map(signer))
    }
}
