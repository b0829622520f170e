//! Whose turn it is to send something to the contract, and when.

use std::time::{Duration, Instant};

use alloy_primitives::Address;
use ande_l1::L1View;
use ande_primitives::{BatchHeader, Committee, EpochSet, Skip, Term};
use tracing::warn;

use crate::BatcherError;

/// Settlement blocks that a transaction is given at least, and the longest time that they count
/// for. On Ethereum its sender raises the fee after four.
const TAKEOVER_BLOCKS: u32 = 5;
const MAX_ON_ITS_WAY: Duration = Duration::from_secs(60);
/// First and longest pause after a failed attempt.
const MIN_PAUSE: Duration = Duration::from_millis(500);
const MAX_PAUSE: Duration = Duration::from_secs(20);

/// How long the next one waits before it does what this one should have done. A transaction on
/// its way is no reason to take over: it may need a few settlement blocks.
pub(crate) fn step(takeover: Duration, view: &L1View) -> Duration {
    let on_its_way = view.block_time.unwrap_or_default().saturating_mul(TAKEOVER_BLOCKS);
    takeover.max(on_its_way.min(MAX_ON_ITS_WAY))
}

/// Place of `signer` in the posting order of a batch: the proposer of its last block, then the ones
/// who would replace it, in schedule order. None outside the committee.
#[must_use]
pub fn posting_rank(set: &EpochSet, header: &BatchHeader, signer: Address) -> Option<u32> {
    let first = header.term.skip().0;
    let size = u32::try_from(set.committee.size()).ok()?;
    // As many skips as there are members visit everyone once.
    (0..size).find(|step| {
        let skip = Skip(first.saturating_add(*step));
        set.proposer_address(header.end_height, skip) == signer
    })
}

/// The last batch that this node has posted in the place of others.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TakenOver {
    pub(crate) index: u64,
    pub(crate) term: Term,
}

impl TakenOver {
    /// Whether the same ones have left this batch too: it is their next one, and was cut so long ago that they had their
    /// time. A new wait for each batch would let one proposer's backlog hold up posting for hours.
    pub(crate) fn is_followed_by(self, batch: (u64, Term), age: Duration, wait: Duration) -> bool {
        batch == (self.index + 1, self.term) && age >= wait
    }
}

/// Decides whether a signer takes a poster's turn to have come (rule F8). Posters earn a bounty, and
/// would otherwise race for every batch.
#[derive(Debug, Default)]
pub(crate) struct TurnCheck {
    taken_over: Option<TakenOver>,
}

impl TurnCheck {
    /// `age` is the time since this node cut the batch. `idle` is the time since L1 accepted the
    /// batch before, or zero while it has not. Nodes see both a little apart, so half a `step` less
    /// is enough.
    pub(crate) fn has_come(
        &mut self,
        (index, term): (u64, Term),
        rank: u32,
        step: Duration,
        (age, idle): (Duration, Duration),
    ) -> bool {
        if rank == 0 {
            return true;
        }
        let wait = step.saturating_mul(rank) - step / 2;
        let is_left = |last: TakenOver| {
            last.is_followed_by((index, term), age, wait) || last.index == index && age >= wait
        };
        let has_come = age.min(idle) >= wait || self.taken_over.is_some_and(is_left);
        if has_come {
            self.taken_over = Some(TakenOver { index, term });
        }
        has_come
    }
}

/// Place of `signer` in the order in which the members do a task that everyone may do; the order
/// begins at another member for every task, so that not always the same one pays. None outside the
/// committee.
pub(crate) fn keeper_rank(committee: &Committee, task: u64, signer: Address) -> Option<u32> {
    let place = committee.index_of(signer)?;
    let size = committee.size();
    let first = usize::try_from(task % size as u64).ok()?;
    u32::try_from((place + size - first) % size).ok()
}

/// Place of `signer` among those who may bring a proof against `offender`, who is not waited for. Who is outside the
/// committee comes after its members.
pub(crate) fn accuser_rank(
    committee: &Committee,
    task: u64,
    signer: Address,
    offender: Address,
) -> u32 {
    let rank_of = |signer| keeper_rank(committee, task, signer);
    let rank = rank_of(signer).unwrap_or(committee.size() as u32);
    rank - u32::from(rank_of(offender).is_some_and(|offenders| offenders < rank))
}

