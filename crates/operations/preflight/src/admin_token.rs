//! Checks the file that `ops.admin_token_file` names.

use std::path::Path;

use ande_config::NodeConfig;
use ande_signing::keys::read_admin_token;
use zeroize::Zeroizing;

use crate::error::PreflightError;

/// Returns the configured token file if it does not exist, as when `node.toml` was copied alone.
pub(crate) fn missing_admin_token(config: &NodeConfig) -> Option<&Path> {
    config.admin_token_file.as_deref().filter(|file| matches!(file.try_exists(), Ok(false)))
}

/// Reads the configured admin token, if its file exists.
///
/// # Errors
/// The file does not hold a valid token.
pub fn configured_admin_token(
    config: &NodeConfig,
) -> Result<Option<Zeroizing<String>>, PreflightError> {
    let file = config.admin_token_file.as_deref().filter(|_| missing_admin_token(config).is_none());
    Ok(file.map(read_admin_token).transpose()?)
}
