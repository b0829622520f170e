//! Signature recovery for clients and peers, away from the threads that serve requests.
//!
//! The queue can be full and its threads run at low priority, so block building and validation must never use it.

use std::{collections::VecDeque, sync::Arc};

use ande_txpool::SigningChain;
use ande_util::parallel::Priority;
use parking_lot::{Condvar, Mutex};
use tokio::sync::oneshot;

use super::{
    SenderCache,
    signers::{Arrived, Found, Signers},
};
use crate::SequencerError;

/// Maximum number of queued recoveries. A node cannot finish more before a client times out.
const MAX_WAITING: usize = 1 << 14;
/// Number of recoveries at which a job is full.
const JOB_RECOVERIES: usize = 64;
/// Decoding and hashing this many bytes counts as one recovery.
const BYTES_PER_RECOVERY: usize = 4096;

/// Returns the work that a transaction causes, in recoveries.
fn recoveries(arrived: &Arrived) -> usize {
    arrived.authorizations.max(1) + arrived.raw.len() / BYTES_PER_RECOVERY
}

/// The queue is full.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Busy;

/// A chunk of a list of transactions, with the channel for its results.
struct Job {
    arrived: Vec<Arrived>,
    reply: oneshot::Sender<Vec<Found>>,
    /// The work of the job, in recoveries.
    cost: usize,
    /// The virtual finish time, by which jobs are ordered.
    due: u64,
}

impl Job {
    /// Checks the transactions, unless the request was cancelled. This must not spawn rayon tasks,
    /// because all threads of the current pool are blocked on the [`Queue`].
    fn run(mut self, signers: &Signers) {
        if !self.reply.is_closed() {
            let _ = self.reply.send(signers.find_and_cache(&mut self.arrived));
        }
    }
}

/// The queued jobs, scheduled by self-clocked fair queueing: lists advance at the same rate, so a
/// client with one transaction does not wait for another client's hundreds.
#[derive(Default)]
struct Waiting {
    jobs: VecDeque<Job>,
    /// The virtual time, which is the finish time of the job that was started last.
    reached: u64,
    /// The sum of the costs of all jobs.
    load: usize,
    /// Whether the threads must exit.
    is_closed: bool,
}

impl Waiting {
    /// Splits a list into jobs, and returns the channels for their results, in order.
    fn push(&mut self, list: Vec<Arrived>) -> Vec<oneshot::Receiver<Vec<Found>>> {
        let (mut due, mut outcomes) = (self.reached, Vec::new());
        let mut list = list.into_iter();
        while list.len() > 0 {
            let (mut arrived, mut cost) = (Vec::with_capacity(list.len().min(JOB_RECOVERIES)), 0);
            while cost < JOB_RECOVERIES
                && let Some(next) = list.next()
            {
                cost += recoveries(&next);
                arrived.push(next);
            }
            self.load += cost;
            due += cost as u64;
            let index = self.jobs.partition_point(|job| job.due <= due);
            let (reply, outcome) = oneshot::channel();
            self.jobs.insert(index, Job { arrived, reply, cost, due });
            outcomes.push(outcome);
        }
        outcomes
    }

    /// Removes the job with the earliest finish time.
    fn pop(&mut self) -> Option<Job> {
        let job = self.jobs.pop_front()?;
        self.load -= job.cost;
        self.reached = job.due;
        Some(job)
    }
}

/// The queue on which idle threads sleep. On rayon's own queue they would spin between jobs for as
/// long as a short list takes.
#[derive(Default)]
struct Queue {
    waiting: Mutex<Waiting>,
    changed: Condvar,
}

impl Queue {
    /// Waits for the next job. Returns `None` once the queue is closed.
    fn take(&self) -> Option<Job> {
        let mut waiting = self.waiting.lock();
        self.changed
            .wait_while(&mut waiting, |waiting| waiting.jobs.is_empty() && !waiting.is_closed);
        if waiting.is_closed { None } else { waiting.pop() }
    }
}

/// Recovers and caches senders on its own threads, one per core.
pub(crate) struct SignerRecovery {
    queue: Arc<Queue>,
    pub(super) signers: Arc<Signers>,
}

impl Drop for SignerRecovery {
    fn drop(&mut self) {
        self.queue.waiting.lock().is_closed = true;
        self.queue.changed.notify_all();
    }
}

impl SignerRecovery {
    pub(crate) fn new(
        cache: Arc<SenderCache>,
        chain: SigningChain,
    ) -> Result<Self, SequencerError> {
        let signers = Arc::new(Signers { cache, chain });
        let threads = rayon::ThreadPoolBuilder::new()
            .thread_name(|index| format!("ande-recover-{index}"))
            .build()
            .map_err(|error| SequencerError::Threads(error.to_string()))?;
        let queue = Arc::<Queue>::default();
        let recovery = Self { queue: queue.clone(), signers: signers.clone() };
        // rayon aborts the process if a thread panics, so no list waits for a dead thread.
        threads.spawn_broadcast(move |_| {
            Priority::Intake.take();
            while let Some(job) = queue.take() {
                job.run(&signers);
            }
        });
        Ok(recovery)
    }

