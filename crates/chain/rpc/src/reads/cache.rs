//! A cache of something that is read for a whole block, bounded in bytes.

use std::time::Duration;

use lru::LruCache;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::Quota;

/// Memory of an entry beside its value.
const ENTRY_BYTES: usize = 256;
/// Time after which a value is read again, so that a pruned block does not live on here.
const LIFETIME: Duration = Duration::from_secs(2);

/// Values by block number. Certified blocks never change.
#[derive(Debug)]
pub(crate) struct BlockCache<V> {
    entries: Mutex<Entries<V>>,
    max_bytes: usize,
    size: fn(&V) -> usize,
    /// Bounds the values that are being read, which the cache does not count yet.
    loads: Quota,
}

#[derive(Debug)]
struct Entries<V> {
    values: LruCache<u64, Entry<V>>,
    bytes: usize,
}

#[derive(Debug)]
struct Entry<V> {
    value: V,
    bytes: usize,
    read_at: Instant,
}

impl<V: Clone> BlockCache<V> {
    /// Creates a cache that reads `loads` values at a time. `size` returns the bytes of a value.
    pub(crate) fn new(max_bytes: usize, loads: usize, size: fn(&V) -> usize) -> Self {
        let entries = Mutex::new(Entries { values: LruCache::unbounded(), bytes: 0 });
        Self { entries, max_bytes, size, loads: Quota::threads(loads) }
    }

    /// Returns the value of a block from the cache, or from `load`. The cache does not remember that
    /// a block is missing.
    pub(crate) async fn get<E>(
        &self,
        number: u64,
        load: impl Future<Output = Result<Option<V>, E>>,
    ) -> Result<Option<V>, E> {
        if let Some(value) = self.cached(number) {
            return Ok(Some(value));
        }
        let _load = self.loads.acquire().await;
        // A call that was ahead in the queue may have read the same block.
        if let Some(value) = self.cached(number) {
            return Ok(Some(value));
        }
        Ok(load.await?.inspect(|value| self.insert(number, value.clone())))
    }

    fn cached(&self, number: u64) -> Option<V> {
        let mut entries = self.entries.lock();
        let entry = entries.values.get(&number).filter(|it| it.read_at.elapsed() < LIFETIME)?;
        Some(entry.value.clone())
    }

    fn insert(&self, number: u64, value: V) {
        let bytes = (self.size)(&value) + ENTRY_BYTES;
        let entries = &mut *self.entries.lock();
        entries.bytes += bytes;
        let entry = Entry { value, bytes, read_at: Instant::now() };
        entries.bytes -= entries.values.put(number, entry).map_or(0, |replaced| replaced.bytes);
        while entries.bytes > self.max_bytes
            && let Some((_, evicted)) = entries.values.pop_lru()
        {
            entries.bytes -= evicted.bytes;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_block_that_is_pruned_leaves_the_cache() {
        let cache = BlockCache::new(10_000, 1, |()| 0);
        assert_eq!(cache.get(1, async { Ok::<_, &str>(None) }).await, Ok(None));
        cache.get(1, async { Ok::<_, &str>(Some(())) }).await.unwrap();
        assert_eq!(cache.get(1, async { Err("pruned") }).await, Ok(Some(())));
        tokio::time::advance(LIFETIME).await;
        assert_eq!(cache.get(1, async { Err("pruned") }).await, Err("pruned"));
    }

    #[tokio::test(start_paused = true)]
    async fn the_least_recently_used_blocks_go_when_the_bytes_exceed_the_limit() {
        let cache = BlockCache::new(10_000, 1, |bytes: &usize| *bytes);
        let get = |number, bytes| cache.get(number, async move { Ok::<_, ()>(Some(bytes)) });
        for number in [1, 2, 1, 3] {
            get(number, 4_000).await.unwrap();
        }
        assert_eq!([1, 2, 3].map(|it| cache.cached(it).is_some()), [true, false, true]);
        assert_eq!(get(1, 3_000).await, Ok(Some(4_000)));
        assert_eq!(get(4, 20_000).await, Ok(Some(20_000)));
        assert_eq!(cache.entries.lock().bytes, 0);
    }
}
