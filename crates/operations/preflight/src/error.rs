//! The reasons why a check fails.

use std::{net::SocketAddr, path::PathBuf};

use alloy_primitives::Address;
use ande_config::{ConfigError, GenesisFileError, data_layer::OpenError};
use ande_consensus_api::DataLayerError;
use ande_execution::ExecutionClientError;
use ande_l1::{DeploymentError, L1Error, TimingError};
use ande_signing::keys::KeyFileError;
use ande_store::StoreError;

/// A check has failed, or could not run.
#[derive(Debug, thiserror::Error)]
pub enum PreflightError {
    /// The configuration is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The genesis file cannot be used.
    #[error(transparent)]
    Genesis(#[from] GenesisFileError),
    /// A request to L1 failed, or its endpoints are invalid.
    #[error("L1 cannot be used")]
    L1(#[from] L1Error),
    /// The contracts on L1 do not belong to this chain, or lack something that it needs.
    #[error("the L1 deployment does not match this node")]
    Deployment(#[from] DeploymentError),
    /// The database failed.
    #[error("the database cannot be used")]
    Store(#[from] StoreError),
    /// The data directory belongs to another chain.
    #[error("{dir} holds the chain with {stored}, but the configuration has {configured}")]
    OtherChain {
        /// The data directory.
        dir: PathBuf,
        /// The identity of its chain.
        stored: String,
        /// The identity of the configured chain.
        configured: String,
    },
    /// A node has an attester key, but its chain has no bridge.
    #[error("attester.key is set, but the genesis has no bridge: remove the [attester] section")]
    AttesterWithoutBridge,
    /// Two listeners have the same port.
    #[error("{first} and {second} both use port {port}")]
    SharedPort {
        /// The key of one listener.
        first: &'static str,
        /// The key of the other listener.
        second: &'static str,
        /// The port.
        port: u16,
    },
    /// A listener has the IP address of another machine.
    #[error("{key} = {address} is not an address of this machine: use 0.0.0.0 to listen on all")]
    ForeignAddress {
        /// The key of the listener.
        key: &'static str,
        /// Its address.
        address: SocketAddr,
    },
    /// A key or token file cannot be used.
    #[error(transparent)]
    Key(#[from] KeyFileError),
    /// The `[celestia]` section cannot be used.
    #[error(transparent)]
    Celestia(#[from] OpenError),
    /// An epoch is too short for the configured block, batch and poll intervals.
    #[error("the configured times do not fit the contract")]
    Timing(#[from] TimingError),
    /// The chain is new, and its settings would let an outsider harm it.
    #[error("a new chain must not start with these settings: {}", .0.join("; "))]
    UnsafeSettings(Vec<String>),
    /// The posting key has another role, so a theft of that key would cost more than its ether.
    #[error("keys.poster is {poster}, which {role}; generate a key with `ande keys new --poster`")]
    UnsafePoster {
        /// Address of the posting key.
        poster: Address,
        /// The key's other role, as the rest of a sentence.
        role: String,
    },
    /// The contract has a parameter that is risky on this chain. The node only warns about it.
    #[error("{0}")]
    UnsafeContract(String),
    /// The external execution client is misconfigured or does not respond.
    #[error("the execution client cannot be used")]
    Client(#[source] ExecutionClientError),
    /// A request to the Celestia node failed.
    #[error(transparent)]
    DataLayer(#[from] DataLayerError),
}
