//! The durable mempool, which journals a client's transaction before it acknowledges it.
//!
//! Transactions enter through [`ingress`]. Those of clients wait in the [`submit_queue`], and those
//! of peers count against a quota and are kept as [`copies`]. [`admission`] validates both kinds, and
//! [`pool_maintenance`] removes them as the chain advances. A node recovers each sender once: see
//! [`signer_recovery`], [`signers`] and [`sender_cache`].

mod admission;
mod copies;
mod evm_accounts;
mod inclusion;
mod ingress;
mod journal_pruner;
mod journaling;
mod pool_maintenance;
mod screening;
mod sender_cache;
mod signer_recovery;
mod signers;
mod submit_queue;

use std::{
    sync::{Arc, atomic::AtomicBool},
    time::{Duration, Instant},
};

pub use admission::{InsertOutcome, Refusal, Taken};
use alloy_primitives::{Address, B256, Bytes, map::B256Map};
use alloy_rlp::Encodable as _;
use ande_consensus_api::{PoolStatus, PooledEntry};
use ande_primitives::Transactions;
use ande_store::Store;
use ande_txpool::{Account, BlockRoom, InsertKind, Pool, PooledTransaction, TransactionSummary};
use ande_util::{
    clock::Scheduled,
    telemetry::{Metrics, PoolDropLabels},
};
pub use evm_accounts::EvmAccounts;
pub use ingress::Ingress;
use journal_pruner::JournalPruner;
use parking_lot::Mutex;
pub use sender_cache::SenderCache;
use signer_recovery::SignerRecovery;
use signers::{LookedUp, Recovered};
use tokio::sync::{Notify, broadcast, watch};
use tracing::{info, warn};

use crate::{
    SequencerConfig, SequencerError,
    network::{GossipHorizon, Regossip},
};

/// Largest header of an RLP list below 16 MiB.
pub(crate) const RLP_LIST_HEADER: usize = 4;
/// Arrivals that a slow listener may be behind before it loses some.
const ARRIVALS: usize = 4096;
/// Journaled transactions recovered at the same time at the start.
const REFILL: usize = 256;

/// Pending transactions of this node, journaled before they are acknowledged.
pub struct TransactionPool {
    held: Arc<Mutex<Held>>,
    store: Store,
    pruner: JournalPruner,
    recovery: SignerRecovery,
    /// Whether the last write of clients' new transactions to the journal failed.
    is_journal_unwritable: AtomicBool,
    metrics: Metrics,
    started: Instant,
    room: Scheduled<BlockRoom>,
    knows_accounts: bool,
    arrived: Notify,
    arrivals: broadcast::Sender<B256>,
}

/// Transactions in memory.
struct Held {
    pool: Pool,
    gossip_horizon: GossipHorizon,
    /// Those whose journal entry is being written: not to be acknowledged to anybody yet. The
    /// channel closes when the write has ended, well or not.
    journaling: B256Map<watch::Receiver<()>>,
    /// How often the execution left transactions out for no visible reason.
    suspects: B256Map<u8>,
    expired_at: Duration,
}

impl std::fmt::Debug for TransactionPool {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TransactionPool").field("status", &self.status()).finish_non_exhaustive()
    }
}

impl TransactionPool {
    /// Opens the pool and refills it from the journal. `senders` is what the executor asks.
    ///
    /// # Errors
    /// When the journal cannot be read.
    pub async fn open(
        pool: Pool,
        store: Store,
        config: &SequencerConfig,
        senders: Arc<SenderCache>,
        metrics: Metrics,
    ) -> Result<Self, SequencerError> {
        let transactions = config.max_block_transactions;
        let gas = if pool.knows_accounts() { pool.limits().block_gas_limit } else { u64::MAX };
        let room = config.max_block_bytes.map(move |bytes| BlockRoom {
            transactions,
            bytes: bytes.saturating_sub(RLP_LIST_HEADER),
            gas,
        });
        let knows_accounts = pool.knows_accounts();
        let held = Arc::new(Mutex::new(Held {
            pool,
            gossip_horizon: GossipHorizon::default(),
            journaling: B256Map::default(),
            suspects: B256Map::default(),
            expired_at: Duration::ZERO,
        }));
        let service = Self {
            knows_accounts,
            pruner: JournalPruner::new(store.clone(), Arc::downgrade(&held)),
            held,
            store,
            recovery: SignerRecovery::new(senders, config.signing_chain())?,
            is_journal_unwritable: AtomicBool::new(false),
            metrics,
            started: Instant::now(),
            room,
            arrived: Notify::new(),
            arrivals: broadcast::Sender::new(ARRIVALS),
        };
        service.refill().await?;
        Ok(service)
    }