    /// Decodes and checks transactions, in order.
    pub(super) async fn recover(&self, mut arrived: Vec<Arrived>) -> Result<Vec<Found>, Busy> {
        self.signers.fill_cached_senders(&mut arrived);
        // Small transactions with known senders are cheaper to decode here than to queue.
        let is_cheap = |arrived: &Arrived| {
            arrived.sender.is_some() && arrived.authorizations == 0 && recoveries(arrived) == 1
        };
        if arrived.iter().all(is_cheap) {
            return Ok(arrived.iter().map(|arrived| self.signers.find(arrived)).collect());
        }
        let mut recovered = Vec::with_capacity(arrived.len());
        let outcomes = {
            let mut waiting = self.queue.waiting.lock();
            if waiting.load >= MAX_WAITING {
                return Err(Busy);
            }
            waiting.push(arrived)
        };
        for _ in &outcomes {
            self.queue.changed.notify_one();
        }
        for outcome in outcomes {
            recovered.extend(outcome.await.map_err(|_| Busy)?);
        }
        Ok(recovered)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use alloy_primitives::{B256, Bytes};
    use ande_txpool::PooledTransaction;

    use super::*;
    use crate::network::test_support::transaction;

    fn list(name: u8, length: usize) -> Vec<Arrived> {
        let one = |_| Arrived::new(B256::repeat_byte(name), Bytes::new());
        (0..length).map(one).collect()
    }

    /// Returns the list name and the length of the next `count` jobs.
    fn pop(waiting: &mut Waiting, count: usize) -> Vec<(u8, usize)> {
        let jobs = std::iter::from_fn(|| waiting.pop()).take(count);
        jobs.map(|job| (job.arrived[0].hash[0], job.arrived.len())).collect()
    }

    #[test]
    fn a_single_transaction_overtakes_long_lists() {
        const FULL: usize = JOB_RECOVERIES;
        let mut waiting = Waiting::default();
        assert_eq!(waiting.push(list(1, 2 * FULL + 1)).len(), 3);
        waiting.push(list(2, 2 * FULL));
        assert_eq!(pop(&mut waiting, 2), [(1, FULL), (2, FULL)]);
        waiting.push(list(3, 1));
        waiting.push(list(4, 1));
        assert_eq!(waiting.load, 2 * FULL + 3);
        assert_eq!(pop(&mut waiting, 6), [(3, 1), (4, 1), (1, FULL), (2, FULL), (1, 1)]);
        assert_eq!(waiting.load, 0);
    }

    #[test]
    fn authorizations_and_bytes_count_as_recoveries() {
        let delegating = |arrived| Arrived { authorizations: JOB_RECOVERIES, ..arrived };
        let large = |arrived| Arrived {
            raw: vec![0; (JOB_RECOVERIES - 1) * BYTES_PER_RECOVERY].into(),
            ..arrived
        };
        for expensive in [delegating, large] {
            let mut waiting = Waiting::default();
            waiting.push(list(1, 3).into_iter().map(expensive).collect());
            assert_eq!(waiting.load, 3 * JOB_RECOVERIES);
            assert_eq!(pop(&mut waiting, 1), [(1, 1)]);
            waiting.push(list(2, 1));
            assert_eq!(pop(&mut waiting, 2), [(2, 1), (1, 1)]);
        }
    }

    /// The cached sender differs from the real signer, so a second recovery would be visible.
    #[test]
    fn a_queued_job_uses_senders_that_were_cached_meanwhile() {
        let (senders, mut waiting) = (Arc::new(SenderCache::new()), Waiting::default());
        let (in_block, new) = (transaction(0, 0), transaction(0, 1));
        let arrived = |tx: &PooledTransaction| Arrived::new(tx.hash(), tx.raw().clone());
        let mut outcome = waiting.push(vec![arrived(&in_block), arrived(&new)]).remove(0);
        senders.put_all([(in_block.hash(), in_block.summary())].into_iter());
        waiting.pop().unwrap().run(&Signers { cache: senders.clone(), chain: 1.into() });
        let cached = senders.get_all([new.hash()].iter())[0].map(|summary| summary.sender);
        let found = outcome.try_recv().unwrap().into_iter().flat_map(Found::finish);
        let found: Vec<_> = found.map(|tx| Some(tx.sender())).collect();
        assert_eq!(found, [Some(in_block.sender()), cached]);
    }

    #[tokio::test]
    async fn threads_run_all_jobs_and_exit_on_drop() {
        let recovery = SignerRecovery::new(Arc::default(), 1.into()).unwrap();
        let queue = Arc::downgrade(&recovery.queue);
        let used = async move {
            for length in [1, 5 * JOB_RECOVERIES + 1, 1] {
                assert_eq!(recovery.recover(list(1, length)).await.unwrap().len(), length);
            }
            drop(recovery);
            while queue.strong_count() > 0 {
                tokio::task::yield_now().await;
            }
        };
        assert!(tokio::time::timeout(Duration::from_secs(30), used).await.is_ok());
    }

    #[test]
    fn a_long_list_is_not_starved() {
        let mut waiting = Waiting::default();
        let _long = waiting.push(list(1, 4 * JOB_RECOVERIES));
        let mut rounds = 0;
        while waiting.jobs.iter().any(|job| job.arrived[0].hash[0] == 1) {
            if waiting.jobs.iter().all(|job| job.arrived[0].hash[0] == 1) {
                let _others = waiting.push(list(2, JOB_RECOVERIES));
            }
            waiting.pop();
            rounds += 1;
        }
        assert!(rounds <= 8, "other lists get at most half of the turns: {rounds}");
    }
}
