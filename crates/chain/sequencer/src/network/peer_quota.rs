//! Per-peer rate limits (token buckets) for gossiped transactions.

use std::{collections::HashMap, time::Instant};

use ande_primitives::NodeId;
use ande_util::clock::TokenBucket;
use parking_lot::Mutex;

/// Signature recoveries that one peer may cause per second on average: more than a small machine can do.
const PER_SECOND: u32 = 20_000;
/// Recoveries that one peer may cause in a burst: enough to fill a mempool.
const BURST: u32 = 40_000;
/// Number of tracked peers above which peers with a full bucket are forgotten.
const MAX_PEERS: usize = 1024;
/// Cost of a new transaction: the recovery of its sender.
const NEW: f64 = 1.0;
/// Cost of a transaction that this node already has.
const DUPLICATE: f64 = 0.1;
/// Cost of a malformed transaction, which no honest node would gossip.
const MALFORMED: f64 = 200.0;

/// The outcome of a gossiped transaction, which sets its cost in the peer's quota.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GossipOutcome {
    /// The transaction was accepted, or was rejected only because of this mempool's state.
    New,
    /// This node already has the transaction.
    Duplicate,
    /// The transaction is invalid in any state.
    Malformed,
}

impl GossipOutcome {
    const fn cost(self) -> f64 {
        match self {
            Self::New => NEW,
            Self::Duplicate => DUPLICATE,
            Self::Malformed => MALFORMED,
        }
    }
}

/// One allowance per peer.
#[derive(Debug, Default)]
pub(crate) struct PeerQuotas(Mutex<HashMap<NodeId, TokenBucket>>);

impl PeerQuotas {
    /// Returns how many of `wanted` transactions the peer may submit, and charges them as new in advance. Concurrent
    /// requests therefore cannot overdraw the quota.
    pub(crate) fn reserve(&self, peer: NodeId, wanted: usize, now: Instant) -> usize {
        let mut peers = self.0.lock();
        if peers.len() > MAX_PEERS {
            peers.retain(|_, allowance| !allowance.is_full(now));
        }
        let allowance =
            peers.entry(peer).or_insert_with(|| TokenBucket::new(PER_SECOND, BURST, now));
        // The cast turns a debt into zero.
        let granted = wanted.min(allowance.available(now) as usize);
        allowance.charge(granted as f64 * NEW);
        granted
    }

    /// Corrects the charge for reserved transactions once their outcome is known.
    pub(crate) fn settle(&self, peer: NodeId, brought: impl Iterator<Item = GossipOutcome>) {
        self.charge(peer, brought.map(|outcome| outcome.cost() - NEW).sum());
    }

    /// Charges the recovery of EIP-7702 authorizations.
    pub(crate) fn charge_authorizations(&self, peer: NodeId, count: usize) {
        self.charge(peer, count as f64 * NEW);
    }

    fn charge(&self, peer: NodeId, cost: f64) {
        if let Some(allowance) = self.0.lock().get_mut(&peer) {
            allowance.charge(cost);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn malformed_transactions_exhaust_a_peers_quota_which_refills_over_time() {
        let (quotas, start) = (PeerQuotas::default(), Instant::now());
        let (bad, good) = (NodeId([1; 32].into()), NodeId([2; 32].into()));
        let bring = |peer, outcome| {
            let granted = quotas.reserve(peer, 1, start);
            quotas.settle(peer, std::iter::repeat_n(outcome, granted));
            granted == 1
        };
        assert_eq!((0..1_000).filter(|_| bring(bad, GossipOutcome::Malformed)).count(), 200);
        assert_eq!((0..50_000).filter(|_| bring(good, GossipOutcome::New)).count(), 40_000);
        let left = |now| [bad, good].map(|peer| quotas.reserve(peer, usize::MAX, now));
        assert_eq!(left(start), [0, 0]);
        assert_eq!(left(start + Duration::from_millis(10)), [200, 200]);
        assert!((0..50_000).all(|_| bring(NodeId([3; 32].into()), GossipOutcome::Duplicate)));
    }

    #[test]
    fn unfinished_requests_and_authorizations_use_up_the_quota() {
        let (quotas, now, peer) = (PeerQuotas::default(), Instant::now(), NodeId([1; 32].into()));
        assert_eq!(quotas.reserve(peer, 500, now), 500);
        quotas.charge_authorizations(peer, 32_000);
        assert_eq!(quotas.reserve(peer, usize::MAX, now), 7_500);
    }
}