    /// Takes back what was acknowledged before the start.
    async fn refill(&self) -> Result<(), SequencerError> {
        let journal = self.store.journal_load().await?;
        let mut gone = Vec::new();
        for chunk in journal.chunks(REFILL) {
            let chunk = Transactions::from(chunk.to_vec());
            let recovered =
                self.recover_exempt(chunk.clone()).await.map_err(SequencerError::Threads)?;
            for ((hash, raw), outcome) in chunk.hashes().iter().zip(&chunk).zip(recovered) {
                let restored = outcome.and_then(|transaction| {
                    // Blocks may have become smaller.
                    self.check_size(raw)?;
                    let mut held = self.held.lock();
                    // Whether anybody else knows it is not known.
                    held.gossip_horizon.postpone(*hash);
                    held.pool.restore(transaction, Duration::ZERO)
                });
                match restored {
                    Ok(InsertKind::Replaced(old)) => gone.push(old.hash()),
                    Ok(InsertKind::New | InsertKind::Duplicate) => {}
                    Err(reason) => {
                        warn!(%hash, %reason, "cannot restore a journaled transaction to the mempool");
                        gone.push(*hash);
                    }
                }
            }
        }
        self.store.journal_prune(|| gone).await?;
        let PoolStatus { pending, queued, .. } = self.status();
        info!(transactions = pending + queued, "restored the mempool from its journal");
        Ok(())
    }

    /// Room of a block whose RLP-encoded transactions may have at most `max_bytes`.
    #[must_use]
    pub fn room_within(&self, max_bytes: usize) -> BlockRoom {
        let room = self.room.now();
        BlockRoom { bytes: room.bytes.min(max_bytes.saturating_sub(RLP_LIST_HEADER)), ..room }
    }

    /// Returns the room of a block with this timestamp.
    pub(crate) fn room_at(&self, timestamp_ms: u64) -> BlockRoom {
        self.room.at_ms(timestamp_ms)
    }

    /// The next transactions as the pool chooses them, of those that are `wanted`.
    #[must_use]
    pub fn best_for(
        &self,
        room: BlockRoom,
        wanted: impl FnMut(&PooledTransaction) -> bool,
    ) -> Vec<Arc<PooledTransaction>> {
        self.held.lock().pool.best_where(room, within_encoded(room.bytes, wanted))
    }

    /// Like [`best_for`](Self::best_for), by waiting time instead of by tip.
    pub(crate) fn longest_waiting(
        &self,
        room: BlockRoom,
        wanted: impl FnMut(&PooledTransaction) -> bool,
    ) -> Vec<Arc<PooledTransaction>> {
        self.held.lock().pool.longest_waiting(room, within_encoded(room.bytes, wanted))
    }

