//! Limits on handshakes and connections, with slots that only members of the validator set can use.
//!
//! Before the handshake only a peer's address is known. So each address of a member has its own
//! handshake slots and its own rate limit, and all other addresses share one pool.

use std::{
    collections::{HashMap, HashSet},
    net::IpAddr,
    task::{Context, Poll},
    time::Instant,
};

use ande_util::clock::TokenBucket;
use libp2p::{
    Multiaddr, PeerId,
    core::{Endpoint, transport::PortUse},
    multiaddr::Protocol,
    swarm::{
        ConnectionDenied, ConnectionId, FromSwarm, NetworkBehaviour, THandler, THandlerInEvent,
        THandlerOutEvent, ToSwarm, dummy,
    },
};

/// Concurrent inbound handshakes of one address, and the further ones for each listed peer at that
/// address.
const HANDSHAKES_PER_ADDRESS: usize = 8;
const HANDSHAKES_PER_PEER: usize = 2;
/// Concurrent inbound handshakes of all addresses without a member.
const SHARED_HANDSHAKES: usize = 256;
/// Inbound handshakes per second of one member's address, and of all other addresses together.
const HANDSHAKES_PER_SECOND: u32 = 100;
/// Connections to one peer. A peer that restarts can leave dead connections behind for some
/// seconds.
const CONNECTIONS_PER_PEER: usize = 8;
/// Connections to all peers outside the validator set.
const OUTSIDER_CONNECTIONS: usize = 512;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
enum Full {
    #[error("too many handshakes")]
    Handshakes,
    #[error("too many connections")]
    Connections,
}

/// The address of a member, or none for the pool of all other addresses.
type Pool = Option<IpAddr>;

/// A libp2p behaviour that enforces the limits on handshakes and connections.
#[derive(Debug, Default)]
pub(super) struct Slots {
    members: HashSet<PeerId>,
    /// Where each listed peer was last dialled, or has last connected from.
    addresses: HashMap<PeerId, IpAddr>,
    handshakes: HashMap<ConnectionId, (IpAddr, Pool)>,
    rates: HashMap<Pool, TokenBucket>,
    connections: HashMap<ConnectionId, PeerId>,
}

impl Slots {
    /// Names the members of the validator set, and forgets the addresses of peers that are not
    /// listed any more.
    pub(super) fn set_members(
        &mut self,
        members: HashSet<PeerId>,
        is_listed: impl Fn(&PeerId) -> bool,
    ) {
        self.members = members;
        self.addresses.retain(|peer, _| is_listed(peer));
        let now = Instant::now();
        self.rates.retain(|_, rate| !rate.is_full(now));
    }

    pub(super) fn note_address(&mut self, peer: PeerId, address: &Multiaddr) {
        self.addresses.extend(network_of(address).map(|address| (peer, address)));
    }

    fn begin_handshake(
        &mut self,
        id: ConnectionId,
        address: IpAddr,
        now: Instant,
    ) -> Result<(), Full> {
        let peers =
            || self.addresses.iter().filter(|(_, at)| **at == address).map(|(peer, _)| peer);
        let pool = peers().any(|peer| self.members.contains(peer)).then_some(address);
        let own = self.handshakes.values().filter(|(from, _)| *from == address).count();
        let shared = self.handshakes.values().filter(|(_, pool)| pool.is_none()).count();
        let has_slot = own < HANDSHAKES_PER_ADDRESS + HANDSHAKES_PER_PEER * peers().count()
            && (pool.is_some() || shared < SHARED_HANDSHAKES);
        let fresh = TokenBucket::new(HANDSHAKES_PER_SECOND, SHARED_HANDSHAKES as u32, now);
        if !(has_slot && self.rates.entry(pool).or_insert(fresh).take(now)) {
            return Err(Full::Handshakes);
        }
        self.handshakes.insert(id, (address, pool));
        Ok(())
    }

    fn check_connection(&self, peer: &PeerId) -> Result<(), Full> {
        let own = self.connections.values().filter(|other| *other == peer).count();
        let outsiders = self.connections.values().filter(|other| !self.members.contains(other));
        let has_slot = own < CONNECTIONS_PER_PEER
            && (self.members.contains(peer) || outsiders.count() < OUTSIDER_CONNECTIONS);
        if has_slot { Ok(()) } else { Err(Full::Connections) }
    }
}

/// An IPv4 address, or the /64 network of an IPv6 address, which one party usually controls as a
/// whole.
fn network_of(address: &Multiaddr) -> Option<IpAddr> {
    match address.iter().next()? {
        Protocol::Ip4(ip) => Some(ip.into()),
        Protocol::Ip6(ip) => Some(ande_util::clock::network_of(ip.into())),
        _ => None,
    }
}

impl NetworkBehaviour for Slots {
    type ConnectionHandler = dummy::ConnectionHandler;
    type ToSwarm = !;

    fn handle_pending_inbound_connection(
        &mut self,
        id: ConnectionId,
        _local: &Multiaddr,
        remote: &Multiaddr,
    ) -> Result<(), ConnectionDenied> {
        let address = network_of(remote).ok_or(Full::Handshakes);
        address
            .and_then(|address| self.begin_handshake(id, address, Instant::now()))
            .map_err(ConnectionDenied::new)
    }

