//! The claims that the members of a validator set make about their chain, weighted by stake.
//!
//! A greeting proves nothing. A claim counts only when more stake makes it than may be Byzantine: a
//! third of the set, or none where one operator's nodes decide by majority.

use std::cmp::Reverse;

use ande_primitives::{EpochSet, Height, Member};

use crate::peer::Hello;

/// The maximum weight of the members that may be Byzantine.
pub(crate) fn byzantine_weight(set: &EpochSet) -> u64 {
    if set.quorum.is_majority() { 0 } else { set.committee.total_weight() / 3 }
}

/// The greetings of the members of one validator set.
#[derive(Debug)]
pub struct MemberClaims<'a> {
    /// Each greeting with its member's weight, the highest chain first.
    claims: Vec<(&'a Hello, u64)>,
    byzantine_weight: u64,
}

impl<'a> MemberClaims<'a> {
    /// Collects the latest greeting of each member of `set`.
    pub fn new(set: &EpochSet, greeting_of: impl Fn(&Member) -> Option<&'a Hello>) -> Self {
        let members = set.committee.members().iter();
        let mut claims: Vec<_> =
            members.filter_map(|member| Some((greeting_of(member)?, member.weight))).collect();
        claims.sort_unstable_by_key(|(hello, _)| Reverse(hello.height));
        Self { claims, byzantine_weight: byzantine_weight(set) }
    }

    /// The highest height that at least one honest member has.
    #[must_use]
    pub fn height(&self) -> Height {
        let mut weight = 0u64;
        let vouched = self.claims.iter().find(|(_, one)| {
            weight = weight.saturating_add(*one);
            weight > self.byzantine_weight
        });
        vouched.map_or(Height(0), |(hello, _)| hello.height)
    }

    /// A warning for a node at height `latest` that is behind, when no member ahead of it still
    /// serves its next block.
    #[must_use]
    pub fn history_warning(&self, latest: Height) -> Option<String> {
        let ahead = self.claims.iter().filter(|(hello, _)| hello.height > latest);
        let oldest = ahead.map(|(hello, _)| hello.votes_from).min()?;
        (self.height() > latest && oldest > latest.next()).then(|| {
            format!(
                "the other validators serve no blocks before {oldest}: list a node that has them in follow.sources, or \
                 move the data directory away and run `ande snapshot fetch`"
            )
        })
    }
}
