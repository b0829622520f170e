//! Checks the protocol version that a peer sends in its identify message.

use std::{
    collections::{HashMap, HashSet},
    time::{Duration, Instant},
};

use ande_net::peer::{PROTOCOL_VERSION, VersionMismatch, check_version};
use libp2p::PeerId;

/// Separates the protocol version from the node's name. Malachite sends the name as the agent
/// version, and offers no other field.
const VERSION_KEY: &str = ",protocol=";
/// Time for which a rejected peer stays connected, so that it receives this node's identify message
/// and can report the mismatch to its own operator.
const DISCONNECT_DELAY: Duration = Duration::from_secs(1);

/// The name that a node advertises to its peers.
pub(super) fn advertised_name(moniker: &str) -> String {
    format!("{moniker}{VERSION_KEY}{PROTOCOL_VERSION}")
}

/// The connected peers that have identified themselves.
#[derive(Debug, Default)]
pub(super) struct Handshakes {
    accepted: HashSet<PeerId>,
    /// The peers with another protocol version, each with the time of its rejection.
    rejected: HashMap<PeerId, Instant>,
    /// The peers whose mismatch is in the log. They reconnect every few seconds until they upgrade.
    reported: HashSet<PeerId>,
}

impl Handshakes {
    /// Accepts or rejects a peer by its agent version. Returns whether the peer is newly accepted.
    pub(super) fn on_identify(
        &mut self,
        peer: PeerId,
        agent: &str,
        now: Instant,
    ) -> Result<bool, VersionMismatch> {
        let version = agent.rsplit_once(VERSION_KEY).and_then(|(_, version)| version.parse().ok());
        check_version(version).inspect_err(|_| _ = self.rejected.entry(peer).or_insert(now))?;
        self.reported.remove(&peer);
        Ok(self.accepted.insert(peer))
    }

    /// Returns true once for each peer, and again after the peer has been accepted.
    pub(super) fn should_report(&mut self, peer: PeerId) -> bool {
        self.reported.insert(peer)
    }

    pub(super) fn is_rejected(&self, peer: &PeerId) -> bool {
        self.rejected.contains_key(peer)
    }

    /// The rejected peers that are due to be disconnected.
    pub(super) fn due(&self, now: Instant) -> impl Iterator<Item = PeerId> {
        let due = self.rejected.iter().filter(move |(_, since)| now - **since >= DISCONNECT_DELAY);
        due.map(|(peer, _)| *peer)
    }

    /// Records that the peer's last connection has closed.
    pub(super) fn on_disconnect(&mut self, peer: &PeerId) {
        self.accepted.remove(peer);
        self.rejected.remove(peer);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_is_accepted_once_per_connection() {
        let (mut handshakes, peer, now) = (Handshakes::default(), PeerId::random(), Instant::now());
        let agent = format!("moniker={}", advertised_name("node-1"));
        assert_eq!(handshakes.on_identify(peer, &agent, now), Ok(true));
        assert_eq!(handshakes.on_identify(peer, &agent, now), Ok(false));
        handshakes.on_disconnect(&peer);
        assert_eq!(handshakes.on_identify(peer, &agent, now), Ok(true));
    }

    #[test]
    fn another_version_is_rejected_and_disconnected_after_a_delay() {
        let (mut handshakes, peer, now) = (Handshakes::default(), PeerId::random(), Instant::now());
        for (agent, version) in [("moniker=a,wire=2", None), ("moniker=a,protocol=99", Some(99))] {
            assert_eq!(handshakes.on_identify(peer, agent, now), Err(VersionMismatch(version)));
            assert!(handshakes.is_rejected(&peer));
            assert_eq!(handshakes.should_report(peer), version.is_none());
            assert_eq!(handshakes.due(now).count(), 0);
            assert!(handshakes.due(now + DISCONNECT_DELAY).eq([peer]));
            handshakes.on_disconnect(&peer);
            assert!(!handshakes.is_rejected(&peer));
        }
    }
}
