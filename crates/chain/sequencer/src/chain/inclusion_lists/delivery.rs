//! Sends this validator's list to the next proposers (IL6).

use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, Instant},
};

use ande_consensus_api::{EnginePhase, View};
use ande_net::peer::{PeerClient, PeerTarget};
use ande_primitives::{Height, NodeId};
use tokio::{sync::watch, task::JoinSet};
use tracing::debug;

use crate::chain::Chain;

/// The time between two attempts. They overlap, so a lost packet delays only one of them, and a
/// proposer gains nothing by withholding its responses.
pub(super) const ATTEMPT_INTERVAL: Duration = Duration::from_millis(200);
/// The time after which a proposer gets an unchanged list again, because it may have restarted.
pub(super) const REFRESH_INTERVAL: Duration = Duration::from_millis(600);

impl Chain {
    /// Delivers the list while it has entries. The caller drops the future to stop.
    pub async fn deliver_list(
        self: Arc<Self>,
        client: Arc<PeerClient>,
        peers: watch::Receiver<Vec<PeerTarget>>,
        view: watch::Receiver<View>,
    ) {
        let mut requests = JoinSet::new();
        let mut delivered = HashMap::<NodeId, (Height, Instant)>::new();
        loop {
            while let Some(response) = requests.try_join_next() {
                delivered.extend(response.ok().flatten());
            }
            delivered.retain(|_, (_, sent)| sent.elapsed() < REFRESH_INTERVAL);
            // The list of a standby must not replace that of the validator's active node.
            let votes = matches!(
                view.borrow().phase,
                EnginePhase::Idle | EnginePhase::Deciding | EnginePhase::WaitingForSet
            );
            let now = Instant::now();
            let Some((list, proposers)) = votes.then(|| self.lists.own.lock().send(now)).flatten()
            else {
                self.lists.has_entries.notified().await;
                continue;
            };
            for proposer in proposers {
                let node = self.parts.l1.borrow().endpoint_of(&proposer).map(|it| it.node_id);
                let peer = peers.borrow().iter().find(|it| Some(it.node_id) == node).cloned();
                let lacks_list = |peer: &PeerTarget| {
                    delivered.get(&peer.node_id).is_none_or(|(version, _)| *version < list.version)
                };
                let Some(peer) = peer.filter(lacks_list) else { continue };
                let (client, list) = (client.clone(), list.clone());
                requests.spawn(async move {
                    let sent =
                        client.send_inclusion_list(&peer, &list).await.inspect_err(|error| {
                            debug!(peer = %peer.node_id, %error, "cannot send the inclusion list");
                        });
                    sent.ok().map(|()| (peer.node_id, (list.version, now)))
                });
            }
            tokio::time::sleep(ATTEMPT_INTERVAL).await;
        }
    }
}
