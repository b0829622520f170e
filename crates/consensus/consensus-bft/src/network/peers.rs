//! Admits the listed peers unless they are banned, and dials those without a connection.

use std::{
    collections::{HashMap, HashSet},
    net::SocketAddr,
    time::Duration,
};

use ande_consensus_api::PeerAddress;
use ande_net::peer::EndpointPolicy;
use futures::{StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use libp2p::{PeerId, swarm::dial_opts::DialOpts};
use malachitebft_network::PeerIdExt as _;
use tokio::{
    sync::watch,
    time::{Instant, Interval, MissedTickBehavior},
};
use tracing::warn;

use super::{
    bans::Bans,
    key_proofs::KeyProofs,
    redials::Redials,
    roster::Roster,
    swarm::{Swarm, multiaddr},
};
use crate::address::{AddressError, host_and_port, peer_id};

/// Time between two dials of a peer, and between two ticks of [`KeyProofs`].
const DIAL_INTERVAL: Duration = Duration::from_secs(1);
/// Time after its start at which a node dials once more. A peer that was still connected to this
/// node's previous process has closed the first connection: see [`Redials`].
const SECOND_DIAL: Duration = Duration::from_millis(250);

/// The next task that is due.
pub(super) enum Due {
    NewList,
    Tick,
    Dial(PeerId, Result<Vec<SocketAddr>, String>),
}

struct Listed {
    host: String,
    port: u16,
    /// Number of dials so far. Each dial uses the next address of the host.
    dials: usize,
}

/// The peers that may connect, with their bans and pending DNS lookups.
pub(super) struct Peers {
    list: watch::Receiver<Vec<PeerAddress>>,
    /// All listed peers except this node.
    listed: HashMap<PeerId, Listed>,
    /// A peer chooses its own address, which may point into this node's network.
    endpoints: EndpointPolicy,
    lookups: FuturesUnordered<BoxFuture<'static, Due>>,
    /// The peers of these lookups.
    looked_up: HashSet<PeerId>,
    ticks: Interval,
    pub key_proofs: KeyProofs,
    pub redials: Redials,
    pub roster: Roster,
    pub bans: Bans,
}

impl Peers {
    pub(super) fn new(
        list: watch::Receiver<Vec<PeerAddress>>,
        endpoints: EndpointPolicy,
        swarm: &mut Swarm,
    ) -> Self {
        let mut ticks = tokio::time::interval_at(Instant::now() + SECOND_DIAL, DIAL_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut peers = Self {
            list,
            listed: HashMap::new(),
            endpoints,
            lookups: FuturesUnordered::new(),
            looked_up: HashSet::new(),
            ticks,
            key_proofs: KeyProofs::default(),
            redials: Redials::default(),
            roster: Roster::default(),
            bans: Bans::default(),
        };
        peers.act(Due::NewList, swarm);
        peers
    }

    /// Waits for the next task. Cancellation safe.
    pub(super) async fn due(&mut self) -> Due {
        tokio::select! {
            Ok(()) = self.list.changed() => Due::NewList,
            _ = self.ticks.tick() => Due::Tick,
            Some(dial) = self.lookups.next() => dial,
        }
    }

    pub(super) fn act(&mut self, due: Due, swarm: &mut Swarm) {
        match due {
            Due::NewList => {
                self.read_list(swarm);
                self.look_up(swarm);
            }
            Due::Tick => {
                for peer in self.bans.expire(Instant::now().into_std()) {
                    if self.listed.contains_key(&peer) {
                        swarm.behaviour_mut().listed.allow_peer(peer);
                    }
                }
                self.look_up(swarm);
                // They are dialled at the next tick, when both sides have seen the connections
                // close.
                for peer in self.key_proofs.tick() {
                    warn!(%peer, "reconnecting: the peer still holds a dead connection to this node");
                    let _ = swarm.disconnect_peer_id(peer);
                }
            }
            Due::Dial(peer, found) => {
                self.looked_up.remove(&peer);
                if let Some(listed) = self.listed.get_mut(&peer)
                    && let Err(error) = found.and_then(|found| listed.dial(peer, found, swarm))
                {
                    warn!(host = listed.host, error, "cannot resolve the address of a peer");
                }
            }
        }
    }

    /// Closes the peer's connections and accepts no new ones for a while. Returns false if the peer
    /// is banned already.
    pub(super) fn ban(&mut self, peer: PeerId, swarm: &mut Swarm) -> bool {
        swarm.behaviour_mut().listed.disallow_peer(peer);
        self.bans.ban(peer, Instant::now().into_std())
    }

    /// The peer's address, for the log.
    pub(super) fn address(&self, peer: &PeerId) -> Option<String> {
        self.listed.get(peer).map(|Listed { host, port, .. }| format!("{host}:{port}"))
    }

    fn read_list(&mut self, swarm: &mut Swarm) {
        let entry = |peer: &PeerAddress| -> Result<_, AddressError> {
            let (host, port) = host_and_port(&peer.address)?;
            Ok((peer_id(peer.node_id)?.to_libp2p(), Listed { host, port, dials: 0 }))
        };
        let entry = |peer: &PeerAddress| {
            entry(peer).inspect_err(|error| warn!(node_id = %peer.node_id, %error, "skipping a peer with an invalid address or node id"))
        };
        let list = self.list.borrow_and_update().clone();
        let key = |peer: &PeerAddress| Some((peer_id(peer.node_id).ok()?.to_libp2p(), peer.signer));
        self.roster.listed = list.iter().filter_map(key).collect();
        let listed = list.iter().flat_map(entry).collect();
        let before = std::mem::replace(&mut self.listed, listed);
        self.listed.remove(swarm.local_peer_id());
        for (peer, old) in before {
            match self.listed.get(&peer) {
                None => _ = swarm.behaviour_mut().listed.disallow_peer(peer),
                Some(new) if (&new.host, new.port) == (&old.host, old.port) => {}
                Some(_) if self.redials.has_just_dialled(&peer, Instant::now().into_std()) => {}
                // Otherwise the node would wait for a dial or a dead connection to the old address.
                Some(_) => _ = swarm.disconnect_peer_id(peer),
            }
        }
        for peer in self.listed.keys().filter(|peer| !self.bans.is_banned(peer)) {
            swarm.behaviour_mut().listed.allow_peer(*peer);
        }
    }

    fn look_up(&mut self, swarm: &Swarm) {
        for (&peer, listed) in &self.listed {
            if !swarm.is_connected(&peer)
                && !self.bans.is_banned(&peer)
                && self.looked_up.insert(peer)
            {
                let found = self.endpoints.clone().resolve_host(listed.host.clone());
                self.lookups.push(Box::pin(async move { Due::Dial(peer, found.await) }));
            }
        }
    }
}

impl Listed {
    fn dial(
        &mut self,
        peer: PeerId,
        mut found: Vec<SocketAddr>,
        swarm: &mut Swarm,
    ) -> Result<(), String> {
        // Nodes usually listen only on IPv4, so the IPv6 addresses of a host name are skipped.
        found.retain(|address| address.is_ipv4() || self.host.contains(':'));
        found.sort_unstable();
        let place =
            self.dials.checked_rem(found.len()).ok_or("the host name has no IPv4 address")?;
        let address = multiaddr(SocketAddr::new(found[place].ip(), self.port));
        swarm.behaviour_mut().slots.note_address(peer, &address);
        // Dial from a new port. If two peers dial each other from their listening ports at once,
        // they get one connection that neither side accepted.
        let options = DialOpts::peer_id(peer).addresses(vec![address]).allocate_new_port();
        // The dial is rejected while the peer is connected or being dialled.
        self.dials += usize::from(swarm.dial(options.build()).is_ok());
        Ok(())
    }
}
