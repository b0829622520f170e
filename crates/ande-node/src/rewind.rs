//! Takes a node that has found a forgery back to the last honest block.

use ande_primitives::Height;
use ande_store::Store;
use ande_telemetry::init_tracing;

use crate::{
    config::NodeConfig,
    eras::drop_above,
    error::NodeError,
    execution::Genesis,
    node::{identity, make_findings_last},
};

/// Drops the blocks after this one from a stopped node. Only the newest states can be proved, and a forged deposit shows
/// many blocks later.
///
/// # Errors
/// The node runs, has found no forgery, lacks the block, or its state cannot go back.
pub(crate) async fn rewind(config: &NodeConfig, to: Height) -> Result<(), NodeError> {
    init_tracing(&config.log)?;
    let genesis_hash = Genesis::read(config)?.payload().hash();
    let store = Store::open(&config.data_dir, identity(config, genesis_hash)).await?;
    let refused = |reason| Err(NodeError::NotRewound { to, reason });
    if store.commit_at(to).await?.is_none() {
        return refused("it does not have that block");
    }
    let has_findings = make_findings_last(&config.data_dir, store.era());
    if !has_findings.map_err(|source| NodeError::Rewind { source })? {
        return refused("it has found no forgery, and would take the later blocks again");
    }
    match drop_above(config, store, to).await {
        Err(NodeError::CannotRewind { .. }) => {
            refused("it no longer has that state; take one with more history")
        }
        dropped => dropped,
    }
}
