//! How long proposers are silent, and after which silence one counts as gone.

use std::{collections::VecDeque, time::Duration};

use ande_primitives::QuorumFraction;

use crate::Timing;

/// Heights whose proposers tell how long they take.
const REMEMBERED: usize = 128;
/// Heights that tell enough.
const ENOUGH: usize = 16;
/// One of so many proposers may have been away for a while and come back.
const AWAY: usize = 8;
/// Shortest and longest silence that a proposer of an operator's own nodes is granted, whatever the
/// others took.
const GRANTED: [Duration; 2] = [Duration::from_millis(50), Duration::from_millis(500)];

/// The longest silence of each proposer that we waited for.
#[derive(Debug, Default)]
pub(super) struct Delays(VecDeque<Duration>);

impl Delays {
    /// The proposer of another height gave its first sign of life.
    pub(super) fn note(&mut self, silence: Duration) {
        if self.0.len() == REMEMBERED {
            self.0.pop_front();
        }
        self.0.push_back(silence);
    }

    /// The same proposer gave another one.
    pub(super) fn note_again(&mut self, silence: Duration) {
        if let Some(longest) = self.0.back_mut() {
            *longest = silence.max(*longest);
        }
    }

    /// How long a proposer may be silent; none while too little is known, or where proposers take so
    /// long that only the timeout tells who is gone.
    pub(super) fn patience(&self, timing: &Timing, quorum: QuorumFraction) -> Option<Duration> {
        let known = self.0.len();
        let most = longest_wait(timing);
        let (granted, needed, forgiven) = if quorum.is_majority() {
            (granted(timing), 1, known / AWAY)
        } else {
            // Who is passed over there loses its turn, and may be jailed for it.
            (timing.propose_timeout / 4, ENOUGH, 0)
        };
        if known < needed {
            return None;
        }
        let bearable = self.0.iter().filter(|silence| granted + 2 * **silence <= most);
        if known - bearable.clone().count() > forgiven {
            return None;
        }
        // The less is known, the longer the wait.
        let granted = granted * ENOUGH as u32 / known.min(ENOUGH) as u32;
        let patience = granted + 2 * *bearable.max()?;
        (patience <= most).then_some(patience)
    }
}

/// How much sooner than the proposer a validator may be ready: one that has caught up makes no pause between blocks. Had
/// it started the height, it would wait for the whole timeout if the proposer left meanwhile.
pub(super) fn head_start(timing: &Timing) -> Duration {
    timing.block_time.min(longest_wait(timing))
}

/// No silence is borne for longer before the height starts.
fn longest_wait(timing: &Timing) -> Duration {
    timing.propose_timeout / 2
}

/// Pause between two signs of life of a proposer at work, where a majority decides.
pub(super) fn call_interval(timing: &Timing) -> Duration {
    granted(timing) / 2
}

fn granted(timing: &Timing) -> Duration {
    let [least, most] = GRANTED;
    let most = most.min(timing.propose_timeout / 4).max(least);
    (timing.block_time / 4).clamp(least, most)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MAJORITY: QuorumFraction = QuorumFraction::MAJORITY;
    const TWO_THIRDS: QuorumFraction = QuorumFraction::TWO_THIRDS;

    const fn millis(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    fn timing(block_time: u64, propose_timeout: u64) -> Timing {
        Timing { propose_timeout: millis(propose_timeout), ..Timing::usual(millis(block_time)) }
    }

    #[test]
    fn silence_means_something_beside_what_others_took() {
        let (mut delays, often) = (Delays::default(), timing(200, 3000));
        for number in 1..ENOUGH as u64 {
            delays.note(millis(number));
            assert_eq!(delays.patience(&often, TWO_THIRDS), None);
        }
        delays.note(millis(3));
        assert_eq!(delays.patience(&often, MAJORITY), Some(millis(50 + 2 * 15)));
        assert_eq!(delays.patience(&timing(60_000, 3000), MAJORITY), Some(millis(500 + 2 * 15)));
        assert_eq!(delays.patience(&timing(60_000, 1000), MAJORITY), Some(millis(250 + 2 * 15)));
        assert_eq!(delays.patience(&often, TWO_THIRDS), Some(millis(750 + 2 * 15)));
        delays.note_again(millis(2));
        delays.note_again(millis(700));
        assert_eq!(delays.patience(&often, MAJORITY), Some(millis(1450)), "slow is not gone");
        for _ in 0..REMEMBERED {
            delays.note(millis(1));
        }
        assert_eq!(delays.patience(&often, MAJORITY), Some(millis(52)));
    }

    #[test]
    fn a_node_that_knows_little_waits_longer() {
        let (mut delays, timing) = (Delays::default(), timing(200, 1000));
        let expected = [None, None, Some(400), Some(266), Some(200), Some(160), Some(133)];
        for (known, expected) in expected.into_iter().enumerate() {
            let patience = delays.patience(&timing, MAJORITY).map(|patience| patience.as_millis());
            assert_eq!(patience, expected, "{known}");
            delays.note(Duration::ZERO);
        }
    }

    #[test]
    fn who_was_away_does_not_say_how_long_proposers_take() {
        let (mut delays, timing) = (Delays::default(), timing(200, 1000));
        for _ in 0..2 * AWAY {
            delays.note(millis(5));
        }
        for _ in 0..2 {
            delays.note(millis(1300));
            assert_eq!(delays.patience(&timing, MAJORITY), Some(millis(60)));
            assert_eq!(delays.patience(&timing, TWO_THIRDS), None);
        }
        delays.note(millis(1300));
        assert_eq!(delays.patience(&timing, MAJORITY), None, "many are slow");
    }
}
