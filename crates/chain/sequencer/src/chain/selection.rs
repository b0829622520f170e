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
    /// Whether the rest of the selection is one large transaction, and not the highest tips.
    pub(super) is_large_turn: bool,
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
    /// Returns the mempool transactions for a block, in the chain's order at this base fee. The
    /// sender of a `passed` transaction gets only the transactions before that one.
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
            let is_free = base_fee == 0 && self.parts.config.ordering == Ordering::TipDescending;
            let mut stays_free = frame.target_meter();
            let wanted = |it: &PooledTransaction| {
                if it.sender()[0] == 0xce && corrupts("censor-senders") {
                    return false;
                }
                !passed.contains(&it.hash()) && (!is_free || stays_free(it)) && has_gas(it)
            };
            match pace.reserve_gas {
                Some(gas) => {
                    let largest = gas.min(safe_gas(pace.reserve_time()));
                    self.select_with_reserve(frame.attributes.number, room, (gas, largest), wanted)
                }
                None => (pool.best_for(room, wanted), Reserved::default()),
            }
        };
        let (mut chosen, mut reserved) = select(self.room(pace));
        if let Some(room) = self.room_to_fill_batch(frame.bytes() + encoded_bytes(&chosen)) {
            (chosen, reserved) = select(room);
        }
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

    /// Selects up to `gas` of compute gas by waiting time, with at most `largest` in one transaction.
    /// Selects the rest of the block by tip.
    fn select_with_reserve(
        &self,
        height: u64,
        room: BlockRoom,
        (gas, largest): (u64, u64),
        mut wanted: impl FnMut(&PooledTransaction) -> bool,
    ) -> (Vec<Arc<PooledTransaction>>, Reserved) {
        let (pool, mut left) = (&self.parts.pool, gas);
        let mut chosen = pool.longest_waiting(room.half(), |it| {
            let is_taken = it.compute_gas() <= left.min(largest) && wanted(it);
            left -= if is_taken { it.compute_gas() } else { 0 };
            is_taken
        });
        let hashes: B256Set = chosen.iter().map(|it| it.hash()).collect();
        let room = BlockRoom {
            transactions: room.transactions - chosen.len(),
            bytes: room.bytes - encoded_bytes(&chosen),
            ..room
        };
        let mut rest = Vec::new();
        if height.is_multiple_of(LARGE_TURN_INTERVAL) {
            let one = BlockRoom { transactions: room.transactions.min(1), ..room };
            rest = pool.longest_waiting(one, |it| {
                it.compute_gas() > largest && it.gas_limit() <= room.gas && wanted(it)
            });
        }
        let is_large_turn = !rest.is_empty();
        if !is_large_turn {
            rest = pool.best_for(room, |it| hashes.contains(&it.hash()) || wanted(it));
        }
        // A replacement may have arrived since the reserve was selected.
        let taken: HashSet<_> = chosen.iter().map(|it| (it.sender(), it.nonce())).collect();
        chosen.extend(rest.into_iter().filter(|it| !taken.contains(&(it.sender(), it.nonce()))));
        (chosen, Reserved { hashes, gas: gas - left, is_large_turn })
    }
}

fn encoded_bytes(transactions: &[Arc<PooledTransaction>]) -> usize {
    transactions.iter().map(|it| it.raw().length()).sum()
}