    fn handle_established_inbound_connection(
        &mut self,
        id: ConnectionId,
        peer: PeerId,
        _local: &Multiaddr,
        remote: &Multiaddr,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        self.handshakes.remove(&id);
        self.note_address(peer, remote);
        self.check_connection(&peer).map_err(ConnectionDenied::new)?;
        Ok(dummy::ConnectionHandler)
    }

    /// Rejects the dials that protocols start without an address, such as for a sync request to a
    /// disconnected peer. Those would use the unchecked addresses from the peer's identify message.
    fn handle_pending_outbound_connection(
        &mut self,
        _id: ConnectionId,
        _peer: Option<PeerId>,
        addresses: &[Multiaddr],
        _role: Endpoint,
    ) -> Result<Vec<Multiaddr>, ConnectionDenied> {
        if addresses.is_empty() {
            return Err(ConnectionDenied::new("the peer is dialled only at its listed address"));
        }
        Ok(Vec::new())
    }

    fn handle_established_outbound_connection(
        &mut self,
        _id: ConnectionId,
        peer: PeerId,
        _address: &Multiaddr,
        _role: Endpoint,
        _port_use: PortUse,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        self.check_connection(&peer).map_err(ConnectionDenied::new)?;
        Ok(dummy::ConnectionHandler)
    }

    fn on_swarm_event(&mut self, event: FromSwarm<'_>) {
        match event {
            FromSwarm::ConnectionEstablished(it) => {
                self.connections.insert(it.connection_id, it.peer_id);
            }
            FromSwarm::ConnectionClosed(it) => _ = self.connections.remove(&it.connection_id),
            FromSwarm::ListenFailure(it) => _ = self.handshakes.remove(&it.connection_id),
            _ => {}
        }
    }

    fn on_connection_handler_event(
        &mut self,
        _: PeerId,
        _: ConnectionId,
        event: THandlerOutEvent<Self>,
    ) {
        match event {}
    }

    fn poll(&mut self, _: &mut Context<'_>) -> Poll<ToSwarm<!, THandlerInEvent<Self>>> {
        Poll::Pending
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const MEMBER_ADDRESS: [u8; 4] = [192, 0, 2, 1];

    fn with_member() -> (Slots, PeerId) {
        let (mut slots, member) = (Slots::default(), PeerId::random());
        slots.note_address(member, &IpAddr::from(MEMBER_ADDRESS).into());
        slots.set_members([member].into(), |_| true);
        (slots, member)
    }

    #[test]
    fn strangers_at_many_addresses_cannot_take_the_handshake_slots_of_a_member() {
        let ((mut slots, _), start) = (with_member(), Instant::now());
        let mut ids = (0..).map(ConnectionId::new_unchecked);
        // A second passes between the attempts, so that no rate limit applies.
        let mut times = (0..).map(|second| start + Duration::from_secs(second));
        let mut begun = |address: [u8; 4]| {
            let attempts = ids.by_ref().zip(&mut times).take(100);
            attempts
                .filter(|(id, now)| slots.begin_handshake(*id, address.into(), *now).is_ok())
                .count()
        };
        let of_strangers: Vec<usize> = (0..100).map(|host| begun([198, 51, 100, host])).collect();
        assert_eq!(of_strangers[0], HANDSHAKES_PER_ADDRESS);
        assert_eq!(of_strangers.iter().sum::<usize>(), SHARED_HANDSHAKES);
        assert_eq!(begun(MEMBER_ADDRESS), HANDSHAKES_PER_ADDRESS + HANDSHAKES_PER_PEER);
    }

    #[test]
    fn quick_handshakes_of_strangers_are_limited_in_rate() {
        let ((mut slots, _), now) = (with_member(), Instant::now());
        let id = ConnectionId::new_unchecked(0);
        let mut completes = |address: [u8; 4]| {
            slots.begin_handshake(id, address.into(), now).is_ok()
                && slots.handshakes.remove(&id).is_some()
        };
        assert_eq!((0..1_000).filter(|_| completes([198, 51, 100, 1])).count(), SHARED_HANDSHAKES);
        assert!(completes(MEMBER_ADDRESS));
    }

    #[test]
    fn outsiders_cannot_take_the_connections_of_a_member() {
        let (mut slots, member) = with_member();
        let mut ids = (0..).map(ConnectionId::new_unchecked);
        let mut opened = |peer| {
            let mut opens = |id| {
                slots.check_connection(&peer).is_ok()
                    && slots.connections.insert(id, peer).is_none()
            };
            ids.by_ref().take(20).filter(|id| opens(*id)).count()
        };
        assert_eq!((0..100).map(|_| opened(PeerId::random())).sum::<usize>(), OUTSIDER_CONNECTIONS);
        assert_eq!(opened(member), CONNECTIONS_PER_PEER);
    }

    #[test]
    fn an_ipv6_network_counts_as_one_address() {
        let network = |address: &str| network_of(&address.parse::<IpAddr>().unwrap().into());
        assert_eq!(network("2001:db8::1"), network("2001:db8::ffff:2"));
        assert_ne!(network("2001:db8::1"), network("2001:db8:0:1::1"));
        assert_eq!(network("::ffff:192.0.2.1"), network("192.0.2.1"));
    }
}
