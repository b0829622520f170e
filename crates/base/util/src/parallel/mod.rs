//! Fork-join parallelism for the work of a block, and thread priorities for all other work.
//!
//! [`on_all_cores`] is a parallel map on rayon's thread pool that keeps the order of its results.
//! The calling thread takes part in the work. With rayon's parallel iterators it would sleep until
//! a pool thread gets a core, and then wait for a core again itself. [`Pieces`] holds such results
//! without concatenating them, and [`with_parallel_time`] measures how much time more cores would
//! save.
//!
//! [`Priority`] raises the niceness of threads whose work can wait, so that building, validating
//! and voting on blocks get the CPU first.

mod priority;

use std::{
    cell::Cell,
    time::{Duration, Instant},
};

use parking_lot::Mutex;

pub use self::priority::Priority;

thread_local! {
    /// See [`with_parallel_time`].
    static PARALLEL_TIME: Cell<Duration> = const { Cell::new(Duration::ZERO) };
}

/// Applies `work` to each piece in parallel, and returns the results in order. A single piece wakes
/// no other thread.
pub fn on_all_cores<T, R: Send>(
    pieces: impl ExactSizeIterator<Item = T> + Send,
    work: impl Fn(T) -> R + Sync,
) -> Vec<R> {
    let threads = rayon::current_num_threads().min(pieces.len());
    let mut results: Vec<Option<(R, Duration)>> = (0..pieces.len()).map(|_| None).collect();
    let (before, start) = (PARALLEL_TIME.get(), Instant::now());
    {
        let waiting = Mutex::new(pieces.zip(&mut results));
        let take_part = || {
            for (piece, result) in std::iter::from_fn(|| waiting.lock().next()) {
                let start = Instant::now();
                *result = Some((work(piece), start.elapsed()));
            }
        };
        rayon::in_place_scope(|scope| {
            (1..threads).for_each(|_| scope.spawn(|_| take_part()));
            take_part();
        });
    }
    let longest = results.iter().flatten().map(|(_, time)| *time).max().unwrap_or_default();
    // Overwrite the counter, so that nested calls are not counted twice.
    PARALLEL_TIME.set(before + start.elapsed().saturating_sub(longest));
    results.into_iter().flatten().map(|(result, _)| result).collect()
}

/// A list that stays split into the vectors that the threads produced. Concatenating them would be
/// serial work on memory that is not in the core's cache.
#[derive(Clone, Debug)]
pub struct Pieces<T>(pub Vec<Vec<T>>);

impl<T> Pieces<T> {
    /// Iterates over all items in order.
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.0.iter().flatten()
    }

    /// Returns the total number of items.
    #[must_use]
    pub fn count(&self) -> usize {
        self.0.iter().map(Vec::len).sum()
    }
}

impl<T> From<Vec<T>> for Pieces<T> {
    fn from(whole: Vec<T>) -> Self {
        Self(vec![whole])
    }
}

/// Runs `work`, and returns how much sooner it would have finished with one core for each piece of
/// [`on_all_cores`].
pub fn with_parallel_time<R>(work: impl FnOnce() -> R) -> (R, Duration) {
    let before = PARALLEL_TIME.get();
    (work(), PARALLEL_TIME.get().saturating_sub(before))
}

#[cfg(test)]
mod tests {
    use std::{collections::HashSet, thread};

    use parking_lot::Condvar;

    use super::*;

    fn threads(count: usize) -> rayon::ThreadPool {
        rayon::ThreadPoolBuilder::new().num_threads(count).build().unwrap()
    }

    #[test]
    fn results_have_the_order_of_the_pieces() {
        for count in [0, 1, 2, 10_000] {
            let expected: Vec<u32> = (0..count).map(|piece| 2 * piece).collect();
            assert_eq!(on_all_cores(0..count, |piece| 2 * piece), expected);
        }
    }

    #[test]
    fn only_pieces_that_wait_for_a_core_are_parallel_time() {
        const PIECE: Duration = Duration::from_millis(20);
        threads(1).install(|| {
            let start = Instant::now();
            let (_, parallel) = with_parallel_time(|| {
                thread::sleep(PIECE);
                on_all_cores(0..2, |_| on_all_cores(0..2, |_| thread::sleep(PIECE)))
            });
            assert!(parallel >= 2 * PIECE, "the shorter outer piece: {parallel:?}");
            assert!(start.elapsed() >= parallel + 3 * PIECE, "all else is serial: {parallel:?}");
        });
    }

    #[test]
    fn a_thread_for_each_core_works_and_the_caller_is_one() {
        let cores = rayon::current_num_threads();
        let (threads, changed) = (Mutex::new(HashSet::new()), Condvar::new());
        on_all_cores(0..cores, |_| {
            let mut threads = threads.lock();
            threads.insert(thread::current().id());
            changed.notify_all();
            changed.wait_while_for(&mut threads, |it| it.len() < cores, Duration::from_secs(20));
        });
        let threads = threads.into_inner();
        assert_eq!(threads.len(), cores);
        assert!(threads.contains(&thread::current().id()));
    }
}
