//! The keys of a node.

use alloy_primitives::Address;
use ande_config::{NodeConfig, ValidatorSource, data_layer};
use ande_execution::JwtSecret;
use ande_primitives::{NodeKey, ValidatorKey};
use ande_signing::{
    keys::{
        random_node_key, random_validator_key, read_configured_key, read_jwt_secret, read_node_key,
    },
    remote_signer::SignerConfig,
};
use zeroize::Zeroizing;

use crate::error::NodeError;

/// A node's access to its validator key.
pub(crate) enum Validator {
    Local(ValidatorKey),
    Remote(SignerConfig),
}

/// All secrets of a node.
pub(crate) struct Keys {
    /// None for a follower.
    pub(crate) validator: Option<Validator>,
    /// Signs roots for the bridge, if the node is an attester.
    pub(crate) attester: Option<ValidatorKey>,
    pub(crate) node: NodeKey,
    /// Pays for L1 transactions. A follower posts nothing, and gets a random key by default.
    pub(crate) poster: ValidatorKey,
    /// The JWT secret of the external execution client, if there is one.
    pub(crate) client: Option<JwtSecret>,
    /// Token of the Celestia node, if it asks for one.
    pub(crate) celestia: Option<Zeroizing<String>>,
}

impl Keys {
    /// Reads all key files.
    ///
    /// # Errors
    /// The first file that cannot be used.
    pub(crate) fn read(config: &NodeConfig) -> Result<Self, NodeError> {
        let validator = match &config.keys.validator {
            Some(ValidatorSource::File(key)) => Some(Validator::Local(read_configured_key(key)?)),
            Some(ValidatorSource::Signer { config, .. }) => Some(Validator::Remote(config.clone())),
            None => None,
        };
        let poster = match (&config.keys.poster, &validator) {
            (Some(key), _) => read_configured_key(key)?,
            (None, Some(Validator::Local(key))) => key.clone(),
            (None, _) => random_validator_key(),
        };
        let node = match &config.keys.node {
            Some(file) => read_node_key(file)?,
            None => random_node_key(),
        };
        let (client, attester) = (config.execution_client.as_ref(), config.attester.as_ref());
        Ok(Self {
            validator,
            attester: attester.map(|it| read_configured_key(&it.key)).transpose()?,
            node,
            poster,
            client: client
                .map(|client| read_jwt_secret(&client.jwt_secret, JwtSecret::from_hex))
                .transpose()?,
            celestia: data_layer::token(config)?,
        })
    }

    /// Address of the validator; none for a follower.
    pub(crate) fn signer(&self) -> Option<Address> {
        self.validator.as_ref().map(|validator| match validator {
            Validator::Local(key) => key.address(),
            Validator::Remote(signer) => signer.validator,
        })
    }

    /// Returns the validator key, if it is in this process.
    pub(crate) const fn local_validator(&self) -> Option<&ValidatorKey> {
        match &self.validator {
            Some(Validator::Local(key)) => Some(key),
            _ => None,
        }
    }
}
