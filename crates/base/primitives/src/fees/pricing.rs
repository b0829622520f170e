//! The tip floor of a block, and the split of its tips (rules F2, F3 and F5).

use alloy_eips::eip4844::fake_exponential;
use alloy_primitives::Address;

use crate::fees::{Closing, Costs, FeeParams, FundState};

/// The gas that a transaction pays for each posted byte at least, since EIP-7623.
const GAS_PER_BYTE: u128 = 32;
/// Congestion raises the floor by at most this power of two.
const MAX_DOUBLINGS: u64 = 20;
/// The suggested tip exceeds the floor by one part in this many.
const HEADROOM: u128 = 5;
/// The unit of fixed-point numbers, and the natural logarithm of 2 in that unit.
const ONE: u128 = 1_000_000_000;
const LN_2: u128 = 693_147_180;

/// The prices of one block, in wei per gas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pricing {
    /// The parameters that apply.
    pub params: FeeParams,
    /// The floor without congestion.
    pub price: u128,
    /// The lowest effective tip of a mempool transaction.
    pub floor: u128,
    /// The tip that nodes suggest. It stays above the floor when an announced price takes effect.
    pub suggested: u128,
    /// The congestion before the block, in milliseconds.
    pub excess_ms: u64,
}

impl Pricing {
    /// Computes the prices of a block with this timestamp from the state after its parent.
    #[must_use]
    pub fn new(params: FeeParams, state: &FundState, timestamp: u64) -> Self {
        let elapsed_ms = timestamp.saturating_sub(state.closed_at).saturating_mul(1_000);
        let excess_ms = state.excess_ms.saturating_sub(elapsed_ms).min(max_excess_ms(&params));
        let announced = price_of(&params, &state.announced);
        let price = if timestamp >= state.announced.from {
            announced
        } else {
            price_of(&params, &state.current)
        };
        let congested = |price| with_congestion(price, excess_ms, params.doubling * 1_000);
        let coming = congested(price.max(announced));
        let suggested = coming + coming.div_ceil(HEADROOM);
        Self { params, price, floor: congested(price), suggested, excess_ms }
    }

    /// The part of each tip that the fund keeps. The suggested tip leaves the proposer a fifth of
    /// the price, so a proposer gains nothing from congestion.
    const fn kept_per_gas(&self) -> u128 {
        self.floor + (self.floor - self.price) / HEADROOM
    }
}

const fn max_excess_ms(params: &FeeParams) -> u64 {
    MAX_DOUBLINGS * params.doubling * 1_000
}

/// The result fits into 64 bits, so that no product with congestion overflows.
fn price_of(params: &FeeParams, costs: &Costs) -> u128 {
    let price = costs.batch / u128::from(params.batch_gas) + costs.byte / GAS_PER_BYTE;
    price.clamp(params.min_fee.into(), u64::MAX.into())
}

/// Computes `price × 2^(excess / doubling)`, with the series of EIP-4844 for the fraction.
fn with_congestion(price: u128, excess_ms: u64, doubling_ms: u64) -> u128 {
    let exponent = u128::from(excess_ms % doubling_ms) * LN_2 / u128::from(doubling_ms);
    (price * fake_exponential(ONE, exponent, ONE) / ONE) << (excess_ms / doubling_ms)
}

/// The sums of a block's transactions, from which its closing call follows.
#[derive(Clone, Copy, Debug)]
pub struct Tally {
    pricing: Pricing,
    gas: u64,
    /// Four for each byte, and one for each zero byte.
    quarter_bytes: u64,
    log_bytes: u64,
    kept: u128,
}

impl Tally {
    /// Begins a block with these prices.
    #[must_use]
    pub const fn new(pricing: Pricing) -> Self {
        Self { pricing, gas: 0, quarter_bytes: 0, log_bytes: 0, kept: 0 }
    }

    /// Adds a mempool transaction with its effective tip and the gas that it used.
    pub fn add(&mut self, raw: &[u8], tip: u128, gas: u64) {
        self.add_forced(tip, gas);
        self.gas = self.gas.saturating_add(gas);
        let zeros = raw.iter().filter(|byte| **byte == 0).count();
        self.quarter_bytes += (4 * raw.len() - 3 * zeros) as u64;
    }

    /// Adds the size of a mempool transaction's logs, which are congestion from version 2 on.
    pub const fn add_logs(&mut self, bytes: usize) {
        if self.pricing.params.version >= 2 {
            self.log_bytes += bytes as u64;
        }
    }

    /// Adds a forced transaction. It causes no congestion, because it need not pay the floor (rule
    /// F11).
    pub fn add_forced(&mut self, tip: u128, gas: u64) {
        let kept = tip.min(self.pricing.kept_per_gas()).saturating_mul(gas.into());
        self.kept = self.kept.saturating_add(kept);
    }