/// Since when a task waits, so that everyone after the first gives the ones before time.
#[derive(Debug, Default)]
pub(crate) struct Waiting {
    task: Option<u64>,
    since: Option<Instant>,
}

impl Waiting {
    /// Whether `rank` places of `step` each have passed since `task` was first seen.
    pub(crate) fn is_over(&mut self, task: u64, rank: u32, step: Duration) -> bool {
        if self.task != Some(task) {
            self.task = Some(task);
            self.since = Some(Instant::now());
        }
        self.since.is_some_and(|since| since.elapsed() >= step.saturating_mul(rank))
    }

    /// Counts from now on: the ones before could not do it either.
    pub(crate) fn again(&mut self) {
        self.since = Some(Instant::now());
    }
}

/// The pause after failures, which grows with their number.
#[derive(Debug, Default)]
pub(crate) struct Pause {
    failures: u32,
    until: Option<Instant>,
}

impl Pause {
    /// Whether the pause lasts.
    pub(crate) fn is_on(&self) -> bool {
        self.until.is_some_and(|until| Instant::now() < until)
    }

    /// Failures in a row.
    pub(crate) const fn failures(&self) -> u32 {
        self.failures
    }

    /// Takes note of what a step did: nothing, something, or `what` the log is to say. Only fatal
    /// errors are returned.
    pub(crate) fn after(
        &mut self,
        step: Result<bool, BatcherError>,
        what: &'static str,
    ) -> Result<bool, BatcherError> {
        match step {
            Ok(done) => {
                // Others may have done what failed here.
                if done || self.until.is_some_and(|until| until.elapsed() > MAX_PAUSE) {
                    *self = Self::default();
                }
                Ok(done)
            }
            Err(error) if error.is_fatal() => Err(error),
            Err(error) => {
                self.failures = self.failures.saturating_add(1);
                let pause = MIN_PAUSE.saturating_mul(1 << self.failures.min(10)).min(MAX_PAUSE);
                self.until = Some(Instant::now() + pause);
                warn!(%error, pause_ms = pause.as_millis(), "{what}");
                Ok(false)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use ande_primitives::Member;

    use super::*;

    #[test]
    fn nobody_takes_over_before_a_higher_fee_had_its_chance() {
        let slot = Duration::from_secs(12);
        let view = L1View { block_time: Some(slot), ..L1View::default() };
        assert!(step(Duration::ZERO, &view) >= ande_l1::TxConfig::default().resubmit_after + slot);
    }

    #[test]
    fn only_the_overdue_next_batch_of_the_same_proposer_is_taken_over_at_once() {
        let (term, wait) = (Term(3), Duration::from_secs(60));
        let last = TakenOver { index: 7, term };
        assert!(last.is_followed_by((8, term), wait, wait));
        for (batch, age) in [((8, term), wait / 2), ((9, term), wait), ((8, Term(4)), wait)] {
            assert!(!last.is_followed_by(batch, age, wait), "{batch:?} {age:?}");
        }
    }

    #[test]
    fn accusers_follow_each_other_without_the_offender_and_outsiders_come_last() {
        let signer = Address::repeat_byte;
        let members = (1..=4).map(|id| Member { signer: signer(id), weight: 1, id: id.into() });
        let committee = Committee::new(members.collect()).unwrap();
        let ranks = [2, 4, 1, 9].map(|own| accuser_rank(&committee, 1, signer(own), signer(3)));
        assert_eq!(ranks, [0, 1, 2, 3]);
    }

    #[test]
    fn a_signer_waits_for_each_earlier_poster_but_only_once_for_their_backlog() {
        let (mut turns, secs) = (TurnCheck::default(), Duration::from_secs);
        let mut has_come =
            |batch, rank, age, idle| turns.has_come(batch, rank, secs(60), (secs(age), secs(idle)));
        assert!(has_come((5, Term(1)), 0, 0, 0));
        assert!(!has_come((5, Term(1)), 1, 29, 900));
        assert!(!has_come((5, Term(1)), 1, 900, 29), "a backlog gives nobody a head start");
        assert!(!has_come((5, Term(1)), 2, 89, 89));
        assert!(has_come((5, Term(1)), 1, 30, 30));
        assert!(has_come((6, Term(1)), 1, 30, 0));
        assert!(!has_come((7, Term(2)), 1, 900, 0), "the next proposer gets its time");
    }
}
