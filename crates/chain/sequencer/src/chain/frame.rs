//! The block space that a block's forced transactions and closing call leave to the mempool.

use alloy_primitives::Bytes;
use ande_execution::{Attributes, FeeReport, ForcedInput, Listed};
use ande_primitives::fees::ClosingSpace;
use ande_txpool::{BlockRoom, PooledTransaction};

use super::{block_rules::BlockRules, forced_entries::ForcedPlan, inclusion_lists::Owed};

/// The parts of a block that are decided before the mempool's transactions.
pub(super) struct Frame {
    pub(super) attributes: Attributes,
    pub(super) rules: BlockRules,
    pub(super) forced: ForcedPlan,
    pub(super) report: Option<FeeReport>,
    pub(super) owed: Owed,
}

impl Frame {
    /// Returns the size of the forced transactions and of the closing call.
    pub(super) fn bytes(&self) -> usize {
        self.forced.bytes + if self.rules.has_fees() { self.closing().bytes } else { 0 }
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
        self.rules.has_fees()
            && self.forced.gas + gas <= room.gas
            && self.forced.bytes + bytes <= room.bytes
    }

    /// Returns the block space for mempool transactions, within the bytes of `room`.
    pub(super) fn rest_of(&self, room: BlockRoom) -> BlockRoom {
        let (bytes, gas) =
            (room.bytes.saturating_sub(self.bytes()), self.gas().saturating_sub(self.forced.gas));
        BlockRoom { bytes, gas, ..room }
    }

    /// Whether the block has a transaction as a forced one.
    pub(super) fn is_forced(&self, raw: &Bytes) -> bool {
        self.forced.inputs.iter().any(|it| matches!(it, ForcedInput::Transaction(it) if it == raw))
    }

    /// Returns the executor's orders for listed transactions in a block with this space.
    pub(super) fn listed(&self, room: BlockRoom) -> Option<Listed> {
        self.owed.listed(room.bytes.saturating_sub(self.closing().bytes))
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
