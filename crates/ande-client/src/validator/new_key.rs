//! The key to which `ande validator rotate-signer` rotates.

use std::path::PathBuf;

use ande_client::text::note;
use ande_keys::{guard_beside, read_validator_key};
use ande_primitives::Domain;
use ande_signing::StatementSigner;
use ande_slashing_protection::GuardedSigner;
use clap::Args;
use eyre::{ContextCompat as _, Result};

use crate::{config_file::ConfigFile, voting_key};

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub(crate) struct NewKey {
    /// Key file of the new signer, which signs a proof of consent
    #[arg(long, value_name = "FILE")]
    new_key: Option<PathBuf>,
    /// The node's future configuration, whose `[signer]` holds the new key
    #[arg(long, value_name = "FILE")]
    new_config: Option<PathBuf>,
}

impl NewKey {
    pub(crate) async fn open(&self) -> Result<Box<dyn StatementSigner>> {
        if let Some(file) = &self.new_key {
            return Ok(Box::new(read_validator_key(file)?));
        }
        let path = self.new_config.clone().wrap_err("pass --new-key or --new-config")?;
        voting_key::open(&ConfigFile { path }.node().await?)
    }

    /// Creates the slashing protection file of a key file that has never voted. A node cannot know
    /// that: if it creates the file itself, it does not sign at the current height, where the chain
    /// may be waiting for this key. A remote signer creates its file together with the key.
    pub(crate) fn create_slashing_protection(&self, domain: Domain) -> Result<()> {
        let Some(file) = &self.new_key else { return Ok(()) };
        let guard = guard_beside(file);
        match GuardedSigner::open(read_validator_key(file)?, domain, &guard) {
            Ok(_) => note(&format!(
                "the slashing protection file of the new key is {}: move it together with the \
                 key, and keep no copy",
                guard.display()
            )),
            Err(error) => note(&format!(
                "{error}; start the node once with the new key before its epoch, to create its \
                 slashing protection file"
            )),
        }
        Ok(())
    }
}
