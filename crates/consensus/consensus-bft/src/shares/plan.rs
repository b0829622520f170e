//! Whether a block goes out in shares, and who passes on which.
//!
//! Shares are dealt by weight. Dealt by heads, many small validators could hold back the blocks of an honest proposer,
//! who would then count as absent.

use alloy_primitives::Address;
use ande_primitives::{Committee, EpochSet, Member};

use super::{MAX_SHARE_BYTES, is_code};

/// So many peers get the block itself.
const FEW_PEERS: usize = 3;
/// Sending a block to all is quicker than a second way over a link up to about so many bytes: 32 ms at 1 Gbit/s.
const FEW_BYTES: usize = 4_000_000;
/// A validator passes on at most so many times the shares that its weight would give it.
const QUOTA: u128 = 4;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Plan {
    /// Any so many shares give the block.
    pub needed: usize,
    /// Who passes on each share.
    pub relays: Vec<Address>,
}

impl Plan {
    /// For a block of so many bytes, of a proposer that reaches these other validators. None when it goes out whole.
    pub(crate) fn new(set: &EpochSet, length: usize, peers: &[Address]) -> Option<Self> {
        let committee = &set.committee;
        let members = committee.members().iter().filter(|member| peers.contains(&member.signer));
        let members: Vec<&Member> = members.collect();
        // Where a majority decides nobody lies, and almost half may be gone.
        if set.quorum.is_majority()
            || members.len() <= FEW_PEERS
            || length * members.len() <= FEW_BYTES
        {
            return None;
        }
        // With a few large stakes the small ones round to nothing, and more shares make a finer deal.
        [1, 2, 4].into_iter().find_map(|each| Self::dealt(committee, length, &members, each))
    }

    /// With so many shares for the mean weight.
    fn dealt(
        committee: &Committee,
        length: usize,
        members: &[&Member],
        each: u128,
    ) -> Option<Self> {
        let count = each * members.len() as u128;
        let weight: u128 = members.iter().map(|it| weight_of(it)).sum();
        // Rounded to the nearest.
        let deal = |member| (member, (2 * weight_of(member) * count + weight) / (2 * weight));
        let dealt: Vec<(&Member, u128)> = members.iter().copied().map(deal).collect();
        let total: u128 = dealt.iter().map(|(_, shares)| shares).sum();
        let faulty = (u128::from(committee.total_weight()) - 1) / 3;
        let needed = total.checked_sub(most_held(dealt.clone(), faulty).max(1))? as usize;
        let needed = rounded(needed, total as usize);
        if !is_code(needed, total as usize) {
            return None;
        }
        let times = length.div_ceil(needed * MAX_SHARE_BYTES);
        let total = total as usize * times;
        let mut relays = Vec::with_capacity(total);
        for (Member { signer, .. }, shares) in dealt {
            let shares = shares as usize * times;
            if shares > quota(committee, *signer, total) {
                return None;
            }
            relays.extend(std::iter::repeat_n(*signer, shares));
        }
        is_code(needed * times, total).then_some(Self { needed: needed * times, relays })
    }
}

/// The code works on a power of two of shares. Just above one, a little more redundancy halves their number.
fn rounded(needed: usize, total: usize) -> usize {
    let power = (needed + 1).next_power_of_two() / 2;
    if needed - power <= needed / 16 && is_code(power, total) { power } else { needed }
}

fn weight_of(member: &Member) -> u128 {
    member.weight.into()
}

/// No members of this weight together hold more shares: the bound of the fractional knapsack.
fn most_held(mut dealt: Vec<(&Member, u128)>, mut weight: u128) -> u128 {
    dealt.sort_by(|(one, its), (other, others)| {
        (others * weight_of(one)).cmp(&(its * weight_of(other)))
    });
    let mut held = 0;
    for (member, shares) in dealt {
        let part = weight.min(weight_of(member));
        held += shares * part / weight_of(member);
        weight -= part;
    }
    held
}

/// Most shares of a block that a validator passes on. Without a limit a proposer could have everybody publish all.
pub(super) fn quota(committee: &Committee, relay: Address, total: usize) -> usize {
    let weight = committee.get(relay).map_or(0, weight_of);
    (QUOTA * total as u128 * weight).div_ceil(committee.total_weight().into()) as usize
}
