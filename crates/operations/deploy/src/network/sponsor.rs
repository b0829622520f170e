//! The table `[sponsor]` of `network.toml`.

use alloy::primitives::{U256, aliases::U96};
use ande_contracts::AndeSponsor::SponsorTerms;

use super::{file::Sponsor, source::Source, spec::HOUR};

/// The fee of an empty forced queue in wei: `FORCED_BASE_FEE` of the coordinator.
const QUEUE_FEE: u64 = 100_000_000_000_000;
/// Validators get half of the queue's fee. If a call cost less, they could profit from the pot.
const MIN_COST_BPS: u16 = 5_000;
/// An idle chain with the default heartbeat makes these blocks within the default delay.
const DELAY_BLOCKS: u32 = 16;

/// Returns the terms of an empty table.
fn default_terms() -> SponsorTerms {
    SponsorTerms {
        delay: 300,
        delayBlocks: DELAY_BLOCKS,
        maxAge: HOUR as u32,
        minCostBps: MIN_COST_BPS,
        maxFee: U96::from(2 * QUEUE_FEE),
        dailyLimit: U96::from(100 * QUEUE_FEE),
    }
}

/// Checks the terms of the network's `AndeSponsor`.
pub(super) fn terms(source: &Source, table: &Sponsor) -> SponsorTerms {
    let usual = default_terms();
    let delay = table.delay_seconds.unwrap_or(usual.delay.into());
    let (fee_key, limit_key) = ("sponsor.max_fee_ether", "sponsor.daily_limit_ether");
    let max_fee = source.amount(fee_key, table.max_fee_ether.as_ref(), Some(usual.maxFee.to()));
    let daily_limit =
        source.amount(limit_key, table.daily_limit_ether.as_ref(), Some(usual.dailyLimit.to()));
    if max_fee < U256::from(QUEUE_FEE) {
        source.problem(fee_key, "must be at least 0.0001, the lowest fee of the forced queue");
    }
    if daily_limit < max_fee || daily_limit.bit_len() > 96 {
        source.problem(limit_key, format!("must be from {fee_key} to 79 billion"));
    }
    SponsorTerms {
        delay: source.number("sponsor.delay_seconds", delay, 60..=HOUR) as u32,
        maxFee: U96::saturating_from(max_fee),
        dailyLimit: U96::saturating_from(daily_limit),
        ..usual
    }
}
