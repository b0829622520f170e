//! The order of a block that every node can check.
//!
//! *Tip-descending, nonce-respecting*: take the transactions of a block and let every sender stand
//! in line with its transactions by rising nonce. The first place of the block goes to the
//! transaction with the highest effective tip among those that are first in their sender's line,
//! the second place to the highest of those that are first then, and so on. Of equal tips the
//! lower hash goes first. So the order follows from the set alone: whoever builds a block chooses
//! what is in it, not where it stands.

use std::cmp::Reverse;

use alloy_primitives::{
    Address, B256, U256,
    map::{AddressMap, HashSet},
};

/// The fields that determine a transaction's position in a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rank {
    /// Account that signed.
    pub sender: Address,
    /// Position among the sender's transactions.
    pub nonce: u64,
    /// Wei per gas above the block's base fee for the proposer.
    pub tip: u128,
    /// Hash of the transaction.
    pub hash: B256,
}

impl Rank {
    /// Least first. Numbers are compared faster than bytes.
    const fn key(&self) -> (Reverse<u128>, U256) {
        (Reverse(self.tip), U256::from_be_bytes(self.hash.0))
    }
}

/// The order of a set of transactions: indices into `set`, first place first. No sender may have
/// two transactions with one nonce.
#[must_use]
pub fn order_by_tip(set: &[Rank]) -> Vec<usize> {
    let mut lines: AddressMap<Vec<usize>> = AddressMap::default();
    for (index, rank) in set.iter().enumerate() {
        lines.entry(rank.sender).or_default().push(index);
    }
    let key = |index: usize| (set[index].key(), index);
    // A transaction that has its turn is better than those of all other senders. So the still better ones behind it
    // follow at once, and only such runs need sorting.
    let mut runs = Vec::new();
    for line in lines.values_mut() {
        line.sort_by_key(|index| set[*index].nonce);
        let mut rest = line.as_slice();
        while let Some(first) = rest.first().copied().map(key) {
            let length = rest.iter().take_while(|index| key(**index) <= first).count();
            runs.push((first, &rest[..length]));
            rest = &rest[length..];
        }
    }
    runs.sort_unstable_by_key(|(first, _)| *first);
    runs.into_iter().flat_map(|(_, run)| run).copied().collect()
}

/// Checks that a list of transactions is in the order of [`order_by_tip`].
///
/// Accepts exactly the lists in which, at every index, the transaction is the one with the lowest
/// nonce of its sender that is not listed before, and no other sender's such transaction has a
/// higher tip, or an equal tip and a lower hash; and in which no sender uses a nonce twice. The
/// nonces of a sender need not be consecutive: execution checks that.
///
/// # Errors
/// The first index at which that is not so.
pub fn check_order(list: &[Rank]) -> Result<(), usize> {
    if is_in_order(list) { Ok(()) } else { compare_with_order(list) }
}

fn compare_with_order(list: &[Rank]) -> Result<(), usize> {
    let mut used: HashSet<_> = HashSet::with_capacity_and_hasher(list.len(), <_>::default());
    let twin = list.iter().position(|rank| !used.insert((rank.sender, rank.nonce)));
    // Up to the first difference both lists took the same, so what the rule takes next decides.
    let other = order_by_tip(list).into_iter().enumerate().find(|(place, index)| place != index);
    match (twin, other.map(|(place, _)| place)) {
        (None, None) => Ok(()),
        (Some(index), None) | (None, Some(index)) => Err(index),
        (Some(twin), Some(other)) => Err(twin.min(other)),
    }
}

/// Whether each transaction has a higher nonce than its sender's last one, and has waited behind no worse one since that. One pass,
/// which does not find the first wrong place.
fn is_in_order(list: &[Rank]) -> bool {
    let mut last: AddressMap<usize> = AddressMap::default();
    // The places that no worse transaction has followed.
    let mut worst: Vec<usize> = Vec::new();
    list.iter().enumerate().all(|(place, rank)| {
        while worst.pop_if(|before| list[*before].key() <= rank.key()).is_some() {}
        let (worse, own) = (worst.last().copied(), last.insert(rank.sender, place));
        worst.push(place);
        worse <= own && own.is_none_or(|own| list[own].nonce < rank.nonce)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_pass_and_sorting_agree_on_all_short_lists() {
        // Two senders, three nonces, and three keys with ties of tips.
        let rank = |kind: u32| Rank {
            sender: Address::with_last_byte(kind as u8 % 2),
            nonce: (kind / 2 % 3).into(),
            tip: (kind / 12).into(),
            hash: B256::with_last_byte(kind as u8 / 6),
        };
        for number in 0..18_u32.pow(4) {
            let list = [0, 1, 2, 3].map(|place| rank(number / 18_u32.pow(place) % 18));
            assert_eq!(is_in_order(&list), compare_with_order(&list).is_ok(), "{list:?}");
        }
    }
}
