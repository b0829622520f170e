//! The rules that apply to a block at its time.

use ande_primitives::{fees::ClosingSpace, forks::Fork, with_causes};
use ande_txpool::BlockRoom;

use super::Chain;

/// The rules of one block, which are equal on all validators.
#[derive(Clone, Copy, Debug)]
pub(super) struct BlockRules {
    pub(super) fork: Fork,
    /// The block space for forced and mempool transactions.
    pub(super) room: BlockRoom,
    /// The lowest effective tip of a mempool transaction, if the chain has fees.
    pub(super) floor: Option<u128>,
}

impl BlockRules {
    /// Whether a block with transactions ends with a closing call.
    pub(super) const fn has_fees(self) -> bool {
        self.floor.is_some()
    }

    /// Returns the mempool transactions of a block that begins with `forced` forced transactions.
    pub(super) fn of_mempool<T>(self, transactions: &[T], forced: usize) -> &[T] {
        let end = transactions.len().saturating_sub(self.has_fees().into());
        transactions.get(forced..end).unwrap_or_default()
    }
}

impl Chain {
    /// Returns the rules of a block on the tip with this time. `Err` says why this node cannot take
    /// part in it.
    pub(super) fn rules_at(&self, timestamp_ms: u64) -> Result<BlockRules, String> {
        let fork = {
            let (forks, timestamp) = (self.parts.forks.borrow(), timestamp_ms / 1_000);
            forks.refusal(timestamp).map_or_else(|| Ok(forks.schedule.at(timestamp)), Err)?
        };
        let terms = self.parts.executor.terms(timestamp_ms).map_err(|error| with_causes(&error))?;
        let floor = terms.and_then(|terms| terms.floor);
        let mut room = self.parts.pool.room_at(timestamp_ms);
        room.gas = terms.map_or(room.gas, |terms| terms.gas);
        if floor.is_some() {
            room.bytes = room.bytes.saturating_sub(ClosingSpace::PLAIN.bytes);
        }
        Ok(BlockRules { fork, room, floor })
    }
}
