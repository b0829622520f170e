//! Runs reads on threads that may block, a limited number at a time.
//!
//! A read waits for a permit and then gets a thread. If every read did so under load, the cores
//! would idle between a read's end and the next read's start, because two threads must wake up in
//! between. A thread that has finished a read therefore goes on with the waiting reads for a short
//! time before it returns its permit.

use std::{
    collections::VecDeque,
    sync::{Arc, Weak},
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::{Permit, Quota};
use crate::RpcError;

/// Time after which a thread starts no further read, so that callers of [`ReadPool::permit`] get
/// their turn.
const TURN: Duration = Duration::from_millis(2);

/// A read, until a thread takes it. The caller owns it, so a cancelled read is freed at once.
type Pending = Mutex<Option<Box<dyn FnOnce() + Send>>>;

/// A limit on concurrent reads, with the reads that wait.
#[derive(Debug)]
pub(crate) struct ReadPool {
    threads: Quota,
    /// The reads that have the share of their address, oldest first.
    waiting: Arc<Mutex<VecDeque<Weak<Pending>>>>,
}

impl ReadPool {
    /// Creates a pool that runs `limit` reads at a time, and at least one.
    pub(crate) fn new(limit: usize) -> Self {
        Self { threads: Quota::threads(limit), waiting: Arc::default() }
    }

    /// Waits for a permit, for work that the caller runs in several steps.
    pub(crate) async fn permit(&self) -> Permit {
        self.threads.acquire().await
    }

    /// Runs `work`. Once it has started, it counts against the limit until it ends, even if the
    /// caller no longer waits for it.
    pub(crate) async fn run<T, W>(&self, work: W) -> Result<T, RpcError>
    where
        T: Send + 'static,
        W: FnOnce() -> Result<T, RpcError> + Send + 'static,
    {
        let share = self.threads.acquire_share(1).await;
        let (reply, mut result) = oneshot::channel();
        let read = || drop(reply.send((work(), share)));
        let read: Arc<Pending> = Arc::new(Mutex::new(Some(Box::new(read))));
        self.enqueue(&read);
        let result = tokio::select! {
            biased;
            result = &mut result => result,
            permit = self.threads.acquire_total(1) => {
                self.start(&read, permit);
                result.await
            }
        };
        let Ok((result, share)) = result else {
            tracing::error!("a state read panicked");
            return Err(RpcError::Internal("the state read failed"));
        };
        share.release_after_encoding();
        result
    }

    fn enqueue(&self, read: &Arc<Pending>) {
        let mut waiting = self.waiting.lock();
        // Forget finished and cancelled reads before the queue grows.
        if waiting.len() == waiting.capacity() {
            waiting.retain(|read| read.strong_count() > 0);
        }
        waiting.push_back(Arc::downgrade(read));
    }

    /// Starts a thread with `read`, unless another thread has taken it.
    fn start(&self, read: &Pending, permit: Permit) {
        let Some(first) = read.lock().take() else { return };
        let waiting = Arc::clone(&self.waiting);
        tokio::task::spawn_blocking(move || {
            let (_permit, begun) = (permit, Instant::now());
            first();
            while begun.elapsed() < TURN {
                let Some(next) = waiting.lock().pop_front() else { break };
                if let Some(work) = next.upgrade().and_then(|read| read.lock().take()) {
                    work();
                }
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

    use futures::{FutureExt as _, future::join_all};

    use super::{super::Caller, *};

    fn caller(host: u8) -> Caller {
        Caller(Some([192, 0, 2, host].into()))
    }

    #[tokio::test]
    async fn a_running_read_holds_the_share_of_its_address_after_its_call_is_dropped() {
        let (pool, (finish, finished)) = (ReadPool::new(2), std::sync::mpsc::channel::<()>());
        let read = |host| caller(host).scope(pool.run(|| Ok(())));
        assert!(caller(1).scope(pool.run(move || Ok(finished.recv()))).now_or_never().is_none());
        let mut second = Box::pin(read(1));
        assert!(futures::poll!(&mut second).is_pending());
        read(2).await.unwrap();
        assert!(futures::poll!(&mut second).is_pending(), "the free thread has not taken it");
        drop(finish);
        second.await.unwrap();
    }

    #[tokio::test]
    async fn every_read_runs_once_and_within_the_limit() {
        let (pool, running, started) =
            (ReadPool::new(3), Arc::new(()), Arc::new(AtomicUsize::new(0)));
        let read = |number| {
            let (running, started) = (Arc::downgrade(&running), started.clone());
            pool.run(move || {
                let running = running.upgrade().unwrap();
                started.fetch_add(1, SeqCst);
                std::thread::yield_now();
                assert!(Arc::strong_count(&running) <= 1 + 3);
                Ok(number)
            })
        };
        let results = join_all((0..2_000).map(read)).await;
        assert!(results.into_iter().map(Result::unwrap).eq(0..2_000));
        assert_eq!(started.load(SeqCst), 2_000);
    }

    #[tokio::test]
    async fn a_cancelled_read_is_freed_and_leaves_the_queue() {
        let (pool, input) = (ReadPool::new(1), Arc::new(()));
        let _busy = pool.permit().await;
        for _ in 0..1_000 {
            let input = input.clone();
            assert!(pool.run(move || Ok(input)).now_or_never().is_none());
        }
        assert_eq!(Arc::strong_count(&input), 1);
        assert!(pool.waiting.lock().len() < 16);
    }

    #[tokio::test]
    async fn a_panic_fails_only_its_own_read() {
        let pool = ReadPool::new(1);
        let read = |number: u8| {
            pool.run(move || {
                assert_ne!(number, 1);
                Ok(number)
            })
        };
        let results = join_all((0..4).map(read)).await;
        assert!(results.into_iter().map(Result::ok).eq([Some(0), None, Some(2), Some(3)]));
    }
}
