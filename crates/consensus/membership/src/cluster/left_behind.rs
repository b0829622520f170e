//! Detects that the other members began a new cluster while this node was offline.
//!
//! If the node is not in the new cluster, the others' engines reject it. If the node alone was a
//! quorum of the old cluster, it would fork the chain.

use std::{collections::BTreeMap, time::Duration};

use ande_net::peer::Hello;
use ande_primitives::{Era, NodeId};
use ande_store::Store;
use tokio::sync::watch;

use crate::error::MembershipError;

/// Time that the node's own engine gets to reach the block with the cluster change.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(10);

/// Compares this node's era with the eras that the other members report.
#[derive(Debug)]
pub struct LeftBehind {
    /// The latest hello of each other member.
    pub others: watch::Receiver<BTreeMap<NodeId, Hello>>,
    /// The database of this node.
    pub store: Store,
}

impl LeftBehind {
    /// Checks that no member is in a later era.
    ///
    /// # Errors
    /// [`MembershipError::UnknownCluster`] if a member has blocks of a later cluster than this node
    /// knows.
    pub fn check(&self) -> Result<(), MembershipError> {
        match self.others.borrow().values().find(|other| other.era > self.store.era()) {
            Some(other) => Err(MembershipError::UnknownCluster { member: other.node_id }),
            None => Ok(()),
        }
    }

    /// Waits until the node has been left behind for a while, and returns its era. The node must
    /// then restart: the new process either catches up or exits with an error.
    pub async fn watch(mut self) -> Era {
        loop {
            if self.check().is_err() {
                let known = self.store.era();
                tokio::time::sleep(CATCH_UP_TIMEOUT).await;
                if self.check().is_err() && self.store.era() == known {
                    return known;
                }
            } else if self.others.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    }
}
