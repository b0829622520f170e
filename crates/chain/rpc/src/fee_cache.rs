//! The cache of the tips that recent blocks have paid.

use std::{num::NonZeroUsize, sync::Arc};

use lru::LruCache;
use parking_lot::Mutex;

/// Blocks whose tips are kept.
const CACHED_BLOCKS: NonZeroUsize = NonZeroUsize::MIN.saturating_add(63);

/// Tip and gas of one transaction, ordered by tip.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Paid {
    pub(crate) tip: u128,
    pub(crate) gas: u64,
}

/// Tips of blocks, which never change, and the last result of sampling them.
#[derive(Debug)]
pub(crate) struct FeeCache {
    pub(crate) paid: Mutex<LruCache<u64, Arc<[Paid]>>>,
    /// By the latest block and by whether fees are on.
    pub(crate) sampled: Mutex<Option<((u64, bool), u128)>>,
}

impl Default for FeeCache {
    fn default() -> Self {
        Self { paid: Mutex::new(LruCache::new(CACHED_BLOCKS)), sampled: Mutex::default() }
    }
}
