//! Maps peers to validator keys.

use std::collections::{HashMap, HashSet};

use alloy_primitives::Address;
use ande_primitives::EpochSet;
use libp2p::PeerId;

/// The validator key of each peer.
#[derive(Debug, Default)]
pub struct Roster {
    /// The key of each listed peer, according to its registration or the configuration.
    pub listed: HashMap<PeerId, Address>,
    /// The key that a connected peer has proved to hold. It differs from the listed key during a
    /// key rotation.
    pub proven: HashMap<PeerId, Address>,
}

impl Roster {
    /// The peer's key, if that key is a member of the validator set.
    pub(super) fn member(&self, peer: &PeerId, set: &EpochSet) -> Option<Address> {
        self.keys(peer).find(|key| set.committee.get(*key).is_some())
    }

    pub(super) fn members(&self, set: &EpochSet) -> HashSet<PeerId> {
        self.listed.keys().filter(|peer| self.member(peer, set).is_some()).copied().collect()
    }

    pub(super) fn on_disconnect(&mut self, peer: &PeerId) {
        self.proven.remove(peer);
    }

    fn keys(&self, peer: &PeerId) -> impl Iterator<Item = Address> {
        self.proven.get(peer).into_iter().chain(self.listed.get(peer)).copied()
    }
}
