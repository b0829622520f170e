//! Checks of a node before it runs, for tools.

use alloy_primitives::B256;
use ande_execution::{EvmGenesis, ExecutionClient, ExecutionClientConfig};
use ande_l1::L1Reader;
use ande_store::ChainReader;

use crate::{
    config::{self, ExecutorConfig, NodeConfig},
    data_layer,
    error::NodeError,
    execution::Genesis,
    keyfile::read_jwt_secret,
    risks, settlement, without_secrets,
};

/// Hash of block 0 of the configured chain.
///
/// # Errors
/// A file that is no genesis of this chain.
pub fn genesis_hash(config: &NodeConfig) -> Result<B256, NodeError> {
    Ok(Genesis::read(config)?.payload().hash())
}

/// What configuration, environment and genesis file probably do not mean. It is no error, since nodes may run with it.
#[must_use]
pub fn remarks(config: &NodeConfig) -> Vec<String> {
    let mut remarks =
        [config::remarks(), config.remarks.clone(), risks::of_config(config)].concat();
    if let ExecutorConfig::Evm { genesis, .. } = &config.chain.executor
        && let Some(doubt) = Genesis::text(genesis).ok().and_then(|text| EvmGenesis::doubt(&text))
    {
        remarks.push(format!(
            "{}: {doubt}. A chain that has begun must keep the block 0 that it has",
            genesis.display()
        ));
    }
    remarks.iter().map(|remark| without_secrets(remark)).collect()
}

/// Asks the settlement chain once what a node asks at its start: chain, contracts, times.
///
/// # Errors
/// The first thing that is wrong.
pub async fn check_settlement(config: &NodeConfig, genesis_hash: B256) -> Result<(), NodeError> {
    let mut reader =
        L1Reader::connect(config.l1.clone())?.with_bridge(Genesis::read(config)?.bridge());
    // Not every user can read the data.
    let chain = ChainReader::find(&config.data_dir).await.ok().flatten();
    let mut has_data = false;
    if let Some(chain) = &chain {
        reader = reader.beside(chain).await?;
        has_data = chain.last_set().await?.is_some();
    }
    settlement::verify_once(&reader, config, genesis_hash, has_data).await?
}

/// Asks the Celestia node, if there is one, for its height.
///
/// # Errors
/// The token cannot be used, or it does not answer.
pub async fn check_celestia(config: &NodeConfig) -> Result<(), NodeError> {
    if let Some(layer) = data_layer::open(config, data_layer::token(config)?)? {
        layer.height().await?;
    }
    Ok(())
}

/// Asks the external execution client for its chain, with the token that a node sends. Nothing is asked without a client,
/// or without [its secret](check_client_secret).
///
/// # Errors
/// It does not answer, or refuses the token.
pub async fn check_client(config: &NodeConfig) -> Result<(), NodeError> {
    let Some(client) = &config.execution_client else { return Ok(()) };
    let Ok(secret) = read_jwt_secret(&client.jwt_secret) else { return Ok(()) };
    let config = ExecutionClientConfig::new(client.url.clone(), secret);
    let client = ExecutionClient::new(config).map_err(NodeError::Client)?;
    client.chain_id().await.map(drop).map_err(NodeError::Client)
}

/// Reads the secret of the external execution client, if there is one.
///
/// # Errors
/// A file that holds no secret.
pub fn check_client_secret(config: &NodeConfig) -> Result<(), NodeError> {
    if let Some(client) = &config.execution_client {
        read_jwt_secret(&client.jwt_secret)?;
    }
    Ok(())
}
