//! The rules of a block, and the block space that its forced transactions and its closing call
//! leave to the mempool.

use ande_execution::{Attributes, FeeReport};
use ande_fees::ClosingSpace;
use ande_forks::Fork;
use ande_primitives::with_causes;
use ande_txpool::{BlockRoom, PooledTransaction};

use super::{Chain, forced_entries::ForcedPlan};

/// The rules of one block, which are equal on all validators.
#[derive(Clone, Copy, Debug)]
pub(super) struct BlockRules {
    pub(super) fork: Fork,
    /// The block space for forced and mempool transactions.
    pub(super) room: BlockRoom,
    /// Whether a block with transactions ends with a closing call.
    pub(super) has_fees: bool,
}

impl BlockRules {
    /// Returns the mempool transactions of a block that begins with `forced` forced transactions.
    pub(super) fn of_mempool<T>(self, transactions: &[T], forced: usize) -> &[T] {
        let end = transactions.len().saturating_sub(self.has_fees.into());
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
        let (mut room, has_fees) =
            (self.parts.pool.room, terms.is_some_and(|it| it.floor.is_some()));
        room.gas = terms.map_or(room.gas, |terms| terms.gas);
        if has_fees {
            room.bytes = room.bytes.saturating_sub(ClosingSpace::PLAIN.bytes);
        }
        Ok(BlockRules { fork, room, has_fees })
    }
}

/// The parts of a block that are decided before the mempool's transactions.
pub(super) struct Frame {
    pub(super) attributes: Attributes,
    pub(super) rules: BlockRules,
    pub(super) forced: ForcedPlan,
    pub(super) report: Option<FeeReport>,
}

impl Frame {
    /// Returns the size of the forced transactions and of the closing call.
    pub(super) fn bytes(&self) -> usize {
        self.forced.bytes + if self.rules.has_fees { self.closing().bytes } else { 0 }
    }

    /// Returns the gas for forced and mempool transactions together.
    pub(super) const fn gas(&self) -> u64 {
        self.rules.room.gas - (self.closing().gas - ClosingSpace::PLAIN.gas)
    }

    const fn closing(&self) -> ClosingSpace {
        if self.report.is_some() { ClosingSpace::WITH_REPORT } else { ClosingSpace::PLAIN }
    }

    /// Whether the forced transactions leave block space for a report.
    pub(super) const fn fits_report(&self) -> bool {
        let (ClosingSpace { gas, bytes }, room) = (ClosingSpace::WITH_REPORT, self.rules.room);
        self.rules.has_fees
            && self.forced.gas + gas <= room.gas
            && self.forced.bytes + bytes <= room.bytes
    }

    /// Returns the block space for mempool transactions, within the bytes of `room`.
    pub(super) fn rest_of(&self, room: BlockRoom) -> BlockRoom {
        let (bytes, gas) =
            (room.bytes.saturating_sub(self.bytes()), self.gas().saturating_sub(self.forced.gas));
        BlockRoom { bytes, gas, ..room }
    }

    /// Returns a check of whether each further transaction keeps the block within EIP-1559's target.
    /// One block above it would raise a base fee of zero permanently. The first transaction always
    /// passes, or it could wait forever.
    pub(super) fn target_meter(&self) -> impl FnMut(&PooledTransaction) -> bool + use<> {
        let (mut left, mut is_first) =
            ((self.rules.room.gas / 2).saturating_sub(self.forced.gas), true);
        move |transaction| {
            let fits = std::mem::take(&mut is_first) || transaction.gas_limit() <= left;
            left = if fits { left.saturating_sub(transaction.gas_limit()) } else { left };
            fits
        }
    }
}
