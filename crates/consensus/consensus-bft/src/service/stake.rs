//! Sums of stake. Every decision that depends on several peers counts their stake, because identities are cheap.

use std::collections::HashSet;

use alloy_primitives::Address;
use ande_primitives::EpochSet;

/// The total weight of those signers that are members of the validator set.
pub(super) fn weight(set: &EpochSet, signers: &HashSet<Address>) -> u64 {
    let members = signers.iter().filter_map(|signer| set.committee.get(*signer));
    members.map(|member| member.weight).sum()
}

/// Whether the signers can certify a block without anybody else.
pub(super) fn is_quorum(set: &EpochSet, signers: &HashSet<Address>) -> bool {
    set.quorum.is_reached(weight(set, signers), set.committee.total_weight())
}
