//! A member that was away while the others began a cluster that it does not know.
//!
//! If it has no place in that one, their engines refuse it. If it was a quorum of the old one, it would make a second
//! chain.

use std::{collections::BTreeMap, time::Duration};

use ande_peer::Hello;
use ande_primitives::NodeId;
use ande_store::Store;
use tokio::sync::watch;

use crate::error::NodeError;

/// How long the own engine has to find the block that names the cluster.
const GRACE: Duration = Duration::from_secs(10);

/// Compares the clusters that this node knows with what the other members say.
pub(crate) struct LeftBehind {
    pub(crate) others: watch::Receiver<BTreeMap<NodeId, Hello>>,
    pub(crate) store: Store,
}

impl LeftBehind {
    /// # Errors
    /// [`NodeError::UnknownCluster`] when a member has blocks of a later cluster than this node knows.
    pub(crate) fn check(&self) -> Result<(), NodeError> {
        match self.others.borrow().values().find(|other| other.era > self.store.era()) {
            Some(other) => Err(NodeError::UnknownCluster { member: other.node_id }),
            None => Ok(()),
        }
    }

    /// Ends when the node is left behind for a while, with what makes a fresh process of it. That one catches up or
    /// refuses to go on.
    pub(crate) async fn watch(mut self) -> NodeError {
        loop {
            if self.check().is_err() {
                let known = self.store.era();
                tokio::time::sleep(GRACE).await;
                if self.check().is_err() && self.store.era() == known {
                    return NodeError::NewEra(known);
                }
            } else if self.others.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    }
}
