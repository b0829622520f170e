//! Checks the Celestia node and the external execution client.

use ande_config::{NodeConfig, data_layer};
use ande_execution::{ExecutionClient, ExecutionClientConfig, JwtSecret};
use ande_signing::keys::read_jwt_secret;

use crate::error::PreflightError;

/// Requests the height of the Celestia node, if one is configured.
///
/// # Errors
/// The token cannot be used, or the Celestia node does not respond.
pub async fn check_celestia(config: &NodeConfig) -> Result<(), PreflightError> {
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
pub async fn check_client(config: &NodeConfig) -> Result<(), PreflightError> {
    let Some(client) = &config.execution_client else { return Ok(()) };
    let Ok(secret) = read_jwt_secret(&client.jwt_secret, JwtSecret::from_hex) else {
        return Ok(());
    };
    let config = ExecutionClientConfig::new(client.url.clone(), secret);
    let client = ExecutionClient::new(config).map_err(PreflightError::Client)?;
    client.chain_id().await.map(drop).map_err(PreflightError::Client)
}

/// Reads the JWT secret of the external execution client, if one is configured.
///
/// # Errors
/// The file does not hold a valid secret.
pub fn check_client_secret(config: &NodeConfig) -> Result<(), PreflightError> {
    if let Some(client) = &config.execution_client {
        read_jwt_secret(&client.jwt_secret, JwtSecret::from_hex)?;
    }
    Ok(())
}
