//! Finds connections over which this node cannot publish.
//!
//! A peer names its topics only on what it takes for its first connection to us. While it holds a dead
//! one, it names none, and never does later. It sends the proof of its validator key by the same rule, and
//! that we can see: a connection without this proof has to be made again.

use std::collections::HashMap;

use libp2p::PeerId;

/// Ticks that a proof may take. Ticks and not time: a node that was frozen has not read it yet.
const PROOF_TIMEOUT_TICKS: u8 = 5;

/// The peers whose proof is awaited, with the ticks since they connected.
#[derive(Debug, Default)]
pub(super) struct KeyProofs(HashMap<PeerId, u8>);

impl KeyProofs {
    pub(super) fn expect(&mut self, peer: PeerId) {
        self.0.insert(peer, 0);
    }

    /// The proof has come, or the peer has gone.
    pub(super) fn forget(&mut self, peer: &PeerId) {
        self.0.remove(peer);
    }

    /// The peers whose proof is overdue with this tick, each once for a connection.
    pub(super) fn tick(&mut self) -> Vec<PeerId> {
        let overdue = self.0.extract_if(|_, ticks| {
            *ticks += 1;
            *ticks == PROOF_TIMEOUT_TICKS
        });
        overdue.map(|(peer, _)| peer).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_proof_that_is_still_awaited_is_overdue_and_that_once() {
        let (mut key_proofs, [silent, proved]) =
            (KeyProofs::default(), [PeerId::random(), PeerId::random()]);
        key_proofs.expect(silent);
        key_proofs.expect(proved);
        assert_eq!(key_proofs.tick(), []);
        key_proofs.forget(&proved);
        assert_eq!((0..300).flat_map(|_| key_proofs.tick()).collect::<Vec<_>>(), [silent]);
    }
}
