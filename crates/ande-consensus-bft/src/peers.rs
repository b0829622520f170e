//! Keeps the network's peers equal to the registered ones while it runs.
//!
//! The network accepts a connection from a peer only if the peer's identity is pinned by one of
//! its persistent addresses, and the list that decides is the one that
//! `UpdatePersistentPeers` changes, so an added peer is dialled and accepted at once and a removed
//! one is disconnected.

use std::{collections::BTreeMap, time::Duration};

use ande_consensus::PeerAddress;
use ande_primitives::NodeId;
use malachitebft_engine::network::{NetworkMsg, NetworkRef, PersistentPeersOp};
use multiaddr::Multiaddr;
use tokio::{
    sync::{mpsc, oneshot, watch},
    time::{Instant, MissedTickBehavior},
};
use tracing::{debug, warn};

use crate::{
    address::multiaddr,
    context::Ctx,
    key_proofs::{KeyProofs, PeerEvent},
};

/// Time between two ticks of [`KeyProofs`].
const TICK: Duration = Duration::from_secs(1);
/// Time after which peers without a connection are listed anew. The library dials no address again at which another node
/// has answered once, as happens when containers swap theirs.
const REDIAL: Duration = Duration::from_secs(10);

/// Dial addresses by node.
pub(crate) type Addresses = BTreeMap<NodeId, Multiaddr>;

/// Dial addresses of all peers but ourselves; peers that cannot be dialled are left out.
pub(crate) fn addresses(me: NodeId, peers: &[PeerAddress]) -> Addresses {
    peers
        .iter()
        .filter(|peer| peer.node_id != me)
        .filter_map(|peer| match multiaddr(peer) {
            Ok(address) => Some((peer.node_id, address)),
            Err(error) => {
                warn!(node_id = %peer.node_id, %error, "peer left out");
                None
            }
        })
        .collect()
}

/// Follows the peer list until it is dropped or the network ends. A peer that has not proved its key is off the
/// list for a tick, in which both sides see its connections close.
pub(crate) async fn follow(
    me: NodeId,
    network: NetworkRef<Ctx>,
    mut peers: watch::Receiver<Vec<PeerAddress>>,
    mut events: mpsc::UnboundedReceiver<(NodeId, PeerEvent)>,
    mut current: Addresses,
) {
    let (mut listed, mut key_proofs, mut silent) =
        (current.clone(), KeyProofs::default(), Vec::new());
    let mut ticks = tokio::time::interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut redials = tokio::time::interval_at(Instant::now() + REDIAL, REDIAL);
    redials.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        let mut is_redial = false;
        tokio::select! {
            biased;
            Some((peer, event)) = events.recv() => {
                key_proofs.note(peer, event);
                continue;
            }
            changed = peers.changed() => match changed {
                Ok(()) => listed = addresses(me, &peers.borrow_and_update()),
                Err(_) => return,
            },
            _ = ticks.tick() => {
                silent = key_proofs.tick();
                for peer in &silent {
                    warn!(%peer, "connecting again: the peer still holds a dead connection to this node");
                }
            }
            _ = redials.tick() => is_redial = true,
        }
        let mut wanted = listed.clone();
        wanted.retain(|peer, _| !silent.contains(peer));
        let stays = |id: &NodeId| {
            wanted.get(id) == current.get(id) && (!is_redial || key_proofs.is_connected(id))
        };
        // A changed address is removed first: removal forgets the identity.
        let gone = current.iter().filter(|(id, _)| !stays(id));
        let new = wanted.iter().filter(|(id, _)| !stays(id));
        let changes: Vec<PersistentPeersOp> = gone
            .map(|(_, address)| PersistentPeersOp::Remove(address.clone()))
            .chain(new.map(|(_, address)| PersistentPeersOp::Add(address.clone())))
            .collect();
        for change in changes {
            if !apply(&network, change).await {
                return;
            }
        }
        current = wanted;
    }
}

/// False when the network has ended.
async fn apply(network: &NetworkRef<Ctx>, change: PersistentPeersOp) -> bool {
    let (reply, result) = oneshot::channel();
    let message = NetworkMsg::UpdatePersistentPeers(change.clone(), reply.into());
    if network.cast(message).is_err() {
        return false;
    }
    match result.await {
        Ok(Ok(())) => debug!(?change, "peers changed"),
        Ok(Err(error)) => warn!(?change, %error, "peers not changed"),
        Err(_) => return false,
    }
    true
}
