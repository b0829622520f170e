//! How long the steps of a round last.

use std::time::Duration;

use ande_primitives::Round;
use malachitebft_core_types::{LinearTimeouts, Timeout, TimeoutKind};

/// Rounds that can be passed over: one for each bit.
const PASSABLE: u32 = u64::BITS;

/// The timeouts of a height. Rounds whose proposer is gone are passed over: nobody waits in them for
/// a block, nor for votes on one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct RoundTimeouts {
    base: LinearTimeouts,
    /// How long the proposer of the first round was waited for before the height started.
    waited: Duration,
    passed: u64,
}

impl RoundTimeouts {
    /// Timeouts of a height with so many proposers. Each is passed over once at most: who comes back
    /// while the height is open gets its next round.
    pub(crate) fn new(
        base: LinearTimeouts,
        waited: Duration,
        proposers: usize,
        is_gone: impl Fn(Round) -> bool,
    ) -> Self {
        let rounds = u32::try_from(proposers).unwrap_or(PASSABLE).min(PASSABLE);
        let passed = (0..rounds)
            .filter(|round| is_gone(Round(*round)))
            .fold(0, |passed, round| passed | 1 << round);
        Self { base, waited, passed }
    }

    /// How long a round waits for its proposer.
    pub(crate) fn proposer_wait(&self, round: Round) -> Duration {
        let round = malachitebft_core_types::Round::new(round.0);
        self.duration_for(Timeout::propose(round))
    }

    /// Whether nobody waits for the proposer of a round.
    pub(crate) const fn is_passed(&self, round: Round) -> bool {
        round.0 < PASSABLE && self.passed >> round.0 & 1 == 1
    }

    pub(crate) fn duration_for(&self, timeout: Timeout) -> Duration {
        let is_passed = timeout.round.as_u32().is_some_and(|round| self.is_passed(Round(round)));
        match timeout.kind {
            TimeoutKind::Propose | TimeoutKind::Precommit if is_passed => Duration::ZERO,
            TimeoutKind::Propose if timeout.round.as_u32() == Some(0) => {
                self.base.duration_for(timeout).saturating_sub(self.waited)
            }
            _ => self.base.duration_for(timeout),
        }
    }
}

#[cfg(test)]
mod tests {
    use malachitebft_core_types::Round as EngineRound;

    use super::*;

    #[test]
    fn who_is_gone_is_not_waited_for_once() {
        let base = LinearTimeouts::default();
        let timeouts = RoundTimeouts::new(base, Duration::ZERO, 3, |round| round.0 % 3 == 1);
        for (round, is_passed) in [(0, false), (1, true), (2, false), (4, false), (100, false)] {
            let round = EngineRound::new(round);
            for timeout in [Timeout::propose(round), Timeout::precommit(round)] {
                let expected = if is_passed { Duration::ZERO } else { base.duration_for(timeout) };
                assert_eq!(timeouts.duration_for(timeout), expected, "{timeout}");
            }
            let votes = Timeout::prevote(round);
            assert_eq!(timeouts.duration_for(votes), base.duration_for(votes));
        }
    }

    #[test]
    fn what_was_waited_before_the_height_counts_in_its_first_round() {
        let (base, waited) = (LinearTimeouts::default(), Duration::from_millis(200));
        let timeouts = RoundTimeouts::new(base, waited, 3, |_| false);
        assert_eq!(timeouts.proposer_wait(Round(0)), base.propose - waited);
        assert_eq!(timeouts.proposer_wait(Round(1)), base.propose + base.propose_delta);
    }
}
