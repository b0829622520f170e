//! Keys of a node, in files that only their owner can read.

use std::{fs, path::Path};

use alloy::{primitives::Address, signers::local::PrivateKeySigner};
use ande_primitives::{NodeId, NodeKey};
use ande_signing::keys::{NODE_KEY_FILE, VALIDATOR_KEY_FILE};
use eyre::Result;

/// Keys of one node.
#[derive(Clone)]
pub struct NodeKeys {
    /// Signs votes, checkpoints and its owner's transactions on the L1. On an attester, this key
    /// signs attestations instead.
    pub validator: PrivateKeySigner,
    /// Network identity.
    pub node: NodeKey,
}

impl NodeKeys {
    /// Reads the keys in `dir`, or makes and stores new ones.
    ///
    /// # Errors
    /// Unreadable or malformed files.
    pub fn load_or_create(dir: &Path) -> Result<Self> {
        Self::load_or_create_named(dir, VALIDATOR_KEY_FILE)
    }

    /// Like [`load_or_create`](Self::load_or_create), with the signing key in the file `signer`.
    pub fn load_or_create_named(dir: &Path, signer: &str) -> Result<Self> {
        fs::create_dir_all(dir)?;
        let (validator, node) = (dir.join(signer), dir.join(NODE_KEY_FILE));
        if !validator.exists() {
            ande_signing::keys::create_validator_key(&validator)?;
        }
        if !node.exists() {
            ande_signing::keys::create_node_key(&node)?;
        }
        Self::load_named(dir, signer)
    }

    /// Reads the keys in `dir`.
    ///
    /// # Errors
    /// Missing, unreadable or malformed files.
    pub fn load(dir: &Path) -> Result<Self> {
        Self::load_named(dir, VALIDATOR_KEY_FILE)
    }

    fn load_named(dir: &Path, signer: &str) -> Result<Self> {
        let validator = ande_signing::keys::read_validator_key(&dir.join(signer))?;
        let node = ande_signing::keys::read_node_key(&dir.join(NODE_KEY_FILE))?;
        let validator = PrivateKeySigner::from_signing_key(validator.signing_key().clone());
        Ok(Self { validator, node })
    }

    /// Address of the validator key.
    #[must_use]
    pub fn address(&self) -> Address {
        self.validator.address()
    }

    /// Network identity.
    #[must_use]
    pub fn node_id(&self) -> NodeId {
        self.node.id()
    }
}

impl core::fmt::Debug for NodeKeys {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("NodeKeys")
            .field("address", &self.address())
            .field("node_id", &self.node_id())
            .finish()
    }
}