    /// Returns the argument of the closing call.
    #[must_use]
    pub fn closing(&self, recipient: Address) -> Closing {
        let Pricing { params, price, excess_ms, .. } = self.pricing;
        let by_gas = self.gas.saturating_mul(1_000) / params.gas_target;
        let by_bytes = self.quarter_bytes.max(2 * self.log_bytes) * 250 / params.byte_target;
        let excess = excess_ms.saturating_add(by_gas.max(by_bytes)).min(max_excess_ms(&params));
        let priced = price * u128::from(self.gas);
        Closing { recipient, gas: self.gas, excess, kept: self.kept, priced }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const GWEI: u128 = 1_000_000_000;

    /// The costs of four validators with L1 at this base fee, and blobs at a sixteenth of it.
    const fn costs(base_fee: u128, from: u64) -> Costs {
        let blob = 131_072 * base_fee / 16;
        Costs { batch: 115_000 * base_fee + blob, byte: blob / 130_048, from }
    }

    fn pricing(state: &FundState, timestamp: u64) -> Pricing {
        Pricing::new(FeeParams::default(), state, timestamp)
    }

    fn congested(excess_ms: u64) -> FundState {
        FundState { excess_ms, closed_at: 100, announced: costs(GWEI, 0), ..FundState::default() }
    }

    #[test]
    fn the_price_follows_l1_after_the_notice_and_never_falls_below_the_minimum() {
        assert_eq!(pricing(&FundState::default(), 5).floor, GWEI / 100);
        let state = FundState {
            current: costs(GWEI, 0),
            announced: costs(100 * GWEI, 160),
            ..FundState::default()
        };
        let (before, after) = (pricing(&state, 159), pricing(&state, 160));
        assert_eq!((before.floor, after.floor), (10_181_303, 1_018_130_393));
        assert!(before.suggested >= after.floor, "a suggestion must survive the change");
    }

    #[test]
    fn congestion_doubles_the_floor_decays_by_the_second_and_is_bounded() {
        let price = pricing(&congested(0), 100).floor;
        assert_eq!(pricing(&congested(240_000), 100).floor, 4 * price);
        assert_eq!(pricing(&congested(240_000), 220).floor, 2 * price);
        assert_eq!(pricing(&congested(240_000), 9_999).floor, price);
        assert_eq!(pricing(&congested(60_000), 100).floor * 10_000 / price, 14_142);
        assert_eq!(pricing(&congested(u64::MAX), 100).floor, price << 20);
    }

    #[test]
    fn a_block_adds_the_larger_of_its_gas_and_its_bytes_and_forced_gas_adds_nothing() {
        let excess = |raw: &[u8], gas| {
            let mut tally = Tally::new(pricing(&congested(500), 100));
            tally.add(raw, GWEI, gas);
            tally.add_forced(0, 1_000_000_000);
            tally.closing(Address::ZERO).excess
        };
        assert_eq!(excess(&[1; 32_000], 20_000_000), 2_500);
        assert_eq!(excess(&vec![1; 96_000], 20_000_000), 3_500);
        assert_eq!(excess(&vec![0; 96_000], 0), 1_250);
    }

    proptest! {
        #[test]
        fn the_proposer_gets_a_fifth_of_the_price_however_congested_the_chain_is(
            excess_ms in 0..3_000_000_u64,
        ) {
            let pricing = pricing(&congested(excess_ms), 100);
            let proposers = |tip| {
                let mut tally = Tally::new(pricing);
                tally.add(&[1], tip, 1);
                tip - tally.closing(Address::ZERO).kept
            };
            prop_assert_eq!(proposers(pricing.floor), 0);
            prop_assert!(proposers(pricing.suggested).abs_diff(pricing.price / 5) <= 2);
        }

        #[test]
        fn the_floor_rises_with_congestion_and_no_state_overflows(
            (batch, byte) in (0..1_u128 << 96, 0..1_u128 << 96),
            excess_ms in 0..3_000_000_u64,
            tip: u128,
            gas: u64,
        ) {
            let announced = Costs { batch, byte, from: 0 };
            let at = |excess_ms| pricing(&FundState { announced, ..congested(excess_ms) }, 100);
            prop_assert!(at(excess_ms).floor <= at(excess_ms + 1).floor);
            let mut tally = Tally::new(at(excess_ms));
            tally.add(&[1], tip.max(at(excess_ms).floor), gas);
            let closing = tally.closing(Address::ZERO);
            prop_assert!(closing.priced <= closing.kept);
        }
    }
}
