//! A node without a seat does not gossip. It relays its clients' transactions to the members.

use std::sync::Arc;

use ande_consensus_api::TransactionIngress;
use ande_sync::follower::Relay;

use super::{Node, chain::ChainServices, services::Services};
use crate::error::NodeError;

/// Returns the entry point for clients' transactions. A member puts them into its mempool and
/// gossips them. Any other node relays them to a member. A validator that loses its seat hands over
/// its mempool in the same way.
///
/// # Errors
/// The HTTP client cannot be set up.
pub(super) fn ingress(
    node: &Node,
    chain: &ChainServices,
    services: &mut Services,
) -> Result<Arc<dyn TransactionIngress>, NodeError> {
    let Node { directory, peer_client, keys, .. } = node;
    let mut relays = node.unseated();
    let (pool, policy) = (chain.ingress.clone(), peer_client.policy());
    let relay = Relay::new(
        directory.targets(),
        directory.weights(),
        pool.clone(),
        keys.node.id(),
        relays.clone(),
        policy,
    );
    let relay = Arc::new(relay?);
    let (passing, block_time, stop) =
        (relay.clone(), node.scheduled(|it| it.block_time), node.stop.clone());
    services.spawn_steady("gossip", async move {
        loop {
            let is_relaying = *relays.borrow_and_update();
            tokio::select! {
                () = stop.cancelled() => return,
                () = passing.run(), if is_relaying => {}
                () = pool.clone().regossip(block_time.clone(), stop.clone()), if !is_relaying => {}
                Ok(()) = relays.changed() => {}
            }
        }
    });
    Ok(relay)
}
