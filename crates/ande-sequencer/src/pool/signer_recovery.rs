//! Signature recovery away from the threads that serve requests.

use std::{collections::VecDeque, sync::Arc};

use alloy_primitives::{Address, B256, Bytes};
use ande_ecdsa::recover_all;
use ande_pool::{
    PoolError, PooledTransaction, SigningChain, TransactionSummary, UnrecoveredTransaction,
    is_set_code,
};
use ande_primitives::Transactions;
use parking_lot::Mutex;
use rayon::prelude::*;
use tokio::sync::oneshot;

use super::SenderCache;
use crate::SequencerError;

/// Recoveries that may wait; more is more than a node can work off in the time a client waits.
const MAX_WAITING: usize = 1 << 14;
/// Niceness of the recovery of what comes in: a busy node takes less, and its blocks stay in time.
const AFTER_BLOCKS: i32 = 5;
/// Signatures recovered together; with more, each would hardly be cheaper.
const AT_ONCE: usize = 64;

/// Too much waits already.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Busy;

/// A transaction of a block: its hash, and what is known of it or why it is none.
pub(crate) type LookedUp = (B256, Result<TransactionSummary, PoolError>);

/// A transaction that was checked, or the first rule that it breaks.
pub(crate) type Recovered = Result<PooledTransaction, PoolError>;

/// A transaction that came in.
struct Arrived {
    hash: B256,
    raw: Bytes,
    /// Who signed it, if that was found out before.
    sender: Option<Address>,
}

/// A piece of a list of transactions, and who waits for it.
struct Job {
    arrived: Vec<Arrived>,
    reply: oneshot::Sender<Vec<Recovered>>,
    /// Its place in line.
    due: u64,
}

/// Pieces of at most [`AT_ONCE`] transactions that wait. Each has its place in line as if lists were
/// worked off side by side, a transaction of each in turn: who brings one does not wait for somebody
/// else's hundreds.
#[derive(Default)]
struct Waiting {
    jobs: VecDeque<Job>,
    /// The place in line that was reached.
    reached: u64,
}

impl Waiting {
    fn len(&self) -> usize {
        self.jobs.iter().map(|job| job.arrived.len()).sum()
    }

    /// Takes a list and returns where the outcomes of its pieces arrive, in order.
    fn push(&mut self, mut list: Vec<Arrived>) -> Vec<oneshot::Receiver<Vec<Recovered>>> {
        let mut due = self.reached;
        let mut outcomes = Vec::with_capacity(list.len().div_ceil(AT_ONCE));
        while !list.is_empty() {
            let rest = list.split_off(list.len().min(AT_ONCE));
            let arrived = std::mem::replace(&mut list, rest);
            due += arrived.len() as u64;
            let place = self.jobs.partition_point(|job| job.due <= due);
            let (reply, outcome) = oneshot::channel();
            self.jobs.insert(place, Job { arrived, reply, due });
            outcomes.push(outcome);
        }
        outcomes
    }

    /// Pieces that are done together; none when an earlier call took all.
    fn next(&mut self) -> Vec<Job> {
        let mut transactions = 0;
        let count = self.jobs.iter().take_while(|job| {
            let more = transactions < AT_ONCE;
            transactions += job.arrived.len();
            more
        });
        let count = count.count();
        let jobs: Vec<Job> = self.jobs.drain(..count).collect();
        self.reached = jobs.last().map_or(self.reached, |job| job.due);
        jobs
    }
}

/// Recovers senders on threads of its own, one per core, and remembers them.
pub(crate) struct SignerRecovery {
    threads: rayon::ThreadPool,
    waiting: Arc<Mutex<Waiting>>,
    senders: Arc<SenderCache>,
    chain: SigningChain,
}

impl SignerRecovery {
    pub(crate) fn new(
        senders: Arc<SenderCache>,
        chain: SigningChain,
    ) -> Result<Self, SequencerError> {
        let threads = rayon::ThreadPoolBuilder::new()
            .thread_name(|index| format!("ande-recover-{index}"))
            .start_handler(|_| {
                // Only on Linux does `nice` apply to one thread.
                if cfg!(target_os = "linux")
                    && let Err(error) = rustix::process::nice(AFTER_BLOCKS)
                {
                    tracing::debug!(%error, "signatures are recovered with the priority of blocks");
                }
            })
            .build()
            .map_err(|error| SequencerError::Threads(error.to_string()))?;
        Ok(Self { threads, waiting: Arc::default(), senders, chain })
    }

