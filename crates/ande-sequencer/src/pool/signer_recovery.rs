//! Signature recovery for clients and peers, away from the threads that serve requests.
//!
//! The queue can be full and its threads run at low priority, so block building and validation must never use it.

use std::{collections::VecDeque, sync::Arc};

use ande_ecdsa::AT_ONCE;
use ande_parallel::Priority;
use ande_telemetry::Metrics;
use parking_lot::{Condvar, Mutex};
use tokio::sync::oneshot;

use super::{
    SenderCache,
    signers::{Arrived, Found, Signers},
};
use crate::{SequencerConfig, SequencerError};

/// Recoveries that may wait; more is more than a node can work off in the time a client waits.
const MAX_WAITING: usize = 1 << 14;
/// So many transactions with hints count as one without: the more are confirmed together, the less each takes.
const HINTS_A_RECOVERY: usize = 8;
/// Decoding and hashing this many bytes counts as one recovery.
const BYTES_A_RECOVERY: usize = 4096;

/// The work that a transaction causes, in recoveries.
fn recoveries(arrived: &Arrived) -> usize {
    arrived.authorizations.max(1) + arrived.raw.len() / BYTES_A_RECOVERY
}

/// Too much waits already.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Busy;

/// A piece of a list of transactions, and who waits for it.
struct Job {
    arrived: Vec<Arrived>,
    reply: oneshot::Sender<Vec<Found>>,
    /// Its time, in recoveries.
    cost: usize,
    /// Its place in line.
    due: u64,
}

/// Pieces that wait, of at most [`AT_ONCE`] recoveries. Each has its place in line as if lists were
/// worked off side by side, a transaction of each in turn: who brings one does not wait for somebody
/// else's hundreds.
#[derive(Default)]
struct Waiting {
    jobs: VecDeque<Job>,
    /// The place in line that was reached.
    reached: u64,
    /// Sum of [`recoveries`] over all jobs.
    load: usize,
    /// No more will come.
    is_closed: bool,
}

impl Waiting {
    /// Takes a list and returns where the outcomes of its pieces arrive, in order.
    fn push(&mut self, list: Vec<Arrived>) -> Vec<oneshot::Receiver<Vec<Found>>> {
        let mut due = self.reached;
        let mut outcomes = Vec::with_capacity(list.len().div_ceil(AT_ONCE));
        let mut list = list.into_iter();
        while list.len() > 0 {
            let (mut arrived, mut hints) = (Vec::with_capacity(list.len().min(AT_ONCE)), 0);
            while hints < AT_ONCE * HINTS_A_RECOVERY
                && let Some(one) = list.next()
            {
                let saved = if one.hint.is_some() { HINTS_A_RECOVERY - 1 } else { 0 };
                hints += recoveries(&one) * HINTS_A_RECOVERY - saved;
                self.load += recoveries(&one);
                arrived.push(one);
            }
            let cost = hints.div_ceil(HINTS_A_RECOVERY);
            due += cost as u64;
            let place = self.jobs.partition_point(|job| job.due <= due);
            let (reply, outcome) = oneshot::channel();
            self.jobs.insert(place, Job { arrived, reply, cost, due });
            outcomes.push(outcome);
        }
        outcomes
    }

    /// Pieces that are done together.
    fn next(&mut self) -> Vec<Job> {
        let mut cost = 0;
        let count = self.jobs.iter().take_while(|job| {
            let more = cost < AT_ONCE;
            cost += job.cost;
            more
        });
        let count = count.count();
        let jobs: Vec<Job> = self.jobs.drain(..count).collect();
        self.load -= jobs.iter().flat_map(|job| &job.arrived).map(recoveries).sum::<usize>();
        self.reached = jobs.last().map_or(self.reached, |job| job.due);
        jobs
    }
}

/// Where the threads sleep. Between jobs of rayon's own queue they would spin for as long as a short list takes.
#[derive(Default)]
struct Queue {
    waiting: Mutex<Waiting>,
    changed: Condvar,
}

