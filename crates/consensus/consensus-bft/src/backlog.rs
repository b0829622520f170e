//! Messages of heights whose validator set is not known yet, so that nobody can verify them.

use std::{
    collections::{BTreeMap, HashMap},
    hash::Hash,
};

use ande_primitives::Height;

/// Memory limit of a backlog.
pub(crate) const MAX_BYTES: usize = 64 << 20;
/// Minimum size that an entry counts with, which also limits the number of entries.
const MIN_ENTRY_BYTES: usize = 4 << 10;

/// A bounded store that is fair to its sources: when it is full, the source that uses the most memory loses its entry of
/// the highest height.
#[derive(Debug)]
pub(crate) struct Backlog<S, T> {
    sources: HashMap<S, Queue<T>>,
    arrivals: u64,
    bytes: usize,
}

#[derive(Debug)]
struct Queue<T> {
    /// Entries with their sizes, by height and order of arrival.
    entries: BTreeMap<(Height, u64), (usize, T)>,
    bytes: usize,
}

impl<S, T> Default for Backlog<S, T> {
    fn default() -> Self {
        Self { sources: HashMap::new(), arrivals: 0, bytes: 0 }
    }
}

impl<S: Eq + Hash, T> Backlog<S, T> {
    /// Stores an entry of this size. Returns the entries that were evicted.
    pub(crate) fn push(&mut self, source: S, height: Height, bytes: usize, entry: T) -> Vec<T> {
        let bytes = bytes.max(MIN_ENTRY_BYTES);
        let empty = Queue { entries: BTreeMap::new(), bytes: 0 };
        let queue = self.sources.entry(source).or_insert(empty);
        self.arrivals += 1;
        queue.entries.insert((height, self.arrivals), (bytes, entry));
        queue.bytes += bytes;
        self.bytes += bytes;
        let mut evicted = Vec::new();
        while self.bytes > MAX_BYTES
            && let Some(largest) = self.sources.values_mut().max_by_key(|queue| queue.bytes)
            && let Some((_, (bytes, entry))) = largest.entries.pop_last()
        {
            largest.bytes -= bytes;
            self.bytes -= bytes;
            evicted.push(entry);
        }
        evicted
    }

    /// Removes the entries up to a height, and returns them in the order of their arrival.
    pub(crate) fn take(&mut self, height: Height) -> Vec<T> {
        let mut taken = BTreeMap::new();
        self.sources.retain(|_, queue| {
            let due = queue.entries.extract_if(..=(height, u64::MAX), |_, _| true);
            for ((_, arrival), (bytes, entry)) in due {
                queue.bytes -= bytes;
                self.bytes -= bytes;
                taken.insert(arrival, entry);
            }
            !queue.entries.is_empty()
        });
        taken.into_values().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_come_back_at_their_height_in_the_order_of_arrival() {
        let mut backlog = Backlog::default();
        for (entry, (source, height)) in [('a', 2), ('b', 3), ('b', 1), ('a', 2)].iter().enumerate()
        {
            backlog.push(source, Height(*height), 1, entry);
        }
        assert_eq!(backlog.take(Height(2)), [0, 2, 3]);
        assert_eq!(backlog.take(Height(3)), [1]);
        assert!(backlog.bytes == 0 && backlog.sources.is_empty());
    }

    #[test]
    fn a_flooding_source_evicts_only_its_own_entries() {
        let mut backlog = Backlog::default();
        backlog.push("honest", Height(9), 1 << 20, "before");
        let mut evicted = (0..50_000).flat_map(|_| backlog.push("flooder", Height(2), 100, "junk"));
        assert!(evicted.all(|entry| entry == "junk"));
        backlog.push("honest", Height(9), 1 << 20, "after");
        assert_eq!(backlog.take(Height(2)).len(), (MAX_BYTES - (2 << 20)) / MIN_ENTRY_BYTES);
        assert_eq!(backlog.take(Height(9)), ["before", "after"]);
    }
}