    /// Decodes and checks transactions with these hashes, in order.
    pub(crate) async fn recover(&self, raws: Vec<(B256, Bytes)>) -> Result<Vec<Recovered>, Busy> {
        let arrived = raws.into_iter().map(|(hash, raw)| Arrived { hash, raw, sender: None });
        let mut arrived: Vec<Arrived> = arrived.collect();
        name_known(&mut arrived, &self.senders);
        let chain = self.chain;
        // Who signed authorizations is not remembered.
        if arrived.iter().all(|it| it.sender.is_some() && !is_set_code(&it.raw)) {
            return Ok(without_courier(find(arrived, chain), chain));
        }
        let mut recovered = Vec::with_capacity(arrived.len());
        let pieces = {
            let mut waiting = self.waiting.lock();
            if waiting.len() >= MAX_WAITING {
                return Err(Busy);
            }
            waiting.push(arrived)
        };
        for _ in &pieces {
            let (waiting, senders) = (self.waiting.clone(), self.senders.clone());
            self.threads.spawn(move || {
                let jobs = waiting.lock().next();
                work(jobs, &senders, chain);
            });
        }
        for piece in pieces {
            recovered.extend(piece.await.map_err(|_| Busy)?);
        }
        Ok(without_courier(recovered, chain))
    }

    /// What is known of the transactions of a block, recovering the rest on all cores. Blocks.
    /// `pooled` gives the summaries of those that a pool knows.
    pub(crate) fn look_up(
        senders: &SenderCache,
        chain: SigningChain,
        transactions: &Transactions,
        pooled: impl FnOnce(&[B256]) -> Vec<Option<TransactionSummary>>,
    ) -> Vec<LookedUp> {
        let hashes = transactions.hashes();
        let mut known = senders.get_all(hashes.iter());
        let new: Vec<usize> = (0..hashes.len()).filter(|index| known[*index].is_none()).collect();
        fill(&mut known, hashes, pooled);
        senders.put_all(new.into_iter().filter_map(|index| Some((hashes[index], known[index]?))));
        let missing = hashes.iter().zip(transactions).zip(&known);
        let missing = missing.filter(|(_, known)| known.is_none());
        let missing =
            missing.map(|((hash, raw), _)| Arrived { hash: *hash, raw: raw.clone(), sender: None });
        let mut found = find_all(missing.collect(), senders, chain).into_iter();
        let looked = hashes.iter().zip(known).map(|(hash, known)| {
            let found = || found.next().map(|found| Ok(found?.summary()));
            (*hash, known.map(Ok).or_else(found).unwrap_or(Err(PoolError::InvalidSender)))
        });
        looked.collect()
    }
}

/// Nobody may send or queue a transaction of the courier: blocks get those from the executor.
fn without_courier(mut recovered: Vec<Recovered>, chain: SigningChain) -> Vec<Recovered> {
    let Some(courier) = chain.courier else { return recovered };
    for one in &mut recovered {
        if one.as_ref().is_ok_and(|transaction| transaction.sender() == courier) {
            *one = Err(PoolError::Courier(courier));
        }
    }
    recovered
}

/// Notes the senders that are remembered.
fn name_known(arrived: &mut [Arrived], senders: &SenderCache) {
    let known = senders.get_all(arrived.iter().map(|it| &it.hash));
    for (arrived, known) in arrived.iter_mut().zip(known) {
        arrived.sender = known.map(|summary| summary.sender).or(arrived.sender);
    }
}

fn work(mut jobs: Vec<Job>, senders: &SenderCache, chain: SigningChain) {
    // Nobody may be waiting any more.
    jobs.retain(|job| !job.reply.is_closed());
    let (lists, replies): (Vec<_>, Vec<_>) = jobs
        .into_iter()
        .map(|Job { arrived, reply, .. }| {
            let length = arrived.len();
            (arrived, (length, reply))
        })
        .unzip();
    // Nothing here may wait for other threads of the pool: it would take up further jobs meanwhile.
    let mut recovered =
        find_once(lists.into_iter().flatten().collect(), senders, chain).into_iter();
    for (length, reply) in replies {
        let _ = reply.send(recovered.by_ref().take(length).collect());
    }
}

