//! This validator's inclusion list (IL5, IL8 and IL10). It reads no clock and no state.

use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, Instant},
};

use alloy_primitives::{
    B256,
    map::{AddressSet, B256Set},
};
use ande_net::peer::{InclusionList, TransactionList};
use ande_primitives::{Committee, Height, Member};
use ande_txpool::PooledTransaction;

/// The time in which a list must reach a proposer.
const DELIVERY_TIME: Duration = Duration::from_secs(1);
/// Half of a list is for small transactions, so that two large ones cannot crowd them out.
const SMALL_ENTRIES: usize = InclusionList::MAX_ENTRIES / 2;
const LARGE_BYTES: usize = InclusionList::MAX_ENTRY_BYTES / 2;
/// The size of the largest small transaction.
const SMALL_BYTES: usize = LARGE_BYTES / SMALL_ENTRIES;

#[derive(Debug)]
struct Entry {
    transaction: Arc<PooledTransaction>,
    /// When the delivery to each of the next proposers began, by validator id.
    sent: HashMap<u32, Instant>,
    /// The ids of the proposers that have omitted the entry while it was due.
    omitted_by: Vec<u32>,
}

/// The transactions that this validator requires of proposers, at most one for each sender.
#[derive(Debug, Default)]
pub(super) struct OwnList {
    entries: Vec<Entry>,
    version: Height,
    /// The members that should have the list.
    proposers: Vec<Member>,
    /// The transactions that the brake has removed, and that are not listed again.
    abandoned: B256Set,
    /// The last height of which this node has seen a block, and when it saw the first one.
    seen: Option<(Height, Instant)>,
    /// When this node first saw a block of the height before that.
    parent_seen: Option<Instant>,
}

impl OwnList {
    pub(super) fn hashes(&self) -> Vec<B256> {
        self.entries.iter().map(|entry| entry.transaction.hash()).collect()
    }

    /// Whether a transaction could become a new entry.
    pub(super) fn is_new(&self, hash: B256) -> bool {
        !self.abandoned.contains(&hash)
            && self.entries.iter().all(|entry| entry.transaction.hash() != hash)
    }

    /// Records that this node builds or validates a block.
    pub(super) fn note_block(&mut self, height: Height, now: Instant) {
        if self.seen.is_none_or(|(last, _)| last < height) {
            self.parent_seen = self.seen.replace((height, now)).map(|(_, time)| time);
        }
    }

    /// Follows the block at `height`. Keeps the entries that are still `omitted` and that none of the
    /// `new` transactions replaces. Adds as many of those as fit, in their order.
    pub(super) fn follow(
        &mut self,
        height: Height,
        omitted: impl Fn(&PooledTransaction) -> bool,
        new: Vec<Arc<PooledTransaction>>,
    ) {
        let replaced: AddressSet = new.iter().map(|it| it.sender()).collect();
        self.entries
            .retain(|it| !replaced.contains(&it.transaction.sender()) && omitted(&it.transaction));
        let (mut small, mut large_bytes) = (0, 0);
        // A transaction that does not fit also blocks the later ones of its half, or it could wait forever.
        let mut fits = |transaction: &PooledTransaction| {
            if transaction.size() <= SMALL_BYTES {
                small += 1;
                small <= SMALL_ENTRIES
            } else {
                large_bytes += transaction.size();
                large_bytes <= LARGE_BYTES
            }
        };
        self.entries.retain(|it| fits(&it.transaction));
        for transaction in new.into_iter().filter(|it| fits(it)) {
            self.entries.push(Entry { transaction, sent: HashMap::new(), omitted_by: Vec::new() });
            self.version = height;
        }
    }

    /// Names the members that should have the list. Any other member forgets it soon, so no entry
    /// stays due for that member.
    pub(super) fn address_to(&mut self, proposers: Vec<Member>) {
        for entry in &mut self.entries {
            entry.sent.retain(|id, _| proposers.iter().any(|member| member.id == *id));
        }
        self.proposers = proposers;
    }

    /// Returns a list that is not empty and its recipients, and records that its delivery begins.
    pub(super) fn send(&mut self, now: Instant) -> Option<(InclusionList, Vec<Member>)> {
        for entry in &mut self.entries {
            for proposer in &self.proposers {
                entry.sent.entry(proposer.id).or_insert(now);
            }
        }
        let raws = self.entries.iter().map(|entry| entry.transaction.raw().clone());
        let transactions = TransactionList(raws.collect());
        let list = InclusionList { version: self.version, transactions };
        (!self.entries.is_empty()).then(|| (list, self.proposers.clone()))
    }

    /// Returns the entries that the present block of a proposer must answer for.
    ///
    /// The proposer built its block after a quorum had seen the parent. Validators that can block a
    /// quorum include a member of that one, so they cannot all be objecting because they were slow.
    pub(super) fn due(&self, proposer: u32) -> Vec<Arc<PooledTransaction>> {
        let is_due = |sent: &Instant| self.parent_seen >= Some(*sent + DELIVERY_TIME);
        let due = self.entries.iter().filter(|entry| entry.sent.get(&proposer).is_some_and(is_due));
        due.map(|entry| entry.transaction.clone()).collect()
    }

