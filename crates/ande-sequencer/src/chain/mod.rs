//! The chain of this node, behind the [`Application`](ande_consensus::Application) that every
//! consensus engine talks to.
//!
//! A block is built ([`build`]) or judged ([`validate`]) on the tip, committed with its certificate
//! ([`commit`]), and executed again when the executor has missed it ([`startup`], [`replay`]).

mod application;
mod build;
mod candidate_rules;
mod client_block;
mod commit;
mod forced_entries;
mod ordering;
mod pace;
mod replay;
mod startup;
mod store_index;
mod tip;
mod unposted;
mod validate;

use std::sync::Arc;

use alloy_primitives::Address;
use ande_consensus::{AppError, BatchRoom};
use ande_execution::Executor;
use ande_forks::{Fork, ForkOutlook};
use ande_l1::L1View;
use ande_primitives::{Block, Domain, Era, Height, with_causes};
use ande_store::Store;
use ande_telemetry::Metrics;
use async_trait::async_trait;
use parking_lot::Mutex;
use tokio::sync::watch;
use tracing::info;

pub use candidate_rules::ClockTolerance;
pub use ordering::Ordering;
pub use replay::Replay;
pub use startup::recover;
pub use store_index::StoreIndex;

use crate::{SequencerConfig, SequencerError, TransactionPool};
use forced_entries::Insistence;
use pace::TimelyBytes;
use tip::Tip;
use unposted::Unposted;

/// Who makes the next blocks, where blocks say it.
#[async_trait]
pub trait Membership: Send + Sync {
    /// Takes what a committed block says of it, before the next height begins.
    async fn follow(&self, block: &Block) -> Result<(), AppError>;
}

/// What the chain is made of.
#[derive(Clone)]
pub struct ChainParts {
    /// Settings.
    pub config: SequencerConfig,
    /// Key this node builds blocks with.
    pub signer: Address,
    /// Domain of all consensus signatures.
    pub domain: Domain,
    /// Durable state.
    pub store: Store,
    /// The last era for which void blocks were dropped from the store. What is above the beginning
    /// of a later one is void, so the chain ends when there is one.
    pub era: Era,
    /// First height that is not for this process: somebody else names its validators.
    pub until: Option<Height>,
    /// Executor.
    pub executor: Arc<dyn Executor>,
    /// The rules of blocks by their time, and from when on this node takes no part.
    pub forks: watch::Receiver<ForkOutlook>,
    /// Pool of pending transactions.
    pub pool: Arc<TransactionPool>,
    /// Settlement chain as last read; wakes waits for the set of an epoch.
    pub l1: watch::Receiver<L1View>,
    /// Entries of the forced queue that the other validators say they know.
    pub shared_forced: watch::Receiver<u64>,
    /// What the next batch holds, if that is known.
    pub batch_room: watch::Receiver<Option<BatchRoom>>,
    /// The members, where no contract names them. Their eras make nothing void while the node runs.
    pub membership: Option<Arc<dyn Membership>>,
    /// Metrics.
    pub metrics: Metrics,
}

impl std::fmt::Debug for ChainParts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ChainParts").field("config", &self.config).finish_non_exhaustive()
    }
}

/// The chain of this node: the [`Application`](ande_consensus::Application) behind every engine.
pub struct Chain {
    parts: ChainParts,
    tip: Mutex<Tip>,
    unposted: Mutex<Unposted>,
    timely_bytes: Mutex<TimelyBytes>,
    insistence: Insistence,
}

impl std::fmt::Debug for Chain {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Chain").field("tip", &self.tip.lock().parent).finish_non_exhaustive()
    }
}

impl Chain {
    /// Opens the stored chain and brings the executor to its tip.
    ///
    /// # Errors
    /// [`SequencerError`] when database and executor cannot be brought together.
    pub async fn open(parts: ChainParts) -> Result<Self, SequencerError> {
        let parts = ChainParts { store: parts.store.for_consensus(), ..parts };
        let tip = startup::catch_up(&parts.store, &*parts.executor).await?;
        parts.pool.caught_up();
        info!(height = tip.parent.height.0, hash = %tip.parent.hash, "chain opened");
        let unposted = Unposted::load(&parts.store).await?;
        Ok(Self {
            parts,
            tip: Mutex::new(tip),
            unposted: Mutex::new(unposted),
            timely_bytes: Mutex::new(TimelyBytes::ANY),
            insistence: Insistence::default(),
        })
    }

    /// The rules of a block of this time; `Err` says why this node takes no part in it.
    fn fork_at(&self, timestamp_ms: u64) -> Result<Fork, String> {
        let (forks, timestamp) = (self.parts.forks.borrow(), timestamp_ms / 1_000);
        forks.refusal(timestamp).map_or_else(|| Ok(forks.schedule.at(timestamp)), Err)
    }
}

/// An error after which the local state is doubtful.
fn fatal<E: std::error::Error>(doing: &'static str) -> impl FnOnce(E) -> AppError {
    move |error| AppError::Fatal(format!("{doing}: {}", with_causes(&error)))
}

/// An error that may pass.
fn unavailable<E: std::error::Error>(error: E) -> AppError {
    AppError::Unavailable(with_causes(&error))
}