/// Decodes and checks transactions and finds out who signed them, in order, on all cores. Blocks.
fn find_all(arrived: Vec<Arrived>, senders: &SenderCache, chain: SigningChain) -> Vec<Recovered> {
    if arrived.len() <= AT_ONCE {
        return find_once(arrived, senders, chain);
    }
    let lists = arrived.into_par_iter().chunks(AT_ONCE);
    lists.flat_map_iter(|list| find_once(list, senders, chain)).collect()
}

/// As [`find`], with a last look into the cache, which learns the signers at once: on a busy node transactions and their
/// block are worked on side by side.
fn find_once(
    mut arrived: Vec<Arrived>,
    senders: &SenderCache,
    chain: SigningChain,
) -> Vec<Recovered> {
    name_known(&mut arrived, senders);
    let recovered = find(arrived, chain);
    senders.put_all(recovered.iter().flatten().map(|it| (it.hash(), it.summary())));
    recovered
}

/// As [`find_all`] on this core, and without the cache.
fn find(arrived: Vec<Arrived>, chain: SigningChain) -> Vec<Recovered> {
    let decode = |Arrived { hash, raw, sender }| {
        Ok((UnrecoveredTransaction::decode(raw, hash, chain)?, sender))
    };
    let decoded: Vec<Result<_, PoolError>> = arrived.into_iter().map(decode).collect();
    let unknown = decoded.iter().flatten().filter(|(_, sender)| sender.is_none());
    let unknown: Vec<_> = unknown.map(|(transaction, _)| transaction).collect();
    let mut signers = recover_all(&UnrecoveredTransaction::all_signed(&unknown)).into_iter();
    let name = |decoded: Result<(UnrecoveredTransaction, Option<Address>), PoolError>| {
        let (transaction, sender) = decoded?;
        let sender = sender.or_else(|| signers.next().flatten()).ok_or(PoolError::InvalidSender)?;
        Ok(transaction.by_sender(sender))
    };
    decoded.into_iter().map(name).collect()
}

/// Asks the pool for what is not known.
fn fill(
    known: &mut [Option<TransactionSummary>],
    hashes: &[B256],
    pooled: impl FnOnce(&[B256]) -> Vec<Option<TransactionSummary>>,
) {
    let (places, missing): (Vec<usize>, Vec<B256>) = (0..hashes.len())
        .filter(|index| known[*index].is_none())
        .map(|index| (index, hashes[index]))
        .unzip();
    if missing.is_empty() {
        return;
    }
    for (place, summary) in places.into_iter().zip(pooled(&missing)) {
        known[place] = summary;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::network::test_support::transaction;

    fn list(name: u8, length: usize) -> Vec<Arrived> {
        let one = |_| Arrived { hash: B256::repeat_byte(name), raw: Bytes::new(), sender: None };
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
        assert_eq!(waiting.len(), 2 * AT_ONCE + 3);
        assert_eq!(next(&mut waiting), [(3, 1), (4, 1), (1, AT_ONCE)]);
        assert_eq!(next(&mut waiting), [(2, AT_ONCE)]);
        assert_eq!(next(&mut waiting), [(1, 1)]);
        assert_eq!((next(&mut waiting), waiting.len()), (vec![], 0));
    }

    /// The sender that the cache is told is not the one that signed.
    #[test]
    fn a_signer_is_found_once_when_its_block_overtakes_the_list() {
        let (senders, mut waiting) = (SenderCache::new(), Waiting::default());
        let (in_block, new) = (transaction(0, 0), transaction(0, 1));
        let arrived = |it: &PooledTransaction| Arrived {
            hash: it.hash(),
            raw: it.raw().clone(),
            sender: None,
        };
        let mut answer = waiting.push(vec![arrived(&in_block), arrived(&new)]).remove(0);
        senders.put_all([(in_block.hash(), in_block.summary())].into_iter());
        work(waiting.next(), &senders, 1.into());
        let remembered = senders.get_all([new.hash()].iter())[0].map(|it| it.sender);
        let answer = answer.try_recv().unwrap();
        let found: Vec<_> = answer.iter().flatten().map(|it| Some(it.sender())).collect();
        assert_eq!(found, [Some(in_block.sender()), remembered]);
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
