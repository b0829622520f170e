//! Finds connections over which this node cannot publish.
//!
//! A peer names its topics only on what it takes for its first connection to us. While it holds a dead
//! one, it names none, and never does later. It sends the proof of its validator key by the same rule, and
//! that we can see: a connection without this greeting has to be made again.

use std::collections::BTreeMap;

use ande_primitives::NodeId;

/// Ticks that a greeting may take. Ticks and not time: a node that was frozen has not read it yet.
const PATIENCE: u8 = 4;

/// What the network says of a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PeerEvent {
    Connected,
    /// Before or after `Connected`.
    Greeted,
    Disconnected,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Greeting {
    Awaited { ticks: u8 },
    Received,
}

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct Greetings(BTreeMap<NodeId, Greeting>);

impl Greetings {
    pub(crate) fn note(&mut self, peer: NodeId, event: PeerEvent) {
        match event {
            PeerEvent::Connected => {
                _ = self.0.entry(peer).or_insert(Greeting::Awaited { ticks: 0 })
            }
            PeerEvent::Greeted => _ = self.0.insert(peer, Greeting::Received),
            PeerEvent::Disconnected => _ = self.0.remove(&peer),
        }
    }

    /// The peers whose greeting is overdue with this tick, each once for a connection.
    pub(crate) fn tick(&mut self) -> Vec<NodeId> {
        let overdue = self.0.extract_if(.., |_, greeting| match greeting {
            Greeting::Awaited { ticks } => {
                *ticks += 1;
                *ticks == PATIENCE
            }
            Greeting::Received => false,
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
        let (mut greetings, peer) = (Greetings::default(), NodeKey::from_seed(&[1; 32]).id());
        for event in events {
            greetings.note(peer, *event);
            assert!(greetings.tick().is_empty(), "{events:?}: too early");
        }
        (0..300).map(|_| greetings.tick().len()).sum()
    }

    #[test]
    fn only_an_open_connection_without_its_own_greeting_is_overdue() {
        assert_eq!(overdue_after(&[Connected]), 1);
        assert_eq!(overdue_after(&[Connected, Greeted]), 0);
        assert_eq!(overdue_after(&[Greeted, Connected]), 0);
        assert_eq!(overdue_after(&[Connected, Disconnected]), 0);
        assert_eq!(overdue_after(&[Connected, Greeted, Disconnected, Connected]), 1);
    }
}
