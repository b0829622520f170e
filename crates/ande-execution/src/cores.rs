//! Work of a block that all cores share.
//!
//! The calling thread takes part. With rayon's iterators it would sleep until a thread of the pool gets a core, and then wait
//! for a core itself.

use parking_lot::Mutex;

/// What `work` makes of each piece, in their order. A single piece wakes no other thread.
pub(crate) fn on_all_cores<T, R: Send>(
    pieces: impl ExactSizeIterator<Item = T> + Send,
    work: impl Fn(T) -> R + Sync,
) -> Vec<R> {
    let threads = rayon::current_num_threads().min(pieces.len());
    let mut results: Vec<Option<R>> = (0..pieces.len()).map(|_| None).collect();
    {
        let waiting = Mutex::new(pieces.zip(&mut results));
        let take_part = || {
            for (piece, result) in std::iter::from_fn(|| waiting.lock().next()) {
                *result = Some(work(piece));
            }
        };
        rayon::in_place_scope(|scope| {
            (1..threads).for_each(|_| scope.spawn(|_| take_part()));
            take_part();
        });
    }
    results.into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use std::{collections::HashSet, thread, time::Duration};

    use parking_lot::Condvar;

    use super::*;

    #[test]
    fn results_have_the_order_of_the_pieces() {
        for count in [0, 1, 2, 10_000] {
            let expected: Vec<u32> = (0..count).map(|piece| 2 * piece).collect();
            assert_eq!(on_all_cores(0..count, |piece| 2 * piece), expected);
        }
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
