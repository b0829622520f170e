//! How far the next blocks reach into what waits.

use std::cmp::Reverse;

use alloy_primitives::B256;

use crate::{
    Pool,
    queue::{Entry, Queue},
};

/// What a transaction's chances of a place in the next blocks are; greater is better. It counts what
/// is paid, and then how many nonces of its sender come first, also those that are not here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Prospect {
    tip: Option<u128>,
    before: Reverse<u64>,
}

impl Prospect {
    fn of(entry: &Entry, queue: &Queue, base_fee: u128) -> Self {
        let before = Reverse(queue.nonces_before(entry.tx.nonce()));
        Self { tip: entry.tx.effective_tip(base_fee), before }
    }
}

impl Pool {
    /// The chances of a pooled transaction.
    #[must_use]
    pub fn prospect(&self, hash: &B256) -> Option<Prospect> {
        let entry = self.by_hash.get(hash)?;
        let queue = self.by_sender.get(&entry.tx.sender())?;
        Some(Prospect::of(entry, queue, self.base_fee()))
    }

    /// The chances of the last one when `count` transactions are taken; none when no more wait. Senders of whom no
    /// block can take anything do not count: they could offer any tip for nothing.
    #[must_use]
    pub fn horizon(&self, count: usize) -> Option<Prospect> {
        if self.len() <= count {
            return None;
        }
        let base_fee = self.base_fee();
        let is_ready = |queue: &&Queue| {
            queue.run().next().is_some_and(|next| next.tx.max_fee_per_gas() >= base_fee)
        };
        let prospects = self.by_sender.values().filter(is_ready).flat_map(|queue| {
            queue.entries().map(move |entry| Prospect::of(entry, queue, base_fee))
        });
        let mut prospects: Vec<Prospect> = prospects.collect();
        if prospects.len() <= count {
            return None;
        }
        let last = count.saturating_sub(1);
        let (_, horizon, _) =
            prospects.select_nth_unstable_by_key(last, |prospect| Reverse(*prospect));
        Some(*horizon)
    }
}
