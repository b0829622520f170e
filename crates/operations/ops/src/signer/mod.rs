//! Moves a validator key into a remote signer and back, and queries the signer.

mod holdings;
mod move_back;
mod move_in;
mod records;
mod restart;
mod section;

use ande_client::voting_key;
use ande_config::NodeConfig;
use ande_signing::remote_signer::Status;
use eyre::{ContextCompat as _, Result};

pub(crate) use self::holdings::Holdings;
pub use self::{
    move_back::move_back,
    move_in::{MoveIn, Moved},
};

/// Asks the configured signer for its status.
pub async fn status_of(config: &NodeConfig) -> Result<Status> {
    let signer = config.keys.signer().wrap_err("the configuration has no [signer]")?;
    Ok(voting_key::session(config, signer.clone())?.status(&config.domain()).await?)
}
