//! The filters of polling clients. Their number is limited, and they expire unless they are polled.

use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

use alloy_primitives::B256;
use parking_lot::Mutex;
use tokio::sync::broadcast::Receiver;

use crate::{
    RpcError,
    chain::LogFilter,
    reads::{Permit, Quota},
};

/// What a filter waits for.
#[derive(Debug)]
pub(crate) enum Kind {
    Blocks,
    Logs(Box<LogFilter>),
    Transactions { arrivals: Receiver<B256>, full: bool },
}

#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) kind: Kind,
    /// The first block that the client has not received.
    pub(crate) next: u64,
    touched: Instant,
    _places: Permit,
}

/// The positions of filters before their polls. Unless the responses are [sent](Self::sent), the next
/// poll repeats their blocks or logs. Pending transactions are not repeated.
#[derive(Debug)]
pub(crate) struct Marks<'a> {
    filters: &'a Filters,
    next: Vec<(String, u64)>,
}

impl Marks<'_> {
    /// Remembers the position of a filter before its poll.
    pub(crate) fn mark(&mut self, id: String) {
        if let Ok(next) = self.filters.with(&id, |entry| entry.next) {
            self.next.push((id, next));
        }
    }

    pub(crate) fn sent(mut self) {
        self.next.clear();
    }
}

impl Drop for Marks<'_> {
    fn drop(&mut self) {
        for (id, next) in &self.next {
            let _ = self.filters.with(id, |entry| entry.next = entry.next.min(*next));
        }
    }
}

/// The filters of all clients. Their names cannot be guessed.
#[derive(Debug)]
pub(crate) struct Filters {
    entries: Mutex<HashMap<String, Entry>>,
    places: Quota,
    lifetime: Duration,
}

impl Filters {
    pub(crate) fn new(most: usize, lifetime: Duration) -> Self {
        Self { entries: Mutex::default(), places: Quota::places(most), lifetime }
    }

    pub(crate) fn insert(&self, kind: Kind, next: u64) -> Result<String, RpcError> {
        let places = match &kind {
            Kind::Logs(filter) => filter.weight(),
            _ => 1,
        };
        let now = Instant::now();
        let mut entries = self.entries.lock();
        let places = self.places.try_acquire(places).or_else(|| {
            entries.retain(|_, entry| now.duration_since(entry.touched) < self.lifetime);
            self.places.try_acquire(places)
        });
        let places = places.ok_or_else(|| RpcError::TooLarge("too many filters".into()))?;
        let id = format!("{:#x}", rand::random::<u128>());
        entries.insert(id.clone(), Entry { kind, next, touched: now, _places: places });
        Ok(id)
    }

    pub(crate) fn remove(&self, id: &str) -> bool {
        let removed = self.entries.lock().remove(id);
        removed.is_some_and(|entry| entry.touched.elapsed() < self.lifetime)
    }

    pub(crate) const fn marks(&self) -> Marks<'_> {
        Marks { filters: self, next: Vec::new() }
    }

    /// Runs `work` on a filter that has not expired, and extends its lifetime.
    pub(crate) fn with<T>(
        &self,
        id: &str,
        work: impl FnOnce(&mut Entry) -> T,
    ) -> Result<T, RpcError> {
        let mut entries = self.entries.lock();
        let now = Instant::now();
        if let Some(entry) = entries.get_mut(id) {
            if now.duration_since(entry.touched) < self.lifetime {
                entry.touched = now;
                return Ok(work(entry));
            }
            entries.remove(id);
        }
        Err(not_found())
    }
}

pub(crate) fn not_found() -> RpcError {
    RpcError::Failed("filter not found".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filters_are_limited_and_expire() {
        let filters = Filters::new(3, Duration::from_secs(60));
        let first = filters.insert(Kind::Blocks, 1).unwrap();
        assert!(first.starts_with("0x") && first.len() > 20, "{first}");
        let addresses: Vec<_> = (0..33u8).map(alloy_primitives::Address::repeat_byte).collect();
        let filter = alloy::rpc::types::Filter::new().address(addresses);
        let wide = LogFilter { filter, positions: 0 };
        filters.insert(Kind::Logs(Box::new(wide)), 1).unwrap();
        assert!(matches!(filters.insert(Kind::Blocks, 1), Err(RpcError::TooLarge(_))));
        assert_eq!(filters.with(&first, |entry| entry.next), Ok(1));
        assert!(filters.remove(&first));
        assert!(!filters.remove(&first));
        assert_eq!(filters.with(&first, |_| ()), Err(not_found()));

        let filters = Filters::new(1, Duration::ZERO);
        let old = filters.insert(Kind::Blocks, 1).unwrap();
        assert!(filters.with(&old, |_| ()).is_err());
        filters.insert(Kind::Blocks, 1).unwrap();
        filters.insert(Kind::Blocks, 1).unwrap();
    }
}
