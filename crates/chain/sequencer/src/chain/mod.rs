//! This node's chain, which implements the [`Application`](ande_consensus_api::Application) trait
//! for the consensus engine.
//!
//! A block is built ([`build`]) or validated ([`validate`]) on the tip, and committed with its
//! certificate ([`commit`]). Blocks that the executor has missed are replayed ([`startup`],
//! [`replay`]). [`inclusion_lists`] keep a proposer from leaving transactions out.

mod application;
mod block_rules;
mod build;
mod candidate_rules;
mod client_block;
mod commit;
mod fee_reports;
mod forced_entries;
mod frame;
mod inclusion_lists;
mod omissions;
mod ordering;
mod pace;
mod replay;
mod reserve;
mod selection;
mod set_change;
mod sole_budget;
mod stage;
mod startup;
mod store_index;
mod tip;
mod unposted;
mod validate;

use std::sync::Arc;

use alloy_primitives::Address;
use ande_consensus_api::{AppError, BatchRoom};
use ande_execution::Executor;
use ande_l1::L1View;
use ande_primitives::{Block, Domain, Era, Height, forks::ForkOutlook, with_causes};
use ande_store::Store;
use ande_util::telemetry::Metrics;
use async_trait::async_trait;
pub use candidate_rules::{ClockTolerance, check_candidate, check_time};
pub use fee_reports::NextReports;
use forced_entries::InclusionGrace;
use inclusion_lists::InclusionLists;
pub use ordering::Ordering;
use pace::TimelyBytes;
use parking_lot::Mutex;
pub use replay::Replay;
use sole_budget::SoleBudget;
pub use startup::recover;
pub use store_index::StoreIndex;
use tip::Tip;
use tokio::sync::watch;
use tracing::info;
use unposted::Unposted;

use crate::{SequencerConfig, SequencerError, TransactionPool};

/// Tracks the validator set in the modes without contracts, where blocks announce its changes.
#[async_trait]
pub trait Membership: Send + Sync {
    /// Applies the membership changes of a committed block, before the next height begins.
    async fn follow(&self, block: &Block) -> Result<(), AppError>;
}

/// The settings and services that a [`Chain`] needs.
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
    /// The last era for which reorged blocks were dropped from the store. A later era reorgs out
    /// the blocks above its start, so this chain stops when the store has a later era.
    pub era: Era,
    /// The first height of the chain's next phase, which has another source of validator sets. This
    /// process stops before that height.
    pub until: Option<Height>,
    /// Executor.
    pub executor: Arc<dyn Executor>,
    /// The hard fork schedule, and the time from which this node stops taking part.
    pub forks: watch::Receiver<ForkOutlook>,
    /// The mempool.
    pub pool: Arc<TransactionPool>,
    /// The latest view of L1. A change wakes tasks that wait for an epoch's validator set.
    pub l1: watch::Receiver<L1View>,
    /// The number of forced transactions that the other validators report having read.
    pub shared_forced: watch::Receiver<u64>,
    /// The fee reports that may come next.
    pub reports: watch::Receiver<NextReports>,
    /// The capacity of the next batch, if known.
    pub batch_room: watch::Receiver<Option<BatchRoom>>,
    /// The source of validator sets in the modes without contracts. Its eras reorg no blocks out
    /// while the node runs.
    pub membership: Option<Arc<dyn Membership>>,
    /// Metrics.
    pub metrics: Metrics,
}

impl std::fmt::Debug for ChainParts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ChainParts").field("config", &self.config).finish_non_exhaustive()
    }
}

/// The chain of this node: the [`Application`](ande_consensus_api::Application) behind every engine.
pub struct Chain {
    parts: ChainParts,
    tip: Mutex<Tip>,
    unposted: Mutex<Unposted>,
    timely_bytes: Mutex<TimelyBytes>,
    /// The compute gas of the next block's [`reserve`], if it needs one.
    reserve_gas: Mutex<Option<u64>>,
    sole_budget: Mutex<SoleBudget>,
    omissions: Mutex<omissions::Omissions>,
    inclusion_grace: InclusionGrace,
    lists: InclusionLists,
    proposed_report: Mutex<fee_reports::ProposedReport>,
    forced_fault: watch::Sender<Option<String>>,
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
    /// [`SequencerError`] if the executor cannot be brought to the stored tip.
    pub async fn open(parts: ChainParts) -> Result<Self, SequencerError> {
        let parts = ChainParts { store: parts.store.for_consensus(), ..parts };
        let tip = startup::catch_up(&parts.store, &*parts.executor).await?;
        parts.pool.caught_up();
        info!(height = tip.parent.height.0, hash = %tip.parent.hash, "chain opened");
        let unposted = Unposted::load(&parts.store).await?;
        Ok(Self {
            sole_budget: Mutex::new(SoleBudget::new(parts.config.block_time.clone())),
            parts,
            tip: Mutex::new(tip),
            unposted: Mutex::new(unposted),
            timely_bytes: Mutex::new(TimelyBytes::ANY),
            reserve_gas: Mutex::default(),
            omissions: Mutex::default(),
            inclusion_grace: InclusionGrace::default(),
            lists: InclusionLists::default(),
            proposed_report: Mutex::default(),
            forced_fault: watch::Sender::default(),
        })
    }

    /// Reports a certified block that violates the rules for forced transactions. The chain imports
    /// no further block then. Only a chain with [`SequencerConfig::audits_forced`] detects this.
    #[must_use]
    pub fn forced_fault(&self) -> watch::Receiver<Option<String>> {
        self.forced_fault.subscribe()
    }
}

/// Wraps an error after which the local state cannot be trusted.
fn fatal<E: std::error::Error>(doing: &'static str) -> impl FnOnce(E) -> AppError {
    move |error| AppError::Fatal(format!("{doing}: {}", with_causes(&error)))
}

/// Wraps a transient error.
fn unavailable<E: std::error::Error>(error: E) -> AppError {
    AppError::Unavailable(with_causes(&error))
}
