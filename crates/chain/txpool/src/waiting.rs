//! Selects transactions by waiting time instead of by tip.

use std::{cmp::Reverse, collections::BinaryHeap, sync::Arc};

use crate::{BlockRoom, Pool, PooledTransaction};

/// The part of every transaction's 21,000 gas that takes no execution time worth counting.
const QUICK_INTRINSIC_GAS: u64 = 18_000;

impl PooledTransaction {
    /// The gas that the transaction could spend on slow operations. This bounds its execution time
    /// before it has run.
    #[must_use]
    pub const fn compute_gas(&self) -> u64 {
        self.gas_limit.saturating_sub(QUICK_INTRINSIC_GAS)
    }
}

impl Pool {
    /// Selects transactions that pay the base fee and the floor, whatever their tips, each sender's
    /// in nonce order. A sender whose next transaction does not fit, or is rejected by `takes`, waits.
    ///
    /// The order is *highest response ratio next*: the time for which a sender has waited, divided by
    /// the [`compute_gas`](PooledTransaction::compute_gas) that the sender would then have in the
    /// selection. Small transactions go first, and every transaction becomes the first if it waits
    /// long enough. Neither a higher tip nor a replacement moves a transaction forward.
    #[must_use]
    pub fn longest_waiting(
        &self,
        mut room: BlockRoom,
        mut takes: impl FnMut(&PooledTransaction) -> bool,
    ) -> Vec<Arc<PooledTransaction>> {
        let pays_enough = self.pays_enough();
        let senders = self.by_sender.values();
        let mut runs: Vec<_> =
            senders.map(|it| (it.run().peekable(), it.served(), 0_u64)).collect();
        let mut heads = BinaryHeap::new();
        let mut advanced = 0..runs.len();
        let mut chosen = Vec::new();
        while room.transactions > 0 {
            for sender in std::mem::take(&mut advanced) {
                let (run, served, gas) = &mut runs[sender];
                let Some(entry) = run.peek().filter(|it| pays_enough(&it.tx)) else { continue };
                *gas = gas.saturating_add(entry.tx.compute_gas());
                let waited = self.arrivals.saturating_sub(entry.arrival.max(*served)) + 1;
                let ratio = (u128::from(waited) << 64) / u128::from(*gas).max(1);
                heads.push((ratio, Reverse(entry.arrival), sender));
            }
            let Some((_, _, sender)) = heads.pop() else { break };
            if let Some(entry) = runs[sender].0.next()
                && let Some(rest) = room.after(&entry.tx).filter(|_| takes(&entry.tx))
            {
                (room, advanced) = (rest, sender..sender + 1);
                chosen.push(Arc::clone(&entry.tx));
            }
        }
        chosen
    }
}
