//! The weights of a validator set by endpoint, for decisions that rest on the members' responses.

use std::collections::HashMap;

use ande_primitives::{EpochSet, Member};

use crate::peer::{PeerTarget, member_claims::byzantine_weight};

/// The weight behind each member's endpoint. By default no endpoint has any.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MemberWeights {
    /// The key includes the URL, because anybody can register the node id of a heavier member.
    weights: HashMap<PeerTarget, u64>,
    byzantine_weight: u64,
}

impl MemberWeights {
    /// Assigns the weight of each member of `set` to its registered endpoint.
    pub fn new(set: &EpochSet, target_of: impl Fn(&Member) -> Option<PeerTarget>) -> Self {
        let mut weights = HashMap::new();
        for member in set.committee.members() {
            if let Some(target) = target_of(member) {
                *weights.entry(target).or_default() += member.weight;
            }
        }
        Self { weights, byzantine_weight: byzantine_weight(set) }
    }

    /// The weight of the members that have registered this endpoint.
    #[must_use]
    pub fn weight(&self, target: &PeerTarget) -> u64 {
        self.weights.get(target).copied().unwrap_or(0)
    }

    /// Whether members with this total weight include an honest one.
    #[must_use]
    pub const fn includes_honest(&self, weight: u64) -> bool {
        weight > self.byzantine_weight
    }
}