    /// Pooled transactions as the list for a block. The executor finds their hashes and signers ready.
    #[must_use]
    pub fn offer<'a>(
        &self,
        chosen: impl Iterator<Item = &'a Arc<PooledTransaction>>,
    ) -> Transactions {
        let mut summaries = Vec::with_capacity(chosen.size_hint().0);
        let transactions = Transactions::with_hashes(chosen.map(|chosen| {
            summaries.push(chosen.summary());
            (chosen.raw().clone(), chosen.hash())
        }));
        self.recovery.signers.cache.put_block(&transactions, summaries);
        transactions
    }

    /// Base fee of the next block in wei per gas.
    pub(crate) fn base_fee(&self) -> u128 {
        self.held.lock().pool.base_fee()
    }

    /// What is known of the transactions of a block. Only the signatures of those that were never
    /// seen are recovered, on threads that may block.
    pub(crate) async fn look_up(
        self: &Arc<Self>,
        transactions: &Transactions,
    ) -> Result<Vec<LookedUp>, String> {
        if transactions.is_empty() {
            return Ok(Vec::new());
        }
        if let Some(summaries) = self.recovery.signers.cache.of_block(transactions) {
            let hashes = transactions.hashes().iter().copied();
            return Ok(hashes.zip(summaries.iter().copied().map(Ok)).collect());
        }
        let (service, transactions) = (self.clone(), transactions.clone());
        let looked = tokio::task::spawn_blocking(move || {
            let pooled = |hashes: &[B256]| {
                let held = service.held.lock();
                let summary = |hash| held.pool.get(hash).map(|transaction| transaction.summary());
                hashes.iter().map(summary).collect()
            };
            rayon::in_place_scope(|scope| {
                // The execution needs it next.
                scope.spawn(|_| _ = transactions.root());
                service.recovery.signers.look_up(&transactions, pooled)
            })
        });
        looked.await.map_err(|error| error.to_string())
    }

    /// Fully checks transactions to which the mempool's policy does not apply: forced and journaled ones. Does not use
    /// the queue or the threads of clients and peers.
    pub(crate) async fn recover_exempt(
        &self,
        raws: Transactions,
    ) -> Result<Vec<Recovered>, String> {
        if raws.is_empty() {
            return Ok(Vec::new());
        }
        let signers = self.recovery.signers.clone();
        let recovered = tokio::task::spawn_blocking(move || signers.recover_exempt(&raws));
        recovered.await.map_err(|error| error.to_string())
    }

    /// Checks that all transactions of a proposed block are well-formed and signed for this chain.
    pub(crate) async fn check_transactions(
        self: &Arc<Self>,
        transactions: &Transactions,
    ) -> Result<Vec<(B256, TransactionSummary)>, String> {
        let looked = self.look_up(transactions).await?;
        looked
            .into_iter()
            .map(|(hash, found)| match found {
                Ok(summary) => Ok((hash, summary)),
                Err(error) => Err(format!("transaction {hash}: {error}")),
            })
            .collect()
    }

    /// Resolves when a transaction could be in the next block.
    pub(crate) async fn wait_for_transactions(&self) {
        loop {
            let arrived = self.arrived.notified();
            tokio::pin!(arrived);
            arrived.as_mut().enable();
            if self.held.lock().pool.has_ready() {
                return;
            }
            arrived.await;
        }
    }

    /// The postponed transactions that the other validators need now.
    pub(crate) fn due_for_gossip(&self) -> Vec<Bytes> {
        let held = &mut *self.held.lock();
        held.gossip_horizon.due(&held.pool, |hash| !held.journaling.contains_key(hash))
    }

    /// What the other validators need now of the transactions that clients brought, and whether each is the next of its sender.
    /// Keeps in mind to pass the other new ones on later.
    fn pass_on<'a>(
        &self,
        taken: impl Iterator<Item = &'a (B256, InsertOutcome)>,
    ) -> Vec<(Arc<PooledTransaction>, bool)> {
        let (mut held, mut now) = (self.held.lock(), Vec::new());
        for (hash, insert_outcome) in taken {
            match insert_outcome {
                InsertOutcome::Next | InsertOutcome::Behind => {
                    now.extend(
                        held.pool.get(hash).map(|it| (it, *insert_outcome == InsertOutcome::Next)),
                    );
                }
                InsertOutcome::Beyond => held.gossip_horizon.postpone(*hash),
                InsertOutcome::Known => {}
            }
        }
        now
    }

    /// The transactions that the other validators seem to lack.
    pub(crate) fn due_again(&self, regossip: &mut Regossip, peers: usize) -> Vec<Bytes> {
        let Held { pool, gossip_horizon, journaling, .. } = &*self.held.lock();
        let may_follow =
            |hash: &B256| !journaling.contains_key(hash) && gossip_horizon.covers(pool, hash);
        regossip.look(pool, self.room.now(), gossip_horizon.next_blocks(), peers, may_follow)
    }

    pub(crate) fn count_dropped(&self, reason: &'static str, count: usize) {
        if count > 0 {
            self.metrics.pool_dropped.inc_by(&PoolDropLabels::new(reason), count as u64);
        }
    }

    /// A pending transaction.
    #[must_use]
    pub fn get(&self, hash: B256) -> Option<Bytes> {
        self.held.lock().pool.get(&hash).map(|transaction| transaction.raw().clone())
    }

    /// Returns a pending transaction if the next block could include it: it has its sender's next
    /// nonce, is funded, pays the base fee and the floor, and fits.
    #[must_use]
    pub fn includable(&self, hash: B256) -> Option<Arc<PooledTransaction>> {
        let Held { pool, journaling, .. } = &*self.held.lock();
        pool.get(&hash).filter(|transaction| {
            !journaling.contains_key(&hash)
                && pool.is_next(&hash)
                && pool.pays_enough()(transaction)
                && transaction.gas_limit() <= pool.next_block().gas
        })
    }

    /// Reads an account at the head of the chain.
    pub(crate) fn account(&self, address: Address) -> Option<Account> {
        self.held.lock().pool.account(address)
    }

    /// Returns the pending transaction of a sender that has the lowest nonce.
    pub(crate) fn next_of(&self, sender: Address) -> Option<Arc<PooledTransaction>> {
        self.held.lock().pool.of_sender(sender).next().map(|(transaction, _)| transaction.clone())
    }

    /// See [`Pool::waiting_next`]. The transactions have been pending for at least `age`.
    pub(crate) fn waiting_next(
        &self,
        age: Duration,
        wanted: impl Fn(&PooledTransaction, Account) -> bool,
    ) -> Vec<Arc<PooledTransaction>> {
        let arrived_by = self.started.elapsed().saturating_sub(age);
        self.held.lock().pool.waiting_next(arrived_by, wanted)
    }

    /// Whether any sender's next transaction has been pending for this long.
    pub(crate) fn has_waited(&self, age: Duration) -> bool {
        self.held.lock().pool.has_waited(self.started.elapsed().saturating_sub(age))
    }

    /// Size of the pool.
    #[must_use]
    pub fn status(&self) -> PoolStatus {
        let held = self.held.lock();
        let pending = held.pool.executable();
        PoolStatus { pending, queued: held.pool.len() - pending, bytes: held.pool.bytes() }
    }

    /// Transactions of one sender or of all, ascending by sender and nonce.
    #[must_use]
    pub fn content(&self, sender: Option<Address>) -> Vec<PooledEntry> {
        let transactions: Vec<(Arc<PooledTransaction>, bool)> = {
            let held = self.held.lock();
            let mut senders: Vec<Address> = match sender {
                Some(sender) => vec![sender],
                None => held.pool.senders().collect(),
            };
            senders.sort_unstable();
            senders
                .into_iter()
                .flat_map(|sender| held.pool.of_sender(sender))
                .map(|(transaction, executable)| (transaction.clone(), executable))
                .collect()
        };
        transactions
            .into_iter()
            .map(|(transaction, executable)| PooledEntry {
                sender: transaction.sender(),
                nonce: transaction.nonce(),
                raw: transaction.raw().0.clone(),
                executable,
            })
            .collect()
    }

    /// First nonce from `nonce` on for which there is no transaction of the sender.
    #[must_use]
    pub fn next_nonce(&self, sender: Address, nonce: u64) -> u64 {
        self.held.lock().pool.next_nonce(sender, nonce)
    }

    /// Hashes of transactions as they are taken.
    #[must_use]
    pub fn arrivals(&self) -> broadcast::Receiver<B256> {
        self.arrivals.subscribe()
    }
}

/// Limits the `wanted` transactions to `bytes` with their length prefixes, which [`Pool`] does not count.
fn within_encoded(
    mut bytes: usize,
    mut wanted: impl FnMut(&PooledTransaction) -> bool,
) -> impl FnMut(&PooledTransaction) -> bool {
    move |transaction| {
        let rest = bytes.checked_sub(transaction.raw().length()).filter(|_| wanted(transaction));
        rest.map(|rest| bytes = rest).is_some()
    }
}
