//! The numbers of the attempts to post a batch.
//!
//! Two posters may hold different data for the same content, so each has its own numbers: its index
//! in the committee, and then steps of the committee's size. Each poster has only a few. Otherwise
//! one could use up the attempts that slashing protection remembers, and nobody could post the batch.

use alloy_primitives::Address;
use ande_primitives::{Committee, Member};

/// The number of attempts that validators sign for one batch, over all posters. In a larger set each
/// poster has one. Slashing protection remembers this many.
const MAX_ATTEMPTS: u32 = 64;

fn size(committee: &Committee) -> u32 {
    u32::try_from(committee.size()).unwrap_or(1).max(1)
}

/// The first attempt of a poster.
#[must_use]
pub fn first(committee: &Committee, signer: Address) -> u32 {
    u32::try_from(committee.index_of(signer).unwrap_or(0)).unwrap_or(0)
}

/// Returns the same poster's next attempt, unless nobody would sign it.
#[must_use]
pub fn next(committee: &Committee, attempt: u32) -> Option<u32> {
    attempt.checked_add(size(committee)).filter(|next| is_allowed(committee, *next))
}

/// Returns the lowest attempt with which a poster may post a batch for which its slashing protection
/// is incomplete. The process that lost those records started from [`first`], so it is unlikely
/// to have reached the second half of its attempts. A poster with a single attempt has no such half.
#[must_use]
pub fn first_after_loss(committee: &Committee, signer: Address) -> Option<u32> {
    let skipped = MAX_ATTEMPTS / size(committee) / 2;
    (skipped > 0).then(|| first(committee, signer) + skipped * size(committee))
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
            assert_eq!(
                first_after_loss(&committee, last.signer),
                (each > 1).then(|| own[each / 2])
            );
        }
    }
}