impl Queue {
    /// Waits for the next pieces; none when it is closed.
    fn take(&self) -> Option<Vec<Job>> {
        let mut waiting = self.waiting.lock();
        self.changed.wait_while(&mut waiting, |it| it.jobs.is_empty() && !it.is_closed);
        (!waiting.is_closed).then(|| waiting.next())
    }
}

/// Recovers senders on threads of its own, one per core, and remembers them.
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
        config: &SequencerConfig,
        metrics: &Metrics,
    ) -> Result<Self, SequencerError> {
        let signers = Arc::new(Signers {
            cache,
            chain: config.signing_chain(),
            uses_hints: config.sender_hints,
            confirmed: metrics.gossip_confirmed.clone(),
        });
        let threads = rayon::ThreadPoolBuilder::new()
            .thread_name(|index| format!("ande-recover-{index}"))
            .build()
            .map_err(|error| SequencerError::Threads(error.to_string()))?;
        let queue = Arc::<Queue>::default();
        let recovery = Self { queue: queue.clone(), signers: signers.clone() };
        // A panic there ends the process. Otherwise lists would wait for ever.
        threads.spawn_broadcast(move |_| work_off(&queue, &signers));
        Ok(recovery)
    }

    /// Decodes and checks transactions, in order.
    pub(super) async fn recover(&self, mut arrived: Vec<Arrived>) -> Result<Vec<Found>, Busy> {
        self.signers.name_known(&mut arrived);
        // Small transactions with known senders are cheaper to decode here than to queue.
        let is_cheap =
            |it: &Arrived| it.sender.is_some() && it.authorizations == 0 && recoveries(it) == 1;
        if arrived.iter().all(is_cheap) {
            return Ok(self.signers.find(arrived));
        }
        let mut recovered = Vec::with_capacity(arrived.len());
        let pieces = {
            let mut waiting = self.queue.waiting.lock();
            if waiting.load >= MAX_WAITING {
                return Err(Busy);
            }
            waiting.push(arrived)
        };
        for _ in &pieces {
            self.queue.changed.notify_one();
        }
        for piece in pieces {
            recovered.extend(piece.await.map_err(|_| Busy)?);
        }
        Ok(recovered)
    }
}

fn work_off(queue: &Queue, signers: &Signers) {
    Priority::Intake.take();
    while let Some(jobs) = queue.take() {
        work(jobs, signers);
    }
}

