//! What a node without a validator key has instead of a vote and a pool of its own.

use std::sync::Arc;

use ande_consensus::TransactionIngress;
use ande_follow::Relay;

use super::{Node, chain::ChainServices, services::Services};
use crate::error::NodeError;

/// Where transactions of clients go: into the pool of a validator, from a follower to one.
///
/// # Errors
/// The HTTP client cannot be set up.
pub(super) fn ingress(
    node: &Node,
    chain: &ChainServices,
    services: &mut Services,
) -> Result<Arc<dyn TransactionIngress>, NodeError> {
    let pool = chain.ingress.clone();
    if node.signer.is_some() {
        return Ok(pool);
    }
    let relay = Arc::new(Relay::new(node.directory.targets(), pool, node.keys.node.id())?);
    let (passing, stop) = (relay.clone(), node.stop.clone());
    services.spawn_steady("relay", async move {
        stop.run_until_cancelled(passing.run()).await;
    });
    Ok(relay)
}
