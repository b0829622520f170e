//! The block time and the timeouts of the engine.

use std::time::Duration;

use malachitebft_core_types::LinearTimeouts;

/// Upper bound of all round timeouts, or four times the first one if that is longer.
const MAX_TIMEOUT: Duration = Duration::from_secs(30);

/// The pace of blocks and rounds.
#[derive(Clone, Copy, Debug)]
pub struct Timing {
    /// Target time between blocks.
    pub block_time: Duration,
    /// How long round 0 waits for the proposer.
    pub propose_timeout: Duration,
    /// Growth of `propose_timeout` per round.
    pub propose_delta: Duration,
    /// How long a voting step of round 0 waits for more votes.
    pub vote_timeout: Duration,
    /// Growth of `vote_timeout` per round.
    pub vote_delta: Duration,
}

impl Timing {
    /// Derives the growth of the timeouts from those of round 0.
    #[must_use]
    pub fn new(block_time: Duration, propose_timeout: Duration, vote_timeout: Duration) -> Self {
        let (propose_delta, vote_delta) = (propose_timeout / 4, vote_timeout / 2);
        Self { block_time, propose_timeout, propose_delta, vote_timeout, vote_delta }
    }

    /// Derives all timeouts from the block time.
    #[must_use]
    pub fn usual(block_time: Duration) -> Self {
        let propose_timeout = (2 * block_time).max(Duration::from_millis(500));
        Self::new(block_time, propose_timeout, (block_time / 2).max(Duration::from_millis(100)))
    }

    pub(crate) fn timeouts(&self) -> LinearTimeouts {
        LinearTimeouts {
            propose: self.propose_timeout,
            propose_delta: self.propose_delta,
            prevote: self.vote_timeout,
            prevote_delta: self.vote_delta,
            precommit: self.vote_timeout,
            precommit_delta: self.vote_delta,
            rebroadcast: self.propose_timeout + 2 * self.vote_timeout,
            max_timeout: MAX_TIMEOUT.max(4 * self.propose_timeout),
        }
    }
}
