//! What transactions cost: suggestions and history.

use std::sync::Arc;

use alloy::{
    consensus::Transaction as _,
    eips::{eip1559::BaseFeeParams, eip7840::BlobParams},
    rpc::types::FeeHistory,
};
use alloy_primitives::{U64, U256};
use ande_execution::{IndexedReceipts, is_full};
use ande_primitives::Height;

use super::args::{Args, missing};
use crate::{
    RpcError,
    chain::{Body, Reference, envelope},
    context::Context,
    fee_cache::{LeastTip, Paid},
};

/// Most blocks of one history, as in geth.
const MAX_BLOCKS: u64 = 1024;
/// Most percentiles of one history, as in geth.
const MAX_PERCENTILES: usize = 100;
/// Blocks whose tips the suggestion follows, as in geth.
const SAMPLED_BLOCKS: u64 = 20;
/// Lowest tips taken from each of them.
const SAMPLES: usize = 3;
/// Tips below this are no samples, as in geth: Foundry offers 1 wei where it sees none. Closing
/// calls and deposits have no tip, so this excludes them too.
const LOWEST_SAMPLE: u128 = 2;
/// Percentile of the samples that is suggested.
const PERCENTILE: usize = 60;
/// Highest suggestion from samples in wei, as in geth. The floor is not limited.
const MAX_TIP: u128 = 500_000_000_000;

/// What was paid in a block, ascending by tip.
async fn paid(context: &Context, number: u64) -> Result<Arc<[Paid]>, RpcError> {
    if let Some(paid) = context.fees.paid.lock().get(&number) {
        return Ok(paid.clone());
    }
    let _block = context.block_reads.acquire().await;
    let body = context.body(Height(number)).await?.ok_or_else(RpcError::header_not_found)?;
    let receipts = context.indexed_receipts(number).await?;
    let paid = context.heavy_reads.run(move || tips(&body, &receipts)).await?;
    context.fees.paid.lock().put(number, paid.clone());
    Ok(paid)
}

fn tips(body: &Body, receipts: &IndexedReceipts) -> Result<Arc<[Paid]>, RpcError> {
    let base_fee = body.sealed.header.base_fee_per_gas.unwrap_or_default();
    let paid = body
        .transactions
        .iter()
        .zip(receipts.iter())
        .map(|(raw, receipt)| {
            let tip = envelope(raw)?.effective_tip_per_gas(base_fee).unwrap_or_default();
            Ok((tip, receipt?.gas_used))
        })
        .collect::<Result<Vec<_>, RpcError>>()?;
    Ok(Paid::list(paid))
}

/// Returns the tip that gets a transaction into a block in time.
pub(super) async fn suggested_tip(context: &Context) -> Result<u128, RpcError> {
    let least = LeastTip::read(context).await?;
    Ok(sampled_tip(context, least.has_floor).await?.max(least.tip))
}

/// geth's gas price oracle, except that an empty block counts as the default tip and not as the
/// last suggestion, so that the suggestion falls again. With a floor, a block that is not full
/// counts as zero: its tips show an earlier floor, not competition (rule F12).
async fn sampled_tip(context: &Context, has_floor: bool) -> Result<u128, RpcError> {
    let latest = context.heads().latest.0;
    if let Some((key, tip)) = *context.fees.sampled.lock()
        && key == (latest, has_floor)
    {
        return Ok(tip);
    }
    let first = latest.saturating_sub(SAMPLED_BLOCKS - 1).max(1);
    let default_tip = if has_floor { 0 } else { context.services.limits.default_tip.into() };
    let mut samples = Vec::new();
    for number in first..=latest {
        let paid = match sampled_block(context, number, has_floor).await {
            // A node that began with a state has no receipts before it.
            Err(RpcError::Pruned(_)) => continue,
            paid => paid?,
        };
        let mut tips = paid.iter().map(|paid| paid.tip).filter(|tip| *tip >= LOWEST_SAMPLE);
        samples.push(tips.next().unwrap_or(default_tip));
        samples.extend(tips.take(SAMPLES - 1));
    }
    let tip = percentile(&mut samples).unwrap_or(default_tip).min(MAX_TIP);
    *context.fees.sampled.lock() = Some(((latest, has_floor), tip));
    Ok(tip)
}