/// Must not wait for other threads of its pool: they take no jobs of rayon.
fn work(mut jobs: Vec<Job>, signers: &Signers) {
    // Nobody may be waiting any more.
    jobs.retain(|job| !job.reply.is_closed());
    let (lists, replies): (Vec<_>, Vec<_>) = jobs
        .into_iter()
        .map(|Job { arrived, reply, .. }| {
            let length = arrived.len();
            (arrived, (length, reply))
        })
        .unzip();
    let mut recovered = signers.find_once(lists.into_iter().flatten().collect()).into_iter();
    for (length, reply) in replies {
        let _ = reply.send(recovered.by_ref().take(length).collect());
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use alloy_primitives::{B256, Bytes};
    use ande_ecdsa::Hint;
    use ande_txpool::PooledTransaction;

    use super::*;
    use crate::network::test_support::transaction;

    fn list(name: u8, length: usize) -> Vec<Arrived> {
        let one = |_| Arrived::new(B256::repeat_byte(name), Bytes::new());
        (0..length).map(one).collect()
    }

    /// The name and the number of transactions of each list that is done next.
    fn next(waiting: &mut Waiting) -> Vec<(u8, usize)> {
        let jobs = waiting.next().into_iter();
        jobs.map(|job| (job.arrived[0].hash[0], job.arrived.len())).collect()
    }

    #[test]
    fn who_brings_one_does_not_wait_for_the_hundreds_of_others() {
        let mut waiting = Waiting::default();
        assert_eq!(waiting.push(list(1, 2 * AT_ONCE + 1)).len(), 3);
        let _also = waiting.push(list(2, 2 * AT_ONCE));
        assert_eq!(next(&mut waiting), [(1, AT_ONCE)]);
        assert_eq!(next(&mut waiting), [(2, AT_ONCE)]);
        let (_one, _another) = (waiting.push(list(3, 1)), waiting.push(list(4, 1)));
        assert_eq!(waiting.load, 2 * AT_ONCE + 3);
        assert_eq!(next(&mut waiting), [(3, 1), (4, 1), (1, AT_ONCE)]);
        assert_eq!(next(&mut waiting), [(2, AT_ONCE)]);
        assert_eq!(next(&mut waiting), [(1, 1)]);
        assert_eq!((next(&mut waiting), waiting.load), (vec![], 0));
    }

    #[test]
    fn more_are_taken_together_when_they_have_hints() {
        let (mut waiting, most) = (Waiting::default(), AT_ONCE * HINTS_A_RECOVERY);
        for (name, length) in [(1, most + 1), (2, AT_ONCE)] {
            let hinted = |it| Arrived { hint: Some(Hint([0; Hint::BYTES])), ..it };
            waiting.push(list(name, length).into_iter().map(hinted).collect());
        }
        assert_eq!(next(&mut waiting), [(2, AT_ONCE), (1, most)]);
    }

    #[test]
    fn authorizations_and_bytes_count_as_recoveries() {
        let delegating = |it| Arrived { authorizations: AT_ONCE, ..it };
        let large = |it| Arrived { raw: vec![0; (AT_ONCE - 1) * BYTES_A_RECOVERY].into(), ..it };
        for expensive in [delegating, large] {
            let mut waiting = Waiting::default();
            waiting.push(list(1, 3).into_iter().map(expensive).collect());
            assert_eq!(waiting.load, 3 * AT_ONCE);
            assert_eq!(next(&mut waiting), [(1, 1)]);
            waiting.push(list(2, 1));
            assert_eq!(next(&mut waiting), [(2, 1), (1, 1)]);
        }
    }

    /// The sender that the cache is told is not the one that signed.
    #[test]
    fn a_signer_is_found_once_when_its_block_overtakes_the_list() {
        let (senders, mut waiting) = (Arc::new(SenderCache::new()), Waiting::default());
        let (in_block, new) = (transaction(0, 0), transaction(0, 1));
        let arrived = |it: &PooledTransaction| Arrived::new(it.hash(), it.raw().clone());
        let mut answer = waiting.push(vec![arrived(&in_block), arrived(&new)]).remove(0);
        senders.put_all([(in_block.hash(), in_block.summary())].into_iter());
        let confirmed = Metrics::new().gossip_confirmed.clone();
        let (cache, chain) = (senders.clone(), 1.into());
        work(waiting.next(), &Signers { cache, chain, uses_hints: false, confirmed });
        let remembered = senders.get_all([new.hash()].iter())[0].map(|it| it.sender);
        let answer = answer.try_recv().unwrap();
        let found: Vec<_> =
            answer.into_iter().flat_map(Found::finish).map(|it| Some(it.sender())).collect();
        assert_eq!(found, [Some(in_block.sender()), remembered]);
    }

    #[tokio::test]
    async fn the_threads_answer_all_pieces_and_end_with_their_owner() {
        let recovery =
            SignerRecovery::new(Arc::default(), &SequencerConfig::new(1), &Metrics::new()).unwrap();
        let queue = Arc::downgrade(&recovery.queue);
        let used = async move {
            for length in [1, 5 * AT_ONCE + 1, 1] {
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
    fn a_long_list_moves_on_whoever_else_comes() {
        let mut waiting = Waiting::default();
        let _long = waiting.push(list(1, 4 * AT_ONCE));
        let mut rounds = 0;
        while waiting.jobs.iter().any(|job| job.arrived[0].hash[0] == 1) {
            if waiting.jobs.iter().all(|job| job.arrived[0].hash[0] == 1) {
                let _others = waiting.push(list(2, AT_ONCE));
            }
            next(&mut waiting);
            rounds += 1;
        }
        assert!(rounds <= 8, "half of the places are others': {rounds}");
    }
}