    /// Records that a proposer has omitted due entries. Removes and returns those that more than a
    /// third of the stake has omitted, because this node's own view is then probably wrong.
    pub(super) fn note_omitted(
        &mut self,
        omitted: &[B256],
        proposer: u32,
        committee: &Committee,
    ) -> Vec<B256> {
        let abandoned = self.entries.extract_if(.., |entry| {
            if omitted.contains(&entry.transaction.hash()) && !entry.omitted_by.contains(&proposer)
            {
                entry.omitted_by.push(proposer);
            }
            let members = committee.members().iter().filter(|it| entry.omitted_by.contains(&it.id));
            members.map(|it| it.weight).sum::<u64>() > committee.total_weight() / 3
        });
        let abandoned = Vec::from_iter(abandoned.map(|entry| entry.transaction.hash()));
        self.abandoned.extend(&abandoned);
        abandoned
    }

    /// Forgets the abandoned transactions that have left the mempool.
    pub(super) fn forget_abandoned(&mut self, is_pending: impl Fn(B256) -> bool) {
        self.abandoned.retain(|hash| is_pending(*hash));
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::Address;

    use super::*;
    use crate::network::test_support::{transaction, with_data, with_tip};

    fn members(ids: impl IntoIterator<Item = u8>) -> Vec<Member> {
        let member = |id| Member { signer: Address::repeat_byte(id), weight: 1, id: u32::from(id) };
        ids.into_iter().map(member).collect()
    }

    fn of_senders(senders: impl IntoIterator<Item = u8>) -> Vec<Arc<PooledTransaction>> {
        senders.into_iter().map(|sender| Arc::new(transaction(sender, 0))).collect()
    }

    fn listing(new: Vec<Arc<PooledTransaction>>) -> OwnList {
        let mut list = OwnList::default();
        list.follow(Height(1), |_| true, new);
        list
    }

    fn senders(list: &OwnList) -> Vec<u8> {
        list.entries.iter().map(|entry| entry.transaction.sender()[19]).collect()
    }

    #[test]
    fn an_entry_is_due_once_its_delivery_began_a_second_before_the_parent_block() {
        let (mut list, start) = (listing(of_senders([1])), Instant::now());
        let due_after = |list: &mut OwnList, height, millis| {
            list.note_block(Height(height), start + Duration::from_millis(millis));
            [1, 2].map(|proposer| list.due(proposer).len())
        };
        list.address_to(members([1]));
        list.send(start);
        list.send(start + DELIVERY_TIME);
        assert_eq!(due_after(&mut list, 2, 999), [0, 0]);
        assert_eq!(due_after(&mut list, 2, 5_000), [0, 0], "a later round changes nothing");
        assert_eq!(due_after(&mut list, 3, 5_000), [0, 0], "only this node may have been slow");
        assert_eq!(due_after(&mut list, 4, 5_000), [1, 0]);
        list.address_to(members([2]));
        list.address_to(members([1, 2]));
        assert_eq!(due_after(&mut list, 5, 9_000), [0, 0], "the proposer has dropped the list");
    }

    #[test]
    fn a_full_list_keeps_its_oldest_entries_and_its_version() {
        let mut list = listing(of_senders(0..40));
        list.follow(Height(2), |_| true, of_senders(32..40));
        assert_eq!((senders(&list), list.version), (Vec::from_iter(0..32), Height(1)));
        list.follow(Height(3), |it| it.sender()[19] > 1, of_senders(32..40));
        assert_eq!(senders(&list), Vec::from_iter(2..34));
    }

    #[test]
    fn large_transactions_wait_in_order_and_leave_the_small_ones_their_space() {
        let sized = |(sender, bytes)| Arc::new(with_data(sender, bytes));
        let list = listing([(1, 20_000), (2, 20_000), (3, 2_000), (4, 900)].map(sized).into());
        assert_eq!(senders(&list), [1, 4]);
    }

    #[test]
    fn a_replacement_is_a_new_entry_of_a_new_version() {
        let (mut list, now) = (listing(of_senders([1])), Instant::now());
        let replacement = Arc::new(with_tip(1, 0, 5));
        list.follow(Height(2), |_| true, Vec::new());
        assert_eq!(list.send(now).unwrap().0.version, Height(1));
        list.follow(Height(3), |_| true, vec![replacement.clone()]);
        assert_eq!(list.send(now).unwrap().0.version, Height(3));
        assert_eq!(list.hashes(), [replacement.hash()]);
    }

    #[test]
    fn an_entry_is_abandoned_when_more_than_a_third_of_the_stake_has_omitted_it() {
        let (mut list, committee) = (listing(of_senders([1, 2])), Committee::new(members(1..=6)));
        let (hash, committee) = (list.hashes()[0], committee.unwrap());
        let abandoned = [1, 1, 2, 3].map(|id| list.note_omitted(&[hash], id, &committee).len());
        assert_eq!((abandoned, senders(&list)), ([0, 0, 0, 1], vec![2]));
        assert!(!list.is_new(hash));
        list.forget_abandoned(|_| false);
        assert!(list.is_new(hash));
    }
}
