//! The numbers of attempts to post a batch.
//!
//! Those of different posters differ, because each may hold other data for the same content: the place in the
//! committee, then in steps of its size. Each has only a few: otherwise one of them could use up those that sign guards
//! remember, and nobody could post the batch any more.

use alloy_primitives::Address;
use ande_primitives::{Committee, Member};

/// Attempts that are signed for one batch, over all posters; in a larger set each has one. Guards of all releases remember
/// as many.
const MAX_ATTEMPTS: u32 = 64;

fn size(committee: &Committee) -> u32 {
    u32::try_from(committee.size()).unwrap_or(1).max(1)
}

/// The first attempt of a poster.
#[must_use]
pub fn first(committee: &Committee, signer: Address) -> u32 {
    u32::try_from(committee.index_of(signer).unwrap_or(0)).unwrap_or(0)
}

/// The same poster's next one; none when nobody would sign it.
#[must_use]
pub fn next(committee: &Committee, attempt: u32) -> Option<u32> {
    attempt.checked_add(size(committee)).filter(|next| is_allowed(committee, *next))
}

pub(crate) fn poster(committee: &Committee, attempt: u32) -> Option<&Member> {
    committee.members().get((attempt % size(committee)) as usize)
}

pub(crate) fn is_allowed(committee: &Committee, attempt: u32) -> bool {
    attempt / size(committee) < (MAX_ATTEMPTS / size(committee)).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_poster_has_attempts_of_its_own_and_they_end() {
        for (members, each) in [(1, 64), (4, 16), (22, 2), (100, 1)] {
            let member =
                |id: u8| Member { signer: Address::with_last_byte(id), weight: 1, id: id.into() };
            let committee = Committee::new((1..=members).map(member).collect()).unwrap();
            let last = member(members);
            let own: Vec<u32> = std::iter::successors(Some(first(&committee, last.signer)), |it| {
                next(&committee, *it)
            })
            .take(100)
            .collect();
            assert_eq!(own.len(), each, "{members}");
            let is_own = |it: &u32| poster(&committee, *it) == Some(&last);
            assert!(own.iter().all(|it| is_own(it) && is_allowed(&committee, *it)), "{own:?}");
        }
    }
}
