//! Takes a node back to the last block by which a bridge pays.

use ande_primitives::Height;
use ande_store::Store;
use ande_telemetry::init_tracing;

use crate::{
    config::NodeConfig,
    eras::drop_above,
    error::NodeError,
    execution::Genesis,
    node::{has_findings, hold, identity},
};

/// Drops the blocks after this one from a stopped node, and holds it there. Only the newest states can be proved,
/// and the users of a bridge need those proofs two months later. `force` does it without a finding.
///
/// # Errors
/// The node runs, has found no forgery, lacks the block, or its state cannot go back.
pub(crate) async fn rewind(config: &NodeConfig, to: Height, force: bool) -> Result<(), NodeError> {
    init_tracing(&config.log)?;
    let genesis_hash = Genesis::read(config)?.payload().hash();
    let store = Store::open(&config.data_dir, identity(config, genesis_hash)).await?;
    let refused = |reason| Err(NodeError::NotRewound { to, reason });
    if store.commit_at(to).await?.is_none() {
        return refused("it does not have that block");
    }
    if !config.settles() {
        return refused("it has no contracts, or has left them");
    }
    let era = store.era();
    if !force && !has_findings(&config.data_dir, era) {
        return refused(
            "it has found no forgery; with --force it stays at that block all the same",
        );
    }
    match drop_above(config, store, to).await {
        Err(NodeError::CannotRewind { .. }) => {
            return refused("it no longer has that state; take one with more history");
        }
        dropped => dropped?,
    }
    hold(&config.data_dir, era).map_err(|source| NodeError::Rewind { source })
}
