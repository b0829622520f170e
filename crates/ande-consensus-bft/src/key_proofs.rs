//! Finds connections over which this node cannot publish.
//!
//! A peer names its topics only on what it takes for its first connection to us. While it holds a dead
//! one, it names none, and never does later. It sends the proof of its validator key by the same rule, and
//! that we can see: a connection without this proof has to be made again.

use std::collections::BTreeMap;

use ande_primitives::NodeId;

/// Ticks that a proof may take. Ticks and not time: a node that was frozen has not read it yet.
const PATIENCE: u8 = 4;

/// What the network says of a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PeerEvent {
    Connected,
    /// Before or after `Connected`.
    Proved,
    Disconnected,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum KeyProof {
    Awaited { ticks: u8 },
    Received,
}

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct KeyProofs(BTreeMap<NodeId, KeyProof>);

impl KeyProofs {
    pub(crate) fn note(&mut self, peer: NodeId, event: PeerEvent) {
        match event {
            PeerEvent::Connected => {
                _ = self.0.entry(peer).or_insert(KeyProof::Awaited { ticks: 0 })
            }
            PeerEvent::Proved => _ = self.0.insert(peer, KeyProof::Received),
            PeerEvent::Disconnected => _ = self.0.remove(&peer),
        }
    }

    pub(crate) fn is_connected(&self, peer: &NodeId) -> bool {
        self.0.contains_key(peer)
    }

    /// The peers whose proof is overdue with this tick, each once for a connection.
    pub(crate) fn tick(&mut self) -> Vec<NodeId> {
        let overdue = self.0.extract_if(.., |_, proof| match proof {
            KeyProof::Awaited { ticks } => {
                *ticks += 1;
                *ticks == PATIENCE
            }
            KeyProof::Received => false,
        });
        overdue.map(|(peer, _)| peer).collect()
    }
}

#[cfg(test)]
mod tests {
    use ande_primitives::NodeKey;

    use super::{PeerEvent::*, *};

    /// How often the peer is overdue in a long time after these events.
    fn overdue_after(events: &[PeerEvent]) -> usize {
        let (mut key_proofs, peer) = (KeyProofs::default(), NodeKey::from_seed(&[1; 32]).id());
        for event in events {
            key_proofs.note(peer, *event);
            assert!(key_proofs.tick().is_empty(), "{events:?}: too early");
        }
        (0..300).map(|_| key_proofs.tick().len()).sum()
    }

    #[test]
    fn only_an_open_connection_without_its_own_proof_is_overdue() {
        assert_eq!(overdue_after(&[Connected]), 1);
        assert_eq!(overdue_after(&[Connected, Proved]), 0);
        assert_eq!(overdue_after(&[Proved, Connected]), 0);
        assert_eq!(overdue_after(&[Connected, Disconnected]), 0);
        assert_eq!(overdue_after(&[Connected, Proved, Disconnected, Connected]), 1);
    }
}
