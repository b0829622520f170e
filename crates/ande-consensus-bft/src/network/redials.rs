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

/// The time since which each peer has been connected.
#[derive(Debug, Default)]
pub(super) struct Redials(HashMap<PeerId, Instant>);

impl Redials {
    /// Records a connection, and returns whether it shows that the earlier ones are dead.
    pub(super) fn on_connection(&mut self, peer: PeerId, is_inbound: bool, now: Instant) -> bool {
        let since = *self.0.entry(peer).or_insert(now);
        is_inbound && now - since > SIMULTANEOUS_DIAL
    }

    /// Records that the peer's last connection has closed.
    pub(super) fn on_disconnect(&mut self, peer: &PeerId) {
        self.0.remove(peer);
    }
}
