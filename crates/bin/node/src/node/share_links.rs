//! Sends the shares of large blocks to single nodes over the authenticated peer API.

use std::{collections::BTreeMap, sync::Arc};

use ande_consensus_bft::ShareLinks;
use ande_net::peer::{Hello, PeerClient, PeerTarget};
use ande_primitives::NodeId;
use async_trait::async_trait;
use bytes::Bytes;
use tokio::sync::watch;
use tracing::debug;

use super::Node;

pub(super) struct PeerLinks {
    client: Arc<PeerClient>,
    targets: watch::Receiver<Vec<PeerTarget>>,
    book: watch::Receiver<BTreeMap<NodeId, Hello>>,
}

impl PeerLinks {
    pub(super) fn new(Node { peer_client, directory, .. }: &Node) -> Self {
        Self { client: peer_client.clone(), targets: directory.targets(), book: directory.book() }
    }
}

#[async_trait]
impl ShareLinks for PeerLinks {
    fn takes_shares(&self, node: NodeId) -> bool {
        self.book.borrow().get(&node).is_some_and(|hello| hello.takes_shares)
    }

    async fn hand_over(&self, node: NodeId, share: Bytes) -> bool {
        let target = self.targets.borrow().iter().find(|target| target.node_id == node).cloned();
        let Some(target) = target else { return false };
        let sent = self.client.send_share(&target, share.into()).await;
        sent.inspect_err(|error| debug!(%node, %error, "cannot send a block share")).is_ok()
    }
}
