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
    pub(crate) fn new(max_bytes: usize, loads: usize) -> Self {
        let entries = Mutex::new(Entries { values: LruCache::unbounded(), bytes: 0 });
        Self { entries, max_bytes, loads: Quota::threads(loads) }
    }

    /// Returns the value of a block. If it is not cached, `load` returns it with its size in bytes.
    pub(crate) async fn get<E>(
        &self,
        number: u64,
        load: impl Future<Output = Result<(V, usize), E>>,
    ) -> Result<V, E> {
        if let Some(value) = self.cached(number) {
            return Ok(value);
        }
        let _load = self.loads.acquire().await;
        // A call that was ahead in the queue may have read the same block.
        if let Some(value) = self.cached(number) {
            return Ok(value);
        }
        let (value, bytes) = load.await?;
        self.insert(number, value.clone(), bytes + ENTRY_BYTES);
        Ok(value)
    }

    fn cached(&self, number: u64) -> Option<V> {
        let mut entries = self.entries.lock();
        let entry = entries.values.get(&number).filter(|it| it.read_at.elapsed() < LIFETIME)?;
        Some(entry.value.clone())
    }

    fn insert(&self, number: u64, value: V, bytes: usize) {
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
        let cache = BlockCache::new(10_000, 1);
        cache.get(1, async { Ok::<_, &str>(((), 0)) }).await.unwrap();
        assert_eq!(cache.get(1, async { Err("pruned") }).await, Ok(()));
        tokio::time::advance(LIFETIME).await;
        assert_eq!(cache.get(1, async { Err("pruned") }).await, Err("pruned"));
    }

    #[tokio::test(start_paused = true)]
    async fn the_least_recently_used_blocks_go_when_the_bytes_exceed_the_limit() {
        let cache = BlockCache::new(10_000, 1);
        let get =
            |number, value, bytes| cache.get(number, async move { Ok::<_, ()>((value, bytes)) });
        for number in [1, 2, 1, 3] {
            get(number, "first", 4_000).await.unwrap();
        }
        assert_eq!([1, 2, 3].map(|it| cache.cached(it).is_some()), [true, false, true]);
        assert_eq!(get(1, "second", 4_000).await, Ok("first"));
        assert_eq!(get(4, "too large", 20_000).await, Ok("too large"));
        assert_eq!(cache.entries.lock().bytes, 0);
    }
}
