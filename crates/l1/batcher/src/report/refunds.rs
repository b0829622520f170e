//! The refund of each L1 transaction (rule F8).

use std::{cmp::Reverse, collections::BTreeMap};

use alloy_primitives::{Address, B256, aliases::U96};
use ande_batch_codec::TRANSACTION_BLOBS;
use ande_contracts::AndeSequencerCoordinator::stageBlobsCall;
use ande_l1::{Prices, find_staging};
use ande_primitives::{
    BatchHeader, EpochSet,
    fees::{Cursor, MAX_REFUNDS, Refund},
};

use super::{
    Reading,
    calls::{Call, is_exactly},
    spending::Spending,
};
use crate::{
    BatcherError, DaCost, attempt,
    ledger::blocks_of,
    paid::Paid,
    submission::{Submission, SubmittedData},
};

/// A poster's bounty is one part in this many of its cost.
const BOUNTY: u128 = 8;
/// Number of L1 blocks before the last staging of a group of blobs in which other stagings count.
const STAGING_LOOKBACK_BLOCKS: u64 = 256;

/// The refunds of one report.
#[derive(Clone)]
pub(super) struct Refunds {
    amounts: BTreeMap<Address, u128>,
    pub(super) recorded_at: u64,
    pub(super) attested_at: u64,
}

impl Refunds {
    const fn after(cursor: &Cursor) -> Self {
        let Cursor { recorded_at, attested_at, .. } = *cursor;
        Self { amounts: BTreeMap::new(), recorded_at, attested_at }
    }

    fn add(&mut self, to: Address, amount: u128) {
        if amount != 0 {
            let sum = self.amounts.entry(to).or_default();
            *sum = sum.saturating_add(amount);
        }
    }

    /// Returns as many refunds as a report holds, the largest first.
    pub(super) fn largest(&self) -> Vec<Refund> {
        let refund = |(to, amount): (&Address, &u128)| Refund {
            to: *to,
            amount: U96::saturating_from(*amount),
        };
        let mut refunds: Vec<_> = self.amounts.iter().map(refund).collect();
        refunds.sort_by_key(|refund| Reverse(refund.amount));
        refunds.truncate(MAX_REFUNDS);
        refunds
    }
}

