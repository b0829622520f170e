//! Checks of the configuration and of external services. A node runs them at start-up, and tools
//! such as `ande doctor` run them without starting a node.

pub(crate) mod deployment;
pub(crate) mod fees;
pub(crate) mod libraries;
pub(crate) mod poster;
pub(crate) mod risks;

use std::path::Path;

use alloy_primitives::B256;
use ande_config::{ExecutorConfig, Genesis, NodeConfig, data_layer};
use ande_execution::JwtSecret;
use ande_execution::{EvmGenesis, ExecutionClient, ExecutionClientConfig};
use ande_keys::{
    own_admin_token, read_admin_token, read_jwt_secret, without_keys, without_secrets,
};
use ande_l1::L1Reader;
use ande_primitives::with_causes;
use ande_rpc::OpsAccess;
use ande_store::ChainReader;
use tracing::warn;
use zeroize::Zeroizing;

use crate::error::NodeError;

/// Returns warnings about probable mistakes in the configuration, the environment and the genesis
/// file. A node runs in spite of them.
#[must_use]
pub fn remarks(config: &NodeConfig) -> Vec<String> {
    let mut remarks =
        [ande_config::remarks(), config.remarks.clone(), risks::of_config(config)].concat();
    remarks.extend(fees::of_config(config));
    if let ExecutorConfig::Evm { genesis, .. } = &config.chain.executor
        && let Some(doubt) = Genesis::text(genesis).ok().and_then(|text| EvmGenesis::doubt(&text))
    {
        remarks.push(format!(
            "{}: {doubt}. A chain that has already started must keep its block 0",
            genesis.display()
        ));
    }
    // A local network runs on anvil, whatever its chain ID.
    let is_local = config.keys.validator.is_some() && !risks::is_public_validator(config);
    if lacks_beacon(config) && !is_local {
        remarks.push(
            "l1.beacon_urls is empty although batches can use blobs, so this node cannot read a \
             batch that it did not cut itself, and `ande restore` fails: add a beacon node"
                .to_owned(),
        );
    }
    if let Some(file) = missing_admin_token(config) {
        remarks.push(format!(
            "{} does not exist, so the node rejects all admin_* calls: copy the token file from \
             another node, or remove ops.admin_token_file",
            without_keys(&file.to_string_lossy())
        ));
    }
    remarks.iter().map(|remark| without_secrets(remark)).collect()
}

/// Returns whether a validator or attester has no source for the blobs that batches can use. Only
/// anvil serves blobs over JSON-RPC.
#[must_use]
pub fn lacks_beacon(config: &NodeConfig) -> bool {
    (config.keys.validator.is_some() || config.attester.is_some())
        && config.contracts().is_some_and(|l1| !ande_l1::is_development_chain_id(l1.chain_id))
        && config.batcher.allows_blobs()
        && config.beacon_urls.is_empty()
}

/// Runs a node's start-up checks of L1 once: the chain id, the contracts and the timing.
///
/// # Errors
/// The first check that fails.
pub async fn check_settlement(config: &NodeConfig, genesis_hash: B256) -> Result<(), NodeError> {
    let mut reader =
        L1Reader::connect(config.l1.clone())?.with_bridge(Genesis::read(config)?.bridge());
    // The user who runs the tool may lack permission to read the data directory.
    let chain = ChainReader::find(&config.data_dir).await.ok().flatten();
    let mut has_data = false;
    if let Some(chain) = &chain {
        reader = reader.beside(chain).await?;
        has_data = chain.last_set().await?.is_some();
    }
    deployment::verify_once(&reader, config, genesis_hash, has_data).await?
}

/// Requests the height of the Celestia node, if one is configured.
///
/// # Errors
/// The token cannot be used, or the Celestia node does not respond.
pub async fn check_celestia(config: &NodeConfig) -> Result<(), NodeError> {
    if let Some(layer) = data_layer::open(config, data_layer::token(config)?)? {
        layer.height().await?;
    }
    Ok(())
}

/// Requests the chain id of the external execution client, authenticated as a node would be. Does
/// nothing if no client is configured or [its secret](check_client_secret) is unreadable.
///
/// # Errors
/// The client does not respond, or rejects the token.
pub async fn check_client(config: &NodeConfig) -> Result<(), NodeError> {
    let Some(client) = &config.execution_client else { return Ok(()) };
    let Ok(secret) = read_jwt_secret(&client.jwt_secret, JwtSecret::from_hex) else {
        return Ok(());
    };
    let config = ExecutionClientConfig::new(client.url.clone(), secret);
    let client = ExecutionClient::new(config).map_err(NodeError::Client)?;
    client.chain_id().await.map(drop).map_err(NodeError::Client)
}

/// Reads the JWT secret of the external execution client, if one is configured.
///
/// # Errors
/// The file does not hold a valid secret.
pub fn check_client_secret(config: &NodeConfig) -> Result<(), NodeError> {
    if let Some(client) = &config.execution_client {
        read_jwt_secret(&client.jwt_secret, JwtSecret::from_hex)?;
    }
    Ok(())
}

/// Returns the configured token file if it does not exist, as when `node.toml` was copied alone.
fn missing_admin_token(config: &NodeConfig) -> Option<&Path> {
    config.admin_token_file.as_deref().filter(|file| matches!(file.try_exists(), Ok(false)))
}

/// Reads the configured admin token, if its file exists.
///
/// # Errors
/// The file does not hold a valid token.
pub fn configured_admin_token(config: &NodeConfig) -> Result<Option<Zeroizing<String>>, NodeError> {
    let file = config.admin_token_file.as_deref().filter(|_| missing_admin_token(config).is_none());
    Ok(file.map(read_admin_token).transpose()?)
}

/// Returns who may use the operators' endpoints. Generates a token in the data directory if none is
/// configured.
pub(crate) fn ops_access(config: &NodeConfig) -> Result<OpsAccess, NodeError> {
    let token = match config.admin_token_file {
        Some(_) => configured_admin_token(config)?,
        None => own_admin_token(&config.own_admin_token_file())
            .inspect_err(|error| {
                warn!(error = with_causes(error), "no admin token: rejecting all admin_* calls");
            })
            .ok(),
    };
    Ok(OpsAccess::new(token.as_deref().map(String::as_str), config.rpc.serve_status))
}
