//! The roles of a validator node with a remote signer.
//!
//! The node follows the chain until the signer grants it the lease, and then starts its BFT engine.
//! When it loses the lease it restarts and follows again, so that the next engine starts from the
//! signer's records instead of its own outdated state.

use std::sync::Arc;

use ande_consensus_api::{Application, EnginePhase, OrderingEngine as _, View};
use ande_net::peer::PeerTarget;
use ande_signing::remote_signer::{Position, RemoteSigner};
use ande_store::Store;
use ande_sync::follower::FollowEngine;
use tokio_util::sync::CancellationToken;

use super::{Node, follower, services::Services};
use crate::error::NodeError;

/// The error with which a node that has lost the lease restarts.
pub(super) const LOST_SIGNER: NodeError = NodeError::Restart("the node has lost its signer");

pub(super) struct Standby {
    follower: FollowEngine,
    /// Cancelled to start claiming the lease.
    is_ready: CancellationToken,
    /// Cancelled when the node has the lease, or when its engine must stop.
    stop_following: CancellationToken,
}

impl Standby {
    /// Starts the service that claims and renews the lease once [`follow`](Self::follow) runs.
    ///
    /// # Errors
    /// The HTTP client cannot be set up.
    pub(super) fn start(
        node: &Node,
        signer: Arc<RemoteSigner>,
        services: &mut Services,
    ) -> Result<Self, NodeError> {
        let follower = follower::engine(node, node.config.follow_sources.clone())?;
        let this = Self {
            follower: follower.with_view(node.view.clone()),
            is_ready: CancellationToken::new(),
            stop_following: node.freeze.child_token(),
        };
        let (store, view, others) =
            (node.store.clone(), node.view.subscribe(), node.directory.targets());
        let position = move || position(&store, &view.borrow(), &others.borrow());
        let (is_ready, granted) = (this.is_ready.clone(), this.stop_following.clone());
        let lease = async move {
            is_ready.cancelled().await;
            signer.acquire(&position).await;
            granted.cancel();
            signer.hold(&position).await;
        };
        let (freeze, stop) = (node.freeze.clone(), node.stop.clone());
        services.spawn("signer lease", async move {
            if freeze.run_until_cancelled(lease).await.is_some() {
                return Err(LOST_SIGNER);
            }
            stop.cancelled().await;
            Ok(())
        });
        Ok(this)
    }

    /// Follows the chain until the node has the lease, or until its engine must stop.
    ///
    /// # Errors
    /// A certified block is invalid.
    pub(super) async fn follow(self, chain: Arc<dyn Application>) -> Result<(), NodeError> {
        self.is_ready.cancel();
        Ok(Box::new(self.follower).run(chain, self.stop_following).await?)
    }
}

fn position(store: &Store, view: &View, others: &[PeerTarget]) -> Position {
    let next = store.latest().next();
    let has_no_peers = view.is_validator && view.peers.is_empty() && !others.is_empty();
    let is_stuck = has_no_peers || view.phase == EnginePhase::CutOff || view.needs_previous_node;
    Position { era: store.era_of(next), next, is_stuck }
}
