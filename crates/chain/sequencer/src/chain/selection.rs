//! Selects the mempool transactions that a proposer offers to the executor.

use std::{collections::HashSet, sync::Arc};

use alloy_primitives::{B256, map::B256Set};
use alloy_rlp::Encodable as _;
use ande_primitives::Transactions;
use ande_txpool::{BlockRoom, PooledTransaction};
use ande_util::failpoint::corrupts;

use super::{Chain, Ordering, frame::Frame, ordering::reorder, pace::Pace, reserve::safe_gas};

/// While blocks have a reserve, one block in this many serves a transaction that is too large for
/// the reserve, instead of the highest tips. Otherwise that transaction could wait forever.
const LARGE_TURN_INTERVAL: u64 = 8;

/// The part of a selection that is made by waiting time: see [`reserve`](super::reserve).
#[derive(Debug, Default)]
pub(super) struct Reserved {
    pub(super) hashes: B256Set,
    /// The compute gas of the reserved transactions.
    pub(super) gas: u64,
    /// The large transaction that the selection has instead of the highest tips, if any.
    pub(super) large_turn: Option<B256>,
}

impl Reserved {
    /// Returns the `chosen` transactions that the executor has tried and that are not `included`.
    /// After the last included transaction the block may have been full. After the last included
    /// one that is not reserved, the executor may have had time only for reserved ones.
    pub(super) fn refused(&self, chosen: &[B256], included: &[B256]) -> Vec<B256> {
        let position = |hash: &B256| chosen.iter().position(|it| it == hash);
        let end = included.last().and_then(position).unwrap_or(chosen.len());
        let last_unreserved = included.iter().rfind(|hash| !self.hashes.contains(*hash));
        let in_time =
            if included.is_empty() { end } else { last_unreserved.and_then(position).unwrap_or(0) };
        let (all, late) = chosen[..end].split_at(in_time.min(end));
        let tried = all.iter().chain(late.iter().filter(|hash| self.hashes.contains(*hash)));
        let included: B256Set = included.iter().copied().collect();
        tried.filter(|hash| !included.contains(*hash)).copied().collect()
    }
}

impl Chain {
    /// Returns the mempool transactions and the listed ones for a block, in the chain's order at this
    /// base fee. The sender of a `passed` transaction gets only the mempool transactions before that one.
    pub(super) fn next_transactions(
        &self,
        frame: &Frame,
        base_fee: u128,
        pace: Pace,
        passed: &B256Set,
    ) -> (Transactions, Reserved) {
        let pool = &self.parts.pool;
        let select = |room| {
            let (room, mut has_gas) = (frame.rest_of(pool.room_within(room)), pace.gas_meter());
            let is_free = base_fee == 0
                && !frame.rules.has_fees()
                && self.parts.config.ordering == Ordering::TipDescending;
            let mut stays_free = frame.target_meter();
            let wanted = |it: &PooledTransaction| {
                !is_censored(it)
                    && !passed.contains(&it.hash())
                    && (!is_free || stays_free(it))
                    && has_gas(it)
            };
            match pace.reserve_gas {
                Some(gas) => {
                    self.select_with_reserve(frame.attributes.number, room, pace, gas, wanted)
                }
                None => (pool.best_for(room, wanted), Reserved::default()),
            }
        };
        let (mut chosen, mut reserved) = select(self.room(pace));
        if let Some(room) = self.room_to_fill_batch(frame.bytes() + encoded_bytes(&chosen)) {
            (chosen, reserved) = select(room);
        }
        frame.owed.add_to(&mut chosen);
        // The executor would drop the duplicate, and its sender's next transaction would be out of order.
        chosen.retain(|it| !frame.is_forced(it.raw()));
        let transactions = match self.parts.config.ordering {
            Ordering::Arrival => pool.offer(chosen.iter()),
            Ordering::TipDescending => {
                let known: Vec<_> =
                    chosen.iter().map(|chosen| (chosen.hash(), chosen.summary())).collect();
                pool.offer(reorder(&known, &chosen, base_fee))
            }
        };
        (transactions, reserved)
    }

    /// Selects up to `gas` of compute gas by waiting time, in transactions of a safe size.
    /// Selects the rest of the block by tip.
    fn select_with_reserve(
        &self,
        height: u64,
        room: BlockRoom,
        pace: Pace,
        gas: u64,
        mut wanted: impl FnMut(&PooledTransaction) -> bool,
    ) -> (Vec<Arc<PooledTransaction>>, Reserved) {
        let (pool, mut left) = (&self.parts.pool, gas);
        let largest = gas.min(safe_gas(pace.reserve_time()));
        let mut chosen = pool.longest_waiting(room.half(), |it| {
            let is_taken = it.compute_gas() <= left.min(largest) && wanted(it);
            left -= if is_taken { it.compute_gas() } else { 0 };
            is_taken
        });
        let mut large_turn = None;
        if height.is_multiple_of(LARGE_TURN_INTERVAL) {
            let free = without(room, &chosen);
            let one = BlockRoom { transactions: free.transactions.min(1), ..free };
            let large = pool.longest_waiting(one, |it| {
                it.compute_gas() > largest && it.gas_limit() <= room.gas && wanted(it)
            });
            large_turn = large.first().map(|it| it.hash()).filter(|it| Some(*it) != pace.quick);
            chosen.extend(large);
        }
        let hashes: B256Set =
            chosen.iter().map(|it| it.hash()).filter(|it| Some(*it) != large_turn).collect();
        if large_turn.is_none() {
            // A replacement may have arrived since the reserve was selected.
            let taken: HashSet<_> = chosen.iter().map(|it| (it.sender(), it.nonce())).collect();
            let is_new = |it: &PooledTransaction| !taken.contains(&(it.sender(), it.nonce()));
            let mut free = without(room, &chosen);
            let rest = pool.best_for(room, |it| {
                if !is_new(it) {
                    return true;
                }
                let bytes = it.raw().length();
                let is_taken = free.transactions > 0 && bytes <= free.bytes && wanted(it);
                if is_taken {
                    (free.transactions, free.bytes) = (free.transactions - 1, free.bytes - bytes);
                }
                is_taken
            });
            chosen.extend(rest.into_iter().filter(|it| is_new(it)));
        }
        (chosen, Reserved { hashes, gas: gas - left, large_turn })
    }
}

/// Whether the fault `censor-senders` makes this validator ignore a transaction.
pub(super) fn is_censored(transaction: &PooledTransaction) -> bool {
    transaction.sender()[0] == 0xce && corrupts("censor-senders")
}

/// Returns the room that `transactions` leave, except for gas, which the executor meters.
fn without(room: BlockRoom, transactions: &[Arc<PooledTransaction>]) -> BlockRoom {
    BlockRoom {
        transactions: room.transactions.saturating_sub(transactions.len()),
        bytes: room.bytes.saturating_sub(encoded_bytes(transactions)),
        ..room
    }
}

fn encoded_bytes(transactions: &[Arc<PooledTransaction>]) -> usize {
    transactions.iter().map(|it| it.raw().length()).sum()
}
