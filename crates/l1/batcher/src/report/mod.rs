//! Reads the next fee report from L1: the prices of a range of final blocks, and the refunds for
//! what validators spent in them (rules F6 and F8 of `docs/spec/fees.md`).
//!
//! Every validator must get the same report, so it depends only on final L1 blocks, on certified
//! blocks and on stored validator sets.

mod calls;
mod fee_history;
mod refunds;
mod spending;

use alloy_primitives::{Address, aliases::U96};
use ande_l1::{BridgeView, Coordinators, L1Block, L1Client, L1Error, L1View, Prices};
use ande_primitives::{
    EpochSet, Height,
    fees::{Cursor, FeeParams, Report},
};

use self::fee_history::BaseFees;
use crate::{BatcherError, DaCost, Ledger};

/// Seconds of L1 time after which a report is late. A late report needs nothing but L1's headers,
/// logs and receipts, so validators agree on it even if they lack fee history, blocks or sets.
const LATE_AFTER: u64 = 3 * 3_600;
/// A late report covers this many ranges where it can, so that a long gap closes quickly.
const LATE_RANGES: u64 = 32;

/// Reads fee reports with quorum reads.
#[derive(Clone, Debug)]
pub struct ReportReader {
    client: L1Client,
    ledger: Ledger,
    consensus: Address,
}

/// The inputs of one report.
struct Reading<'a> {
    client: &'a L1Client,
    ledger: &'a Ledger,
    params: &'a FeeParams,
    consensus: Address,
    coordinators: &'a Coordinators,
    bridge: &'a BridgeView,
    /// The validator set at the previous report, whose members get refunds for maintenance calls.
    /// `None` for the first report and for a late one.
    members: Option<&'a EpochSet>,
    /// `None` for a late report, and if the endpoints lack the history.
    base_fees: Option<&'a BaseFees>,
    is_late: bool,
}

impl ReportReader {
    /// Creates a reader for the chain of this consensus contract.
    #[must_use]
    pub fn new(client: &L1Client, ledger: Ledger, consensus: Address) -> Self {
        Self { client: client.by_majority(), ledger, consensus }
    }

    /// Returns the first L1 block of the next report, or `None` while its range is not final. The
    /// first report after fees were switched on covers the newest final range.
    #[must_use]
    pub fn first_block(params: &FeeParams, cursor: &Cursor, view: &L1View) -> Option<u64> {
        let (count, end) = (params.report_blocks, view.final_block + 1);
        match cursor.next_block {
            0 => Some((end / count).checked_sub(1)? * count),
            next => (next.saturating_add(count) <= end).then_some(next),
        }
    }

    /// Reads the report that begins with the L1 block `first`. Returns `None` until the view has the
    /// bridge.
    ///
    /// # Errors
    /// L1 cannot be read, or this node lacks a block or a validator set.
    pub async fn read(
        &self,
        first: u64,
        params: &FeeParams,
        cursor: &Cursor,
        view: &L1View,
    ) -> Result<Option<Report>, BatcherError> {
        let Some(bridge) = &view.bridge else { return Ok(None) };
        let (last, is_late) =
            self.last_block(first, params.report_blocks, view.final_block).await?;
        let (mut members, mut base_fees) = (None, None);
        if !is_late {
            base_fees = BaseFees::read(&self.client, first, last.number).await?;
            if cursor.next_block != 0 {
                let set = self.ledger.store().set_at(Height(cursor.height)).await?;
                members = Some(set.ok_or(BatcherError::MissingBlock(Height(cursor.height)))?);
            }
        }
        let reading = Reading {
            client: &self.client,
            ledger: &self.ledger,
            params,
            consensus: self.consensus,
            coordinators: &view.coordinators,
            bridge,
            members: members.as_deref(),
            base_fees: base_fees.as_ref(),
            is_late,
        };
        let (refunds, next_block) = reading.refunds(cursor, first, last.number).await?;
        let (base_fee, blob_fee) = base_fees.as_ref().map(BaseFees::means).unwrap_or_default();
        let prices = Prices { gas: base_fee, blob_gas: blob_fee, is_amsterdam: last.is_amsterdam };
        let signatures = members.as_deref().map_or(0, refunds::max_signatures);
        let (batch, byte) = DaCost::per_batch_and_byte(signatures, &prices);
        // Only a report with prices ends the time in which a report may begin anywhere.
        let has_prices = base_fees.is_some() || cursor.next_block == 0;
        Ok(Some(Report {
            firstBlock: first,
            nextBlock: next_block,
            baseFee: U96::saturating_from(base_fee),
            blobFee: U96::saturating_from(blob_fee),
            // A cost of zero means that the report has no prices.
            batchCost: U96::saturating_from(batch.max(has_prices.into())),
            byteCost: U96::saturating_from(byte),
            recordedAt: refunds.recorded_at,
            attestedAt: refunds.attested_at,
            refunds: refunds.largest(),
        }))
    }

    /// Returns the last L1 block of the report, and whether the report is late.
    async fn last_block(
        &self,
        first: u64,
        count: u64,
        final_block: u64,
    ) -> Result<(L1Block, bool), L1Error> {
        let late_before =
            block(&self.client, final_block).await?.timestamp.saturating_sub(LATE_AFTER);
        let last = block(&self.client, first + count - 1).await?;
        if last.timestamp >= late_before {
            return Ok((last, false));
        }
        let far = first + LATE_RANGES * count - 1;
        if far > final_block {
            return Ok((last, true));
        }
        let far = block(&self.client, far).await?;
        Ok((if far.timestamp < late_before { far } else { last }, true))
    }
}

async fn block(client: &L1Client, number: u64) -> Result<L1Block, L1Error> {
    client.block(number.into()).await?.ok_or_else(|| L1Error::UnknownBlock(number.to_string()))
}
