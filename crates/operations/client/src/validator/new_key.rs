//! The key to which a validator rotates.

use std::path::PathBuf;

use ande_config::NodeConfig;
use ande_primitives::Domain;
use ande_signing::{
    keys::{guard_beside, read_validator_key},
    remote_signer::StatementSigner,
    slashing_protection::GuardedSigner,
};
use eyre::Result;

use crate::{text::note, voting_key};

/// The source of a new voting key.
#[derive(Debug)]
pub enum NewKey {
    /// A key file.
    File(PathBuf),
    /// The node's future configuration, whose `[signer]` holds the key.
    Configured(Box<NodeConfig>),
}

impl NewKey {
    pub(crate) fn open(&self) -> Result<Box<dyn StatementSigner>> {
        match self {
            Self::File(file) => Ok(Box::new(read_validator_key(file)?)),
            Self::Configured(config) => voting_key::open(config),
        }
    }

    /// Creates the slashing protection file of a key file that has never voted. A node cannot know
    /// that: if it creates the file itself, it does not sign at the current height, where the chain
    /// may be waiting for this key. A remote signer creates its file together with the key.
    pub(crate) fn create_slashing_protection(&self, domain: Domain) -> Result<()> {
        let Self::File(file) = self else { return Ok(()) };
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
