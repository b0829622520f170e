//! When a node repeats its status, and when it asks for those of its peers again.
//!
//! The library's protocol sends only to all peers, each message on a stream of its own. The engine
//! repeats its status at least every second and for every peer that asks, and a node asks all
//! whenever it gets a further connection to one.

use std::time::{Duration, Instant};

use bytes::Bytes;

/// So many peers get everything. For each further such group the pauses grow by a step, so that a
/// node hears as much.
const GROUP: usize = 3;
/// A status that does not get through also ends the connection to a frozen peer, so pauses are
/// bounded.
const MAX_STEPS: usize = 5;
/// A step of the pause before a status is repeated.
const LONG: Duration = Duration::from_secs(1);
/// A step of the pause while peers come and go.
pub(super) const SHORT: Duration = Duration::from_millis(100);
/// How long a peer's question counts: its engine may not have listened to the first answer.
const ASKED_FOR: Duration = Duration::from_secs(3);

/// Rate limits this node's repeated status messages and its requests for peers' statuses.
#[derive(Default)]
pub(super) struct StatusPace {
    status: Bytes,
    told_at: Option<Instant>,
    was_asked_at: Option<Instant>,
    has_asked_at: Option<Instant>,
    wants_to_ask: bool,
}

impl StatusPace {
    /// Whether the peers get this status now. A new one never waits.
    pub(super) fn tells(&mut self, status: &Bytes, peers: usize, now: Instant) -> bool {
        let step = if has_passed(ASKED_FOR, self.was_asked_at, now) { LONG } else { SHORT };
        let is_due = *status != self.status || has_passed(pause(step, peers), self.told_at, now);
        if is_due {
            (self.status, self.told_at) = (status.clone(), Some(now));
        }
        is_due
    }

    /// A peer has asked for statuses.
    pub(super) const fn was_asked(&mut self, now: Instant) {
        self.was_asked_at = Some(now);
    }

    /// A peer may not know that this node wants statuses.
    pub(super) const fn want_to_ask(&mut self) {
        self.wants_to_ask = true;
    }

    /// Whether the peers are asked now. A wish that has to wait is kept for a later call.
    pub(super) fn asks(&mut self, peers: usize, now: Instant) -> bool {
        let is_due = self.wants_to_ask && has_passed(pause(SHORT, peers), self.has_asked_at, now);
        if is_due {
            (self.wants_to_ask, self.has_asked_at) = (false, Some(now));
        }
        is_due
    }
}

fn pause(step: Duration, peers: usize) -> Duration {
    step * (peers.saturating_sub(1) / GROUP).min(MAX_STEPS) as u32
}

fn has_passed(time: Duration, since: Option<Instant>, now: Instant) -> bool {
    since.is_none_or(|since| now - since >= time)
}

#[cfg(test)]
mod tests {
    use super::*;

    const STATUS: Bytes = Bytes::from_static(b"7");

    #[test]
    fn the_more_peers_the_fewer_repeats_but_every_new_status() {
        let (start, mut pace) = (Instant::now(), StatusPace::default());
        let in_a_minute = |peers| {
            let mut pace = StatusPace::default();
            (0..60).filter(|second| pace.tells(&STATUS, peers, start + LONG * *second)).count()
        };
        assert_eq!([0, 3, 7, 15, 31, 255].map(in_a_minute), [60, 60, 30, 15, 12, 12]);
        assert!((0..9).all(|height| pace.tells(&vec![height].into(), 255, start)));
        assert!((0..9).all(|_| pace.tells(&STATUS, GROUP, start)));
    }

    #[test]
    fn many_questions_get_one_answer_and_the_next_repeats() {
        let (start, mut pace) = (Instant::now(), StatusPace::default());
        assert!(pace.tells(&STATUS, 99, start));
        let answers = (0..99).filter(|_| {
            pace.was_asked(start + LONG);
            pace.tells(&STATUS, 99, start + LONG)
        });
        assert_eq!(answers.count(), 1);
        let repeats = (2..10).filter(|second| pace.tells(&STATUS, 99, start + LONG * *second));
        assert_eq!(Vec::from_iter(repeats), [2, 3, 8]);
    }

    #[test]
    fn many_wishes_to_ask_are_one_question_now_and_one_later() {
        let (start, mut pace) = (Instant::now(), StatusPace::default());
        let questions = (0..99).filter(|_| {
            pace.want_to_ask();
            pace.asks(99, start)
        });
        assert_eq!(questions.count(), 1);
        assert_eq!([1, 2].map(|second| pace.asks(99, start + LONG * second)), [true, false]);
    }
}
