//! The validator key of a node's configuration, in a file or in a remote signer.

use alloy::primitives::Address;
use ande_config::{NodeConfig, ValidatorSource};
use ande_primitives::ValidatorKey;
use ande_signing::{
    keys::{read_configured_key, read_node_key},
    remote_signer::{Session, SignerConfig, StatementSigner},
};
use eyre::{ContextCompat as _, Result, bail};

const FOLLOWER: &str =
    "this node is a follower and has no keys.validator: generate one with `ande keys new`";

/// Opens the key for signing statements.
pub fn open(node: &NodeConfig) -> Result<Box<dyn StatementSigner>> {
    Ok(match node.keys.validator.as_ref().wrap_err(FOLLOWER)? {
        ValidatorSource::File(key) => Box::new(read_configured_key(key)?),
        ValidatorSource::Signer { config, .. } => Box::new(session(node, config.clone())?),
    })
}

/// Returns the key's address, without asking a remote signer.
pub fn address(node: &NodeConfig) -> Result<Address> {
    match node.keys.signer() {
        Some(signer) => Ok(signer.validator),
        None => Ok(open(node)?.validator()),
    }
}

/// Reads the key for sending any transaction. `remedy` says what to do if a signer has the key.
pub fn local(node: &NodeConfig, remedy: &str) -> Result<ValidatorKey> {
    match node.keys.validator.as_ref().wrap_err(FOLLOWER)? {
        ValidatorSource::File(key) => Ok(read_configured_key(key)?),
        ValidatorSource::Signer { .. } => {
            bail!("the validator key is in a remote signer, which does not sign this: {remedy}")
        }
    }
}

/// Prepares a connection to a signer, with the node's identity.
pub fn session(node: &NodeConfig, signer: SignerConfig) -> Result<Session> {
    let file = node.keys.node.as_ref().wrap_err("the configuration has no keys.node")?;
    Ok(Session::new(signer, &read_node_key(file)?)?)
}
