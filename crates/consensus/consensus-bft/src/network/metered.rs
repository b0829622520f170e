//! Gossipsub with a rate limit for each peer.
//!
//! Gossipsub reports neither duplicates nor messages with a wrong envelope, although each costs a
//! signature check. So the limit is applied between the connections and gossipsub.

use std::{
    collections::{HashMap, HashSet, VecDeque},
    ops::{Deref, DerefMut},
    task::{Context, Poll},
    time::Instant,
};

use ande_util::clock::TokenBucket;
use libp2p::{
    Multiaddr, PeerId,
    core::{Endpoint, transport::PortUse},
    gossipsub,
    swarm::{
        CloseConnection, ConnectionDenied, ConnectionId, FromSwarm, NetworkBehaviour, THandler,
        THandlerInEvent, THandlerOutEvent, ToSwarm,
    },
};
use malachitebft_network::behaviour::GossipsubBehaviour;

use super::rates::Rates;

/// All peers outside the validator set together get the rate of this many members.
const OUTSIDERS_SHARE: usize = 2;
/// An application score that keeps a peer out of the mesh, but above the thresholds for publishing
/// and gossip.
const OUTSIDER_SCORE: f64 = -0.5;

type HandlerEvent = THandlerOutEvent<GossipsubBehaviour>;

struct Meter {
    messages: TokenBucket,
    /// A third party can make an honest peer send control messages, so an excess of those is
    /// dropped without a ban.
    control: TokenBucket,
}

/// A wrapper around gossipsub that disconnects peers that exceed their rate limit.
pub(super) struct MeteredGossip {
    gossip: GossipsubBehaviour,
    rates: Rates,
    meters: HashMap<PeerId, Meter>,
    /// Connected peers outside the validator set.
    outsiders: HashSet<PeerId>,
    flooders: HashSet<PeerId>,
    to_close: VecDeque<PeerId>,
}

impl MeteredGossip {
    pub(super) fn new(gossip: GossipsubBehaviour, rates: Rates) -> Self {
        Self {
            gossip,
            rates,
            meters: HashMap::new(),
            outsiders: HashSet::new(),
            flooders: HashSet::new(),
            to_close: VecDeque::new(),
        }
    }

    /// Names the connected peers that are outside the validator set. They share one rate limit and
    /// stay out of the mesh.
    pub(super) fn set_outsiders(&mut self, outsiders: HashSet<PeerId>) {
        let connected: Vec<PeerId> = self.gossip.all_peers().map(|(peer, _)| *peer).collect();
        for peer in connected {
            let score = if outsiders.contains(&peer) { OUTSIDER_SCORE } else { 0.0 };
            self.gossip.set_application_score(&peer, score);
        }
        self.outsiders = outsiders;
        // A peer that reconnects keeps its debt.
        let now = Instant::now();
        self.meters.retain(|_, it| !(it.messages.is_full(now) && it.control.is_full(now)));
    }

    /// Whether the connections to this peer were closed because the peer exceeded its rate limit.
    /// Clears that mark.
    pub(super) fn take_flooder(&mut self, peer: &PeerId) -> bool {
        self.flooders.remove(peer)
    }

    /// Charges an RPC with this many published messages. Returns whether gossipsub gets the RPC.
    fn allows(&mut self, peer: PeerId, messages: usize, now: Instant) -> bool {
        let bucket = self.rates.connection(now);
        let meter = self.meters.entry(peer).or_insert(Meter { messages: bucket, control: bucket });
        meter.messages.follow(bucket);
        meter.control.follow(bucket);
        if messages == 0 {
            return meter.control.take(now);
        }
        let is_outsider = self.outsiders.contains(&peer);
        let price = if is_outsider { self.outsiders.len().div_ceil(OUTSIDERS_SHARE) } else { 1 };
        let cost = (messages * price) as f64;
        if meter.messages.available(now) < cost {
            if self.flooders.insert(peer) {
                self.to_close.push_back(peer);
            }
            return false;
        }
        meter.messages.charge(cost);
        true
    }
}

impl Deref for MeteredGossip {
    type Target = GossipsubBehaviour;

    fn deref(&self) -> &GossipsubBehaviour {
        &self.gossip
    }
}

impl DerefMut for MeteredGossip {
    fn deref_mut(&mut self) -> &mut GossipsubBehaviour {
        &mut self.gossip
    }
}

impl NetworkBehaviour for MeteredGossip {
    type ConnectionHandler = THandler<GossipsubBehaviour>;
    type ToSwarm = gossipsub::Event;

    fn handle_established_inbound_connection(
        &mut self,
        id: ConnectionId,
        peer: PeerId,
        local: &Multiaddr,
        remote: &Multiaddr,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        self.gossip.handle_established_inbound_connection(id, peer, local, remote)
    }

    fn handle_established_outbound_connection(
        &mut self,
        id: ConnectionId,
        peer: PeerId,
        address: &Multiaddr,
        role: Endpoint,
        port_use: PortUse,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        self.gossip.handle_established_outbound_connection(id, peer, address, role, port_use)
    }

    fn on_swarm_event(&mut self, event: FromSwarm<'_>) {
        self.gossip.on_swarm_event(event);
    }

    fn on_connection_handler_event(&mut self, peer: PeerId, id: ConnectionId, event: HandlerEvent) {
        if let HandlerEvent::Message { rpc, invalid_messages } = &event
            && !self.allows(peer, rpc.messages.len() + invalid_messages.len(), Instant::now())
        {
            return;
        }
        self.gossip.on_connection_handler_event(peer, id, event);
    }

    fn poll(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<ToSwarm<Self::ToSwarm, THandlerInEvent<Self>>> {
        match self.to_close.pop_front() {
            Some(peer_id) => {
                Poll::Ready(ToSwarm::CloseConnection { peer_id, connection: CloseConnection::All })
            }
            None => self.gossip.poll(cx),
        }
    }
}

#[cfg(test)]
mod tests {
    use libp2p::identity::Keypair;

    use super::*;
    use crate::network::{config, gossip};

    #[test]
    fn many_outsiders_together_get_the_rate_of_two_members() {
        let engine = crate::config::tests::config();
        let (config, keys) = (config::config(&engine), Keypair::generate_ed25519());
        let gossip = gossip::gossip(&config, &keys, &mut Default::default()).unwrap();
        let mut metered = MeteredGossip::new(gossip, Rates::new(&engine));
        let (member, outsiders) = (PeerId::random(), [(); 20].map(|()| PeerId::random()));
        metered.set_outsiders(outsiders.into());
        let now = Instant::now();
        let mut allowed = |peer| (0..).take_while(|_| metered.allows(peer, 1, now)).count();
        let (of_member, of_outsiders) = (allowed(member), outsiders.map(allowed));
        assert_eq!((of_member, of_outsiders), (8_512, [851; 20]));
        assert!(metered.allows(member, 0, now), "control messages have their own limit");
        assert!(metered.take_flooder(&member) && !metered.take_flooder(&member));
    }
}