/// Returns the transactions of a block whose tips say something about the next block.
async fn sampled_block(
    context: &Context,
    number: u64,
    has_floor: bool,
) -> Result<Arc<[Paid]>, RpcError> {
    if !has_floor {
        return paid(context, number).await;
    }
    if !context.sealed(Height(number)).await?.is_some_and(|sealed| is_full(&sealed.header)) {
        return Ok(Arc::default());
    }
    let paid = paid(context, number).await?;
    let (ignored, sampled) = paid.split_at(paid.partition_point(|paid| paid.tip < LOWEST_SAMPLE));
    let ignored_gas = ignored.last().map_or(0, |paid| paid.cumulative_gas);
    let rebased = |paid: &Paid| Paid { cumulative_gas: paid.cumulative_gas - ignored_gas, ..*paid };
    Ok(sampled.iter().map(rebased).collect())
}

fn percentile(samples: &mut [u128]) -> Option<u128> {
    samples.sort_unstable();
    let last = samples.len().checked_sub(1)?;
    samples.get(last * PERCENTILE / 100).copied()
}

pub(crate) async fn max_priority_fee(context: Arc<Context>, _: Args) -> Result<U256, RpcError> {
    suggested_tip(&context).await.map(U256::from)
}

pub(crate) async fn gas_price(context: Arc<Context>, _: Args) -> Result<U256, RpcError> {
    suggested_price(&context).await.map(U256::from)
}

/// Returns a gas price that suffices for the next block, and for `eth_call` in the latest one.
pub(super) async fn suggested_price(context: &Context) -> Result<u128, RpcError> {
    let tip = suggested_tip(context).await?;
    let next = context.evm()?.next_base_fee();
    let head = context.sealed(context.heads().latest).await?;
    let latest = head.and_then(|sealed| sealed.header.base_fee_per_gas).unwrap_or_default();
    Ok(tip.saturating_add(u128::from(next.max(latest))))
}

/// Returns the base fee of the next block.
pub(crate) async fn base_fee(context: Arc<Context>, _: Args) -> Result<U64, RpcError> {
    Ok(U64::from(context.evm()?.next_base_fee()))
}

pub(crate) async fn blob_base_fee(context: Arc<Context>, _: Args) -> Result<U64, RpcError> {
    let head = context.sealed(context.heads().latest).await?;
    let fee = head.and_then(|sealed| sealed.header.next_block_blob_fee(BlobParams::cancun()));
    Ok(U64::from(fee.unwrap_or(1)))
}

pub(crate) async fn fee_history(context: Arc<Context>, args: Args) -> Result<FeeHistory, RpcError> {
    let count = args.number(0)?.ok_or_else(|| missing(0))?;
    let newest = args.block(1)?;
    let percentiles: Option<Vec<f64>> = args.optional(2)?;
    check_percentiles(percentiles.as_deref().unwrap_or_default())?;
    let latest = context.heads().latest.0;
    let last = match context.eth_height(newest).await? {
        Some(height) => height.0,
        None => {
            let asked = match newest {
                Reference::Block(tag) => tag.as_number().unwrap_or_default(),
                Reference::Hash(_) => return Err(RpcError::header_not_found()),
            };
            return Err(RpcError::Failed(format!(
                "request beyond head block: requested {asked}, head {latest}"
            )));
        }
    };
    let count = count.min(MAX_BLOCKS).min(last.saturating_add(1));
    if count == 0 {
        return Ok(FeeHistory::default());
    }
    let oldest = last + 1 - count;
    let headers = context.sealed_range(oldest..=last).await?;
    let mut history = FeeHistory { oldest_block: oldest, ..FeeHistory::default() };
    for sealed in &headers {
        let header = &sealed.header;
        history.base_fee_per_gas.push(header.base_fee_per_gas.unwrap_or_default().into());
        history.gas_used_ratio.push(ratio(header.gas_used, header.gas_limit));
        history
            .base_fee_per_blob_gas
            .push(header.blob_fee(BlobParams::cancun()).unwrap_or_default());
        history.blob_gas_used_ratio.push(ratio(
            header.blob_gas_used.unwrap_or_default(),
            BlobParams::cancun().max_blob_gas_per_block(),
        ));
    }
    if let Some(newest) = headers.last() {
        let next = newest.header.next_block_base_fee(BaseFeeParams::ethereum());
        history.base_fee_per_gas.push(next.unwrap_or_default().into());
        let next = newest.header.next_block_blob_fee(BlobParams::cancun());
        history.base_fee_per_blob_gas.push(next.unwrap_or_default());
    }
    if let Some(percentiles) = percentiles.filter(|percentiles| !percentiles.is_empty()) {
        // Clients derive their tip from the rewards, so none may be too low for the next block.
        let LeastTip { tip, has_floor } = LeastTip::read(&context).await?;
        let least = if has_floor { suggested_tip(&context).await? } else { tip };
        let mut rows = Vec::with_capacity(headers.len());
        for sealed in &headers {
            let paid = match sealed.header.gas_used {
                0 => Arc::default(),
                _ => sampled_block(&context, sealed.header.number, has_floor).await?,
            };
            rows.push(rewards(&paid, &percentiles).into_iter().map(|tip| tip.max(least)).collect());
        }
        history.reward = Some(rows);
    }
    Ok(history)
}

