//! Which validator key and which version each peer has.

use std::collections::{HashMap, HashSet};

use alloy_primitives::Address;
use ande_primitives::EpochSet;
use libp2p::PeerId;

/// Follows the node's name in its identify message. Versions up to v0.2.0 do not send it.
const VERSION_SUFFIX: &str = ",wire=2";

/// The name that a node advertises to its peers.
pub(crate) fn advertised_name(moniker: &str) -> String {
    format!("{moniker}{VERSION_SUFFIX}")
}

/// A peer's name from the agent version in its identify message, and whether the peer knows only
/// the legacy format of [signed parts](crate::signing::SignedPart).
pub(super) fn parse_agent(agent: &str) -> (&str, bool) {
    let name = agent.strip_prefix("moniker=").unwrap_or("unknown");
    name.strip_suffix(VERSION_SUFFIX).map_or((name, true), |name| (name, false))
}

/// The validator key and the message format of each peer.
#[derive(Debug, Default)]
pub struct Roster {
    /// The key of each listed peer, according to its registration or the configuration.
    pub listed: HashMap<PeerId, Address>,
    /// The key that a connected peer has proved to hold. It differs from the listed key during a
    /// key rotation.
    pub proven: HashMap<PeerId, Address>,
    /// Connected peers that know only the legacy format.
    pub legacy: HashSet<PeerId>,
}

impl Roster {
    /// The peer's key, if that key is a member of the validator set.
    pub(super) fn member(&self, peer: &PeerId, set: &EpochSet) -> Option<Address> {
        self.keys(peer).find(|key| set.committee.get(*key).is_some())
    }

    pub(super) fn members(&self, set: &EpochSet) -> HashSet<PeerId> {
        self.listed.keys().filter(|peer| self.member(peer, set).is_some()).copied().collect()
    }

    pub(super) fn legacy_signers(&self) -> HashSet<Address> {
        self.legacy.iter().flat_map(|peer| self.keys(peer)).collect()
    }

    pub(super) fn on_disconnect(&mut self, peer: &PeerId) {
        self.proven.remove(peer);
        self.legacy.remove(peer);
    }

    fn keys(&self, peer: &PeerId) -> impl Iterator<Item = Address> {
        self.proven.get(peer).into_iter().chain(self.listed.get(peer)).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_name_without_the_version_marks_a_legacy_peer() {
        let current = format!("moniker={}", advertised_name("node-1"));
        assert_eq!(parse_agent(&current), ("node-1", false));
        assert_eq!(parse_agent("moniker=node-1"), ("node-1", true));
    }
}