impl Reading<'_> {
    /// Returns the refunds for the L1 blocks from `first` to `last`, and the first block of the next
    /// report. The refunds end before a block whose accounts do not fit into the report.
    pub(super) async fn refunds(
        &self,
        cursor: &Cursor,
        first: u64,
        last: u64,
    ) -> Result<(Refunds, u64), BatcherError> {
        let mut refunds = Refunds::after(cursor);
        let (mut before, mut block) = (refunds.clone(), first);
        for transaction in self.transactions(first, last).await? {
            // While fees were off, the proposers kept all tips.
            if transaction.block.timestamp < self.params.resumed_at {
                continue;
            }
            if transaction.block.number > block {
                (before, block) = (refunds.clone(), transaction.block.number);
            }
            self.refund(&transaction, &mut refunds).await?;
            if refunds.amounts.len() > MAX_REFUNDS && block > first {
                return Ok((before, block));
            }
        }
        Ok((refunds, last + 1))
    }

    /// Adds the refund that a transaction earns, if any.
    async fn refund(
        &self,
        transaction: &Spending,
        refunds: &mut Refunds,
    ) -> Result<(), BatcherError> {
        let is_member =
            self.members.is_some_and(|set| set.committee.get(transaction.beneficiary).is_some());
        // The bridge takes any number of records, so their refunds have a rate limit.
        let take_turn = |last: &mut u64| {
            let time = transaction.block.timestamp;
            let is_due = time >= last.saturating_add(self.bridge.record_interval());
            *last = if is_due { time } else { *last };
            is_due
        };
        let is_refunded = match self.call_of(transaction) {
            Some(Call::Batch(batch)) => {
                return self.refund_batch(transaction, &batch, refunds).await;
            }
            Some(Call::OfEpoch) => is_member,
            Some(Call::Attest) => is_member && take_turn(&mut refunds.attested_at),
            Some(Call::Record) => is_member && take_turn(&mut refunds.recorded_at),
            None => false,
        };
        if is_refunded {
            refunds.add(transaction.beneficiary, transaction.cost(self.params.max_l1_tip, 0));
        }
        Ok(())
    }

    async fn refund_batch(
        &self,
        transaction: &Spending,
        batch: &Submission,
        refunds: &mut Refunds,
    ) -> Result<(), BatcherError> {
        let (cost, mut poster) = (self.batch_cost(transaction, batch), transaction.beneficiary);
        if self.is_late {
            refunds.add(poster, cost);
        } else {
            let BatchHeader { era, epoch, .. } = batch.header;
            let set = self.ledger.store().set_in(era, epoch).await?;
            let set = set.ok_or(BatcherError::MissingSet(epoch))?;
            if let Some(owner) = attempt::poster(&set.committee, batch.qc.attempt)
                && batch.qc.bitmap.count_ones() <= max_signatures(&set)
            {
                // With a bounty on the cost alone, a validator would gain from posting its own data
                // while the floor lags behind L1.
                let bounty = cost.min(self.paid_by(&batch.header).await?) / BOUNTY;
                poster = owner.signer;
                refunds.add(poster, cost.saturating_add(bounty));
            }
        }
        let SubmittedData::Blobs(hashes) = &batch.data else { return Ok(()) };
        let staged = &hashes[..hashes.len().saturating_sub(transaction.blobs)];
        for group in staged.chunks(TRANSACTION_BLOBS) {
            if let Some(staging) = self.staging(group, poster, transaction.block.number).await? {
                refunds.add(staging.beneficiary, staging.cost(self.params.max_l1_tip, group.len()));
            }
        }
        Ok(())
    }

    /// Returns the cost of the transaction that submitted a batch, with its data at the cheaper place.
    fn batch_cost(&self, transaction: &Spending, batch: &Submission) -> u128 {
        let (max_tip, signatures) = (self.params.max_l1_tip, batch.qc.bitmap.count_ones());
        let (hashes, data) = match &batch.data {
            SubmittedData::Calldata(data) => (&[][..], DaCost::new(data, signatures)),
            SubmittedData::Blobs(hashes) => {
                (&hashes[..], DaCost::of_size(batch.da.size as usize, signatures))
            }
            SubmittedData::Layer => (&[][..], DaCost::of_size(0, signatures)),
        };
        let blob_fee = self.base_fees.and_then(|fees| fees.blob_fee(transaction.block.number));
        let overpaid = blob_fee.map_or(0, |blob_gas| {
            let (gas, is_amsterdam) =
                (transaction.refunded_price(max_tip), transaction.block.is_amsterdam);
            data.overpaid(batch.da.kind, &Prices { gas, blob_gas, is_amsterdam })
        });
        transaction.cost(max_tip, hashes.len()).saturating_sub(overpaid)
    }

    /// Returns the transaction that is refunded for staging a group of blobs: the poster's own, or
    /// else the first. Nobody can therefore take the refund away by staging the group again.
    async fn staging(
        &self,
        group: &[B256],
        poster: Address,
        before: u64,
    ) -> Result<Option<Spending>, BatcherError> {
        let found = find_staging(self.client, self.coordinators, group, before).await?;
        let Some((_, last)) = found else { return Ok(None) };
        let (filter, first) =
            (self.coordinators.stagings_of(group), last.saturating_sub(STAGING_LOOKBACK_BLOCKS));
        let mut stagings = self.emitters(&filter, first, last).await?;
        stagings.retain(|it| {
            let is_direct = it.to.is_some_and(|to| self.coordinators.all().contains(&to));
            is_direct && !it.has_lists && is_exactly::<stageBlobsCall>(&it.input)
        });
        Ok(stagings.into_iter().min_by_key(|it| it.beneficiary != poster))
    }

    /// Returns the wei that a batch's blocks paid the fund.
    async fn paid_by(&self, header: &BatchHeader) -> Result<u128, BatcherError> {
        let blocks = blocks_of(self.ledger.store(), header).await?;
        let blocks = blocks
            .filter(|it| it.first().is_some_and(|first| first.height() == header.start_height));
        let blocks = blocks.ok_or(BatcherError::MissingBlock(header.start_height))?;
        let closings =
            blocks.iter().filter_map(|block| Paid::from_block(self.ledger.fees(), block)?.closing);
        Ok(closings.fold(0, |sum: u128, closing| sum.saturating_add(closing.kept)))
    }
}

/// Returns the most signatures that a poster needs: those of the lightest members that are a quorum.
pub(super) fn max_signatures(set: &EpochSet) -> usize {
    let mut weights: Vec<u64> =
        set.committee.members().iter().map(|member| member.weight).collect();
    weights.sort_unstable();
    let (total, mut sum) = (set.committee.total_weight(), 0);
    let is_enough = |weight: &u64| {
        sum += weight;
        set.quorum.is_reached(sum, total)
    };
    weights.iter().position(is_enough).map_or(weights.len(), |index| index + 1)
}
