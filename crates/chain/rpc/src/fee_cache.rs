//! The cache of the tips that recent blocks have paid.

use std::{num::NonZeroUsize, sync::Arc};

use ande_primitives::fees::FeeSchedule;
use lru::LruCache;
use parking_lot::Mutex;

/// Blocks whose tips are kept.
const CACHED_BLOCKS: NonZeroUsize = NonZeroUsize::MIN.saturating_add(63);

/// One transaction in a list that ascends by tip.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Paid {
    pub(crate) tip: u128,
    /// The gas of this transaction and of those before it in the list.
    pub(crate) cumulative_gas: u64,
}

impl Paid {
    /// Makes the list from the tip and the gas of each transaction.
    pub(crate) fn list(mut transactions: Vec<(u128, u64)>) -> Arc<[Self]> {
        transactions.sort_unstable();
        let mut cumulative_gas = 0;
        let paid = transactions.into_iter().map(|(tip, gas)| {
            cumulative_gas += gas;
            Self { tip, cumulative_gas }
        });
        paid.collect()
    }
}

/// The lower bound of every suggestion.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LeastTip {
    /// In wei per gas.
    pub(crate) tip: u128,
    /// Whether the fee rules apply to the next block.
    pub(crate) has_floor: bool,
}

/// Everything that a [`LeastTip`] depends on.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct FeeInputs {
    pub(crate) head: u64,
    /// The Unix time in seconds.
    pub(crate) now: u64,
    pub(crate) schedule: FeeSchedule,
}

/// Tips of blocks, which never change, the last result of sampling them, and the last lower bound.
#[derive(Debug)]
pub(crate) struct FeeCache {
    pub(crate) paid: Mutex<LruCache<u64, Arc<[Paid]>>>,
    /// By the latest block and by whether fees are on.
    pub(crate) sampled: Mutex<Option<((u64, bool), u128)>>,
    pub(crate) least: Mutex<Option<(FeeInputs, LeastTip)>>,
}

impl Default for FeeCache {
    fn default() -> Self {
        let paid = Mutex::new(LruCache::new(CACHED_BLOCKS));
        Self { paid, sampled: Mutex::default(), least: Mutex::default() }
    }
}