fn check_percentiles(percentiles: &[f64]) -> Result<(), RpcError> {
    let invalid = |text: String| Err(RpcError::Failed(format!("invalid reward percentile{text}")));
    if percentiles.len() > MAX_PERCENTILES {
        return invalid(format!(": over the query limit {MAX_PERCENTILES}"));
    }
    let mut before = None;
    for (index, percentile) in percentiles.iter().enumerate() {
        if !(0.0..=100.0).contains(percentile) {
            return invalid(format!(": {percentile:.6}"));
        }
        if let Some(before) = before.filter(|before| before >= &percentile) {
            return invalid(format!(": #{}:{before:.6} >= #{index}:{percentile:.6}", index - 1));
        }
        before = Some(percentile);
    }
    Ok(())
}

/// Tips at percentiles of the gas of a block.
fn rewards(paid: &[Paid], percentiles: &[f64]) -> Vec<u128> {
    let Some(last) = paid.last() else { return vec![0; percentiles.len()] };
    let tip_at = |percentile: &f64| {
        let threshold = (last.cumulative_gas as f64 * percentile / 100.0) as u64;
        paid.get(paid.partition_point(|paid| paid.cumulative_gas < threshold)).unwrap_or(last).tip
    };
    percentiles.iter().map(tip_at).collect()
}

fn ratio(used: u64, limit: u64) -> f64 {
    if limit == 0 { 0.0 } else { used as f64 / limit as f64 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rewards_follow_the_gas() {
        let paid = Paid::list(vec![(10, 20), (1, 30), (2, 50)]);
        let at = |percentiles: &[f64]| rewards(&paid, percentiles);
        assert_eq!(at(&[0.0, 30.0, 31.0, 80.0, 81.0, 100.0]), [1, 1, 2, 2, 10, 10]);
        assert_eq!(at(&[100.0]), [10]);
        assert_eq!(rewards(&[], &[50.0]), [0]);
    }

    #[test]
    fn percentiles_are_checked_as_in_geth() {
        assert!(check_percentiles(&[]).is_ok());
        assert!(check_percentiles(&[0.0, 50.0, 100.0]).is_ok());
        let error = |percentiles: &[f64]| check_percentiles(percentiles).unwrap_err().to_string();
        assert_eq!(error(&[101.0]), "invalid reward percentile: 101.000000");
        assert_eq!(error(&[-1.0]), "invalid reward percentile: -1.000000");
        assert_eq!(error(&[f64::NAN]), "invalid reward percentile: NaN");
        assert_eq!(error(&[50.0, 10.0]), "invalid reward percentile: #0:50.000000 >= #1:10.000000");
        let many: Vec<f64> = (0..101).map(|n| f64::from(n) / 2.0).collect();
        assert_eq!(error(&many), "invalid reward percentile: over the query limit 100");
    }

    #[test]
    fn the_suggestion_is_a_percentile() {
        assert_eq!(percentile(&mut []), None);
        assert_eq!(percentile(&mut [5]), Some(5));
        assert_eq!(percentile(&mut [9, 1, 5]), Some(5));
        assert_eq!(percentile(&mut (0..=100).collect::<Vec<_>>()), Some(60));
    }
}
