//! Detects that a peer has been replaced while its old connection still looks open.
//!
//! A node dials only peers that it has no connection to. So a new inbound connection from a peer
//! that has been connected for a while comes from a new process, such as the standby of a frozen
//! validator. The protocols greet a peer only on its first connection, so the node closes all
//! connections and lets the peer dial again.

use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

use libp2p::PeerId;

/// Two peers that dial each other at the same moment are connected twice within this time.
const SIMULTANEOUS_DIAL: Duration = Duration::from_secs(1);

/// A node learns a peer's new address within this time after the peer has moved.
const ADDRESS_DELAY: Duration = Duration::from_secs(10);

/// The time since which each peer has been connected, and whether the peer dialled.
#[derive(Debug, Default)]
pub(super) struct Redials(HashMap<PeerId, (Instant, bool)>);

impl Redials {
    /// Records a connection, and returns whether it shows that the earlier ones are dead.
    pub(super) fn on_connection(&mut self, peer: PeerId, is_inbound: bool, now: Instant) -> bool {
        let (since, _) = *self.0.entry(peer).or_insert((now, is_inbound));
        is_inbound && now - since > SIMULTANEOUS_DIAL
    }

    /// Whether a peer whose address has just changed has connected from its new place already.
    pub(super) fn has_just_dialled(&self, peer: &PeerId, now: Instant) -> bool {
        let connection = self.0.get(peer);
        connection.is_some_and(|(since, is_inbound)| *is_inbound && now - *since < ADDRESS_DELAY)
    }

    /// Records that the peer's last connection has closed.
    pub(super) fn on_disconnect(&mut self, peer: &PeerId) {
        self.0.remove(peer);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_late_inbound_connection_replaces_the_earlier_ones() {
        let (mut redials, peer, start) = (Redials::default(), PeerId::random(), Instant::now());
        let late = start + 2 * SIMULTANEOUS_DIAL;
        assert!(!redials.on_connection(peer, false, start));
        assert!(!redials.on_connection(peer, true, start + SIMULTANEOUS_DIAL));
        assert!(!redials.on_connection(peer, false, late));
        assert!(redials.on_connection(peer, true, late));
        redials.on_disconnect(&peer);
        assert!(!redials.on_connection(peer, true, late));
    }

    #[test]
    fn only_a_recent_inbound_connection_survives_a_new_address() {
        let (mut redials, start) = (Redials::default(), Instant::now());
        let [inbound, outbound] = [PeerId::random(), PeerId::random()];
        redials.on_connection(inbound, true, start);
        redials.on_connection(outbound, false, start);
        assert!(redials.has_just_dialled(&inbound, start + ADDRESS_DELAY / 2));
        assert!(!redials.has_just_dialled(&inbound, start + ADDRESS_DELAY));
        assert!(!redials.has_just_dialled(&outbound, start));
    }
}
