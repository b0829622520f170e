//! The order in which validators post a batch.

use std::time::Duration;

use alloy_primitives::Address;
use ande_primitives::{BatchHeader, EpochSet, Height, ScheduleRules, Skip, Term, Window};
use ande_store::{Store, StoreError};

/// The most posting turns of an epoch. A turn must span several batches, because a poster can queue
/// only its own batches for one L1 block, and a takeover covers only the batches of one turn.
const MAX_TURNS: u32 = 60;

/// Returns the term whose proposer posts a batch: that of the first window of the batch's turn. The
/// validator that really proposed is chosen, not the scheduled one, which may be offline.
///
/// # Errors
/// The store cannot be read.
pub(crate) async fn posting_term(
    store: &Store,
    set: &EpochSet,
    header: &BatchHeader,
) -> Result<Term, StoreError> {
    let height = end_of_first_window(&set.rules, header.end_height);
    if height >= header.end_height {
        return Ok(header.term);
    }
    let window = set.rules.window_of(height);
    Ok(match store.commit_at(height).await?.map(|first| first.block.header) {
        Some(first) if first.era == header.era => Term::new(window, first.skip),
        // A new era has another schedule.
        Some(_) => header.term,
        // A node can lack the block after a state sync. Most windows have no skip.
        None => Term::new(window, Skip(0)),
    })
}

/// Returns the last height of the first window in the posting turn of `height`.
fn end_of_first_window(rules: &ScheduleRules, height: Height) -> Height {
    let windows = rules.windows_per_epoch();
    // The nodes of one operator leave posting to the current leader.
    let per_turn = if rules.mode().has_turns() { windows.div_ceil(MAX_TURNS) } else { 1 };
    let window = rules.window_of(height).0;
    let first = window - window % u64::from(windows) % u64::from(per_turn);
    Height(rules.window_start(Window(first + 1)).0 - 1)
}

/// Returns the position of `signer` in a posting order. The proposer of `term` is first, and the
/// others follow in schedule order. Returns `None` outside the validator set.
#[must_use]
pub fn posting_rank(set: &EpochSet, term: Term, signer: Address) -> Option<u32> {
    let height = set.rules.window_start(term.window());
    let size = u32::try_from(set.committee.size()).ok()?;
    // As many skips as there are members visit everyone once.
    (0..size).find(|step| {
        let skip = Skip(term.skip().0.saturating_add(*step));
        set.proposer_address(height, skip) == signer
    })
}

/// The last batch that this node has posted for another validator.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TakenOver {
    pub(crate) index: u64,
    pub(crate) term: Term,
}

impl TakenOver {
    /// Whether the same validators have also failed to post this batch, which is their next one and is overdue.
    /// A new wait for each batch would let one proposer's backlog hold up posting for hours.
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

#[cfg(test)]
mod tests {
    use ande_primitives::ScheduleMode;

    use super::*;

    #[test]
    fn a_turn_is_a_sixtieth_of_an_epoch_and_at_least_a_window() {
        let ends = |mode, rotation, windows, heights: [u64; 4]| {
            let rules = ScheduleRules::new(mode, rotation, windows, 10).unwrap();
            heights.map(|height| end_of_first_window(&rules, Height(height)).0)
        };
        let heights = [5, 799, 800, 48_000];
        assert_eq!(ends(ScheduleMode::Weighted, 20, 2_400, heights), [19, 19, 819, 48_019]);
        assert_eq!(ends(ScheduleMode::Weighted, 100, 60, heights), [99, 799, 899, 48_099]);
        assert_eq!(ends(ScheduleMode::Standing, 20, 2_400, heights), [19, 799, 819, 48_019]);
        assert_eq!(ends(ScheduleMode::RoundRobin, 1, 61, [59, 60, 61, 62]), [58, 60, 61, 61]);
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
