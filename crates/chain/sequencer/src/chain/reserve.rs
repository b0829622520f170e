//! The reserve, which keeps slow transactions from crowding out others.
//!
//! Slow transactions use up a block's time with so little gas that prices hardly react, and one wei
//! more than the suggested tip puts them first. After such a block the proposer therefore reserves a
//! part of the next block's time for the transactions that have waited longest for their size. The
//! order of the block stays the same: once the time is up, the executor skips all other transactions.
//!
//! The sender of slow transactions may get some of them into the reserve, where they run first. The
//! reserve is therefore limited in gas, so that its time normally lasts until the lowest tip.

use std::time::Duration;

use super::pace::LITTLE_GAS;

/// A rate that even the slowest precompile exceeds on a current CPU.
const SAFE_GAS_PER_SECOND: f64 = 25e6;
/// The reserve grows by this fraction with each block that needs it and has time for it.
const GROWTH: u64 = 8;

/// The measurements of a block that this node has built.
#[derive(Clone, Copy, Debug)]
pub(super) struct Built {
    /// Whether the block has used so much gas that prices rise.
    pub(super) is_full: bool,
    /// Whether the block ran out of time or left out selected transactions, for example because of
    /// its logs.
    pub(super) ended_early: bool,
    /// The compute gas of the transactions that were selected for the reserve.
    pub(super) reserved_gas: u64,
    /// Whether the block includes all of those transactions.
    pub(super) has_all_reserved: bool,
}

/// Returns the compute gas of the next block's reserve, or `None` if that block needs no reserve.
/// `gas` was the value for the `built` block, and `time` is the duration of a reserve.
///
/// The gas grows while the reserved transactions are quick. If they are not, it falls at once to
/// what fits into `time` at the slowest rate, and then by halves on a CPU that is slower still.
pub(super) fn next_gas(gas: Option<u64>, time: Duration, built: Built) -> Option<u64> {
    // A full block neither starts nor ends the reserve. Otherwise a sender could alternate between
    // slow blocks without a reserve and full blocks without gas for it, and prices would not rise.
    if built.is_full {
        return gas;
    }
    let safe = safe_gas(time);
    let next = match gas {
        None => safe,
        Some(gas) if !built.has_all_reserved => safe.min(gas / 2),
        Some(gas) if built.reserved_gas >= gas / 2 => gas.saturating_add(gas / GROWTH),
        Some(gas) => gas,
    };
    built.ended_early.then_some(next.max(LITTLE_GAS))
}

/// Returns the compute gas that fits into a reserve of this duration at the slowest rate. No single
/// transaction of the reserve may have more, because nothing could interrupt it.
pub(super) fn safe_gas(time: Duration) -> u64 {
    ((time.as_secs_f64() * SAFE_GAS_PER_SECOND) as u64).max(LITTLE_GAS)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIME: Duration = Duration::from_millis(200);
    const SLOW: Built =
        Built { is_full: false, ended_early: true, reserved_gas: 0, has_all_reserved: true };

    #[test]
    fn only_a_block_that_ends_early_is_followed_by_a_reserve() {
        assert_eq!(next_gas(None, TIME, SLOW), Some(5_000_000));
        let quick = Built { ended_early: false, ..SLOW };
        assert_eq!([None, Some(5_000_000)].map(|gas| next_gas(gas, TIME, quick)), [None; 2]);
    }

    #[test]
    fn a_full_block_neither_starts_nor_ends_the_reserve() {
        let full = Built { is_full: true, has_all_reserved: false, ..SLOW };
        for gas in [None, Some(8_000_000)] {
            assert_eq!(next_gas(gas, TIME, full), gas);
        }
    }

    #[test]
    fn the_reserve_grows_with_demand_and_shrinks_when_its_time_runs_out() {
        let next = |gas, built| next_gas(Some(gas), TIME, built).unwrap();
        assert_eq!(next(8_000_000, SLOW), 8_000_000);
        assert_eq!(next(8_000_000, Built { reserved_gas: 7_000_000, ..SLOW }), 9_000_000);
        let cut = Built { has_all_reserved: false, ..SLOW };
        let shrunk = [90_000_000, 5_000_000, LITTLE_GAS].map(|gas| next(gas, cut));
        assert_eq!(shrunk, [5_000_000, 2_500_000, LITTLE_GAS]);
    }
}
