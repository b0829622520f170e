//! Which transactions go into the next block.

use std::{cmp::Reverse, collections::BinaryHeap, sync::Arc};

use crate::{Pool, PooledTransaction, queue::Entry};

/// Room of a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BlockRoom {
    /// Transactions.
    pub transactions: usize,
    /// Their size in bytes.
    pub bytes: usize,
    /// Gas, of which every transaction is counted with what it uses at least: how much it really
    /// uses is for the execution to say.
    pub gas: u64,
}

impl BlockRoom {
    /// Returns half of every limit.
    #[must_use]
    pub const fn half(self) -> Self {
        Self { transactions: self.transactions / 2, bytes: self.bytes / 2, gas: self.gas / 2 }
    }

    /// Returns the block space that a transaction leaves, or `None` if the transaction does not fit.
    #[must_use]
    pub fn after(self, transaction: &PooledTransaction) -> Option<Self> {
        Some(Self {
            transactions: self.transactions.checked_sub(1)?,
            bytes: self.bytes.checked_sub(transaction.size())?,
            gas: self.gas.checked_sub(transaction.intrinsic_gas())?,
        })
    }
}

impl Pool {
    /// The transactions for a block: of each sender in nonce order, between senders by falling
    /// tip. A sender whose next transaction does not fit waits for the next block, the others go on.
    ///
    /// Senders that pay the same take turns, one transaction each, and who has waited longest since
    /// his last one is first. In the first half of a block those come before them that had nothing
    /// waiting until now: who sends one after the other does not wait for the backlog of others, and
    /// every backlog moves on all the same.
    #[must_use]
    pub fn best(&self, room: BlockRoom) -> Vec<Arc<PooledTransaction>> {
        self.best_where(room, |_| true)
    }

    /// As [`best`](Self::best). `takes` has the last word on each that fits; a sender whose one it refuses waits.
    #[must_use]
    pub fn best_where(
        &self,
        mut room: BlockRoom,
        mut takes: impl FnMut(&PooledTransaction) -> bool,
    ) -> Vec<Arc<PooledTransaction>> {
        let half = room.half();
        let heads = self.by_sender.values().filter_map(|queue| {
            let head = Head::next(queue.run(), 0, queue.served(), self.base_fee())?;
            let newcomer = head.entry.arrival > queue.served();
            Some(Head { newcomer, ..head })
        });
        let mut heads: BinaryHeap<Head<'_, _>> = heads.collect();
        let floor = self.next_block().floor;
        let mut best = Vec::with_capacity(room.transactions.min(self.len()));
        while room.transactions > 0
            && let Some(head) = heads.pop().filter(|head| head.tip >= floor)
        {
            let second_half = room.transactions <= half.transactions
                || room.bytes <= half.bytes
                || room.gas <= half.gas;
            if second_half && head.newcomer {
                heads.push(Head { newcomer: false, ..head });
                continue;
            }
            let Some(rest) = room.after(&head.entry.tx).filter(|_| takes(&head.entry.tx)) else {
                continue;
            };
            room = rest;
            best.push(Arc::clone(&head.entry.tx));
            heads.extend(Head::next(head.rest, head.turn + 1, 0, self.base_fee()));
        }
        best
    }
}

/// First transaction of a sender that is not chosen yet.
struct Head<'a, I> {
    tip: u128,
    /// How many of the sender are chosen.
    turn: usize,
    newcomer: bool,
    /// Since when the sender waits for it.
    since: u64,
    entry: &'a Entry,
    rest: I,
}

impl<'a, I: Iterator<Item = &'a Entry>> Head<'a, I> {
    fn next(mut run: I, turn: usize, served: u64, base_fee: u128) -> Option<Self> {
        let entry = run.next()?;
        let tip = entry.tx.effective_tip(base_fee)?;
        let since = entry.arrival.max(served);
        Some(Self { tip, turn, newcomer: false, since, entry, rest: run })
    }
}

impl<I> Head<'_, I> {
    const fn key(&self) -> (u128, Reverse<usize>, bool, Reverse<u64>, Reverse<u64>) {
        let (since, arrival) = (Reverse(self.since), Reverse(self.entry.arrival));
        (self.tip, Reverse(self.turn), self.newcomer, since, arrival)
    }
}

impl<I> PartialEq for Head<'_, I> {
    fn eq(&self, other: &Self) -> bool {
        self.key() == other.key()
    }
}

impl<I> Eq for Head<'_, I> {}

impl<I> PartialOrd for Head<'_, I> {
    fn partial_cmp(&self, other: &Self) -> Option<core::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl<I> Ord for Head<'_, I> {
    fn cmp(&self, other: &Self) -> core::cmp::Ordering {
        self.key().cmp(&other.key())
    }
}
