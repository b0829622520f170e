//! Rate limits of the consensus network. They grow with the block rate.

use std::time::{Duration, Instant};

use ande_util::clock::{Scheduled, TokenBucket};

use crate::BftConfig;

/// Seconds of a connection's rate that may arrive at once, for example after this node was suspended.
const BURST_SECONDS: u32 = 4;

/// Makes the token buckets for a chain with this block time. The block time can change, so a bucket
/// that is kept must [follow](TokenBucket::follow) a fresh one.
#[derive(Clone, Debug)]
pub(super) struct Rates {
    pub block_time: Scheduled<Duration>,
}

impl Rates {
    pub(super) fn new(engine: &BftConfig) -> Self {
        Self { block_time: engine.timing.map(|timing| timing.block_time) }
    }

    /// Gossip messages from one peer, duplicates included. A peer that exceeds this limit is banned.
    pub(super) fn connection(&self, now: Instant) -> TokenBucket {
        let rate = self.per_second(2_000, 256);
        TokenBucket::new(rate, rate.saturating_mul(BURST_SECONDS), now)
    }

    /// Messages that this node relays. It is half of [`connection`](Self::connection), so that nobody can get an honest
    /// node banned by giving it much to relay.
    pub(super) fn relay(&self, now: Instant) -> TokenBucket {
        let rate = self.per_second(2_000, 256) / 2;
        TokenBucket::new(rate, rate, now)
    }

    /// Votes, proposals, certificates and calls of one validator, or statuses of one peer. An honest validator publishes
    /// at most eight in a round.
    pub(super) fn author(&self, now: Instant) -> TokenBucket {
        TokenBucket::new(self.per_second(16, 16), 512, now)
    }

    fn per_second(&self, base: u32, per_block: u32) -> u32 {
        base.saturating_add((f64::from(per_block) / self.block_time.now().as_secs_f64()) as u32)
    }
}
