//! The batcher service and its two loops.

use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, Instant},
};

use ande_consensus_api::{ConsensusSigner, DataLayer};
use ande_l1::{
    BlobSource, Coordinators, L1View, Pace, RefundTag, RetryPause, TakeoverTimer, TxManager,
    takeover_delay,
};
use ande_net::peer::PeerClient;
use ande_primitives::Height;
use ande_util::{
    clock::{Scheduled, now_ms},
    telemetry::{BatchStateLabels, Metrics},
};
use tokio::sync::{Mutex, watch};
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

use crate::{
    BatcherConfig, BatcherError, CheckpointService, Ledger, accepted::Accepted,
    batch_tracker::BatchTracker, config::POLL_INTERVAL, poster::Poster, prepare::Preparer,
    seen_checkpoints::SeenCheckpoints, submit::Submitter,
};

/// Interval between checks of pending L1 transactions.
const HOUSEKEEPING_INTERVAL: Duration = Duration::from_secs(30);
/// Retention of checkpoint signatures. It exceeds the time for which the production profile accepts
/// evidence after an epoch has ended.
const SIGNATURE_RETENTION: Duration = Duration::from_secs(16 * 24 * 3_600);

/// The dependencies of a [`Batcher`].
#[derive(Clone)]
pub struct BatcherParts {
    /// The batches of the chain.
    pub ledger: Ledger,
    /// Signs checkpoints and serves the checkpoint requests of peers.
    pub service: CheckpointService,
    /// The validator key, behind slashing protection.
    pub signer: Arc<dyn ConsensusSigner>,
    /// Client for requests to the other validators.
    pub peers: PeerClient,
    /// Sends L1 transactions with the posting key.
    pub transactions: TxManager,
    /// The manager of the voting key, if that is not the posting key. The batcher only reconciles its journal.
    pub voting_key: Option<TxManager>,
    /// Reads the blobs of accepted batches.
    pub blobs: BlobSource,
    /// Makes the L1 reader poll faster while a batch is waiting to be accepted.
    pub pace: Pace,
    /// The DA layer, if one is configured.
    pub layer: Option<Arc<dyn DataLayer>>,
    /// The node's view of L1.
    pub view: watch::Receiver<L1View>,
    /// Metrics.
    pub metrics: Metrics,
}

impl core::fmt::Debug for BatcherParts {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("BatcherParts").field("ledger", &self.ledger).finish_non_exhaustive()
    }
}

/// Cuts, certifies, posts and tracks batches.
///
/// The batcher runs two loops. The tracking loop runs on every node: it cuts batches and
/// reconciles their rows with L1. The posting loop posts the next batch when it is this node's
/// turn. The loops share only the rows and the key, so a slow L1 transaction delays nothing but the next transaction.
#[derive(Debug)]
pub struct Batcher {
    config: Scheduled<BatcherConfig>,
    parts: BatcherParts,
}

impl Batcher {
    /// Creates a batcher, which does nothing until [`run`](Self::run).
    #[must_use]
    pub const fn new(config: Scheduled<BatcherConfig>, parts: BatcherParts) -> Self {
        Self { config, parts }
    }

    /// Runs until `shutdown`.
    ///
    /// # Errors
    /// The store failed, or L1 holds a certified batch that contradicts this node's chain. The
    /// local state is then in doubt, and the process must exit.
    pub async fn run(self, shutdown: CancellationToken) -> Result<(), BatcherError> {
        let at_start = self.config.now();
        info!(
            posting = at_start.enabled,
            interval_ms = at_start.interval.as_millis(),
            max_data_bytes = at_start.max_data_bytes,
            max_blobs = at_start.max_blobs,
            "batcher started"
        );
        let Self { config, parts } = self;
        let tracked = until_shutdown(&shutdown, track(config.clone(), parts.clone()));
        if !at_start.enabled {
            tracked.await?;
            shutdown.cancelled().await;
            return Ok(());
        }
        let posted = post(config, parts, shutdown.clone());
        tokio::try_join!(tracked, posted).map(|_| ())
    }
}

/// Cuts batches and keeps rows and settled heads up to date.
async fn track(config: Scheduled<BatcherConfig>, parts: BatcherParts) -> Result<(), BatcherError> {
    let seen_checkpoints = seen_checkpoints(&parts);
    let BatcherParts {
        ledger,
        transactions,
        voting_key,
        blobs,
        pace,
        layer,
        mut view,
        metrics,
        ..
    } = parts;
    // A majority of the endpoints must agree on which batches are accepted.
    let client = transactions.client().by_majority();
    let accepted = Accepted { client, coordinators: Coordinators::default(), blobs, layer };
    let mut tracker = BatchTracker::start(ledger.clone(), accepted, seen_checkpoints).await?;
    let mut heads = ledger.store().heads();
    let mut housekeeping: Option<Instant> = None;
    let mut reported = None;
    let mut finalized = None;
    loop {
        let extended = ledger.extend().await;
        metrics.batcher_cutting_failed.set_flag(extended.is_err());
        let cut = match extended {
            Ok(cut) => cut,
            Err(error) if error.is_fatal() => return Err(error),
            Err(error) => {
                report(&mut reported, &error, "batches cannot be cut");
                0
            }
        };
        metrics.settlement_created.inc_by(cut);
        let (seen, config) = (view.borrow_and_update().clone(), config.now());
        let takeover =
            takeover_delay(config.takeover, &seen) * config.transactions(config.max_data_bytes);
        let unpaid = ledger.fees().now().map_or(0, |fees| fees.idle_interval_ms);
        let interval = config.interval.max(Duration::from_millis(unpaid));
        metrics.batcher_interval.set((interval + takeover).as_secs_f64());
        let complete = match tracker.update(&seen).await {
            Ok(complete) => {
                reported = None;
                complete
            }
            Err(error) if error.is_fatal() => {
                error!(%error, "cannot track the batches on L1");
                return Err(error);
            }
            Err(error) => {
                report(&mut reported, &error, "cannot track the accepted batches, trying again");
                true
            }
        };
        if housekeeping.is_none_or(|at| at.elapsed() >= HOUSEKEEPING_INTERVAL) && seen.is_up() {
            housekeeping = Some(Instant::now());
            keep_house(&transactions, voting_key.as_ref(), &seen, &metrics).await?;
            let kept = u64::try_from(SIGNATURE_RETENTION.as_millis()).unwrap_or(u64::MAX);
            ledger.store().forget_checkpoints(now_ms().saturating_sub(kept)).await?;
            ledger.store().forget_ended_l1_txs().await?;
        }
        if let Some(pending) = show(&ledger, &seen, &metrics).await? {
            let head = heads.borrow().latest;
            pace.set_waiting(
                pending > 0 || needs_set(&seen, head) || seen.queued > seen.forced.tail,
            );
        }
        if let Some(tip) = seen.final_tip {
            let before = finalized.replace(tip.index).unwrap_or(tip.index);
            metrics.settlement_finalised.inc_by(tip.index.saturating_sub(before));
        }
        if cut > 0 || (!complete && seen.tip.is_some()) {
            continue;
        }
        tokio::select! {
            changed = heads.changed() => if changed.is_err() { return Ok(()) },
            changed = view.changed() => if changed.is_err() { return Ok(()) },
            () = tokio::time::sleep(POLL_INTERVAL) => {}
        }
    }
}

/// Posts batches.
async fn post(
    config: Scheduled<BatcherConfig>,
    parts: BatcherParts,
    shutdown: CancellationToken,
) -> Result<(), BatcherError> {
    let mut heads = parts.ledger.store().heads();
    let mut view = parts.view.clone();
    let seen_checkpoints = seen_checkpoints(&parts);
    let (takeover, tick) = (config.now().takeover, config.now().tick());
    let mut poster = Poster {
        preparer: Preparer {
            config,
            ledger: parts.ledger.clone(),
            service: parts.service,
            signer: Arc::clone(&parts.signer),
            peers: parts.peers,
            transactions: parts.transactions.clone(),
            view: parts.view.clone(),
            seen_checkpoints,
            bundles: Mutex::default(),
            layer: parts.layer,
            puts: Mutex::default(),
        },
        submitter: Submitter {
            ledger: parts.ledger.clone(),
            tag: RefundTag::new(parts.signer.address(), parts.transactions.address()),
            transactions: parts.transactions,
            view: parts.view.clone(),
            metrics: parts.metrics.clone(),
        },
        ledger: parts.ledger,
        own: parts.signer.address(),
        takeover,
        view: parts.view,
        metrics: parts.metrics,
        waiting: TakeoverTimer::default(),
        taken_over: None,
        queued: BTreeSet::new(),
        pause: RetryPause::default(),
    };
    let work = async {
        loop {
            if parts.signer.is_active() && poster.step().await? {
                continue;
            }
            tokio::select! {
                changed = heads.changed() => if changed.is_err() { return Ok(()) },
                changed = view.changed() => if changed.is_err() { return Ok(()) },
                () = tokio::time::sleep(tick) => {}
            }
        }
    };
    until_shutdown(&shutdown, work).await
}

fn seen_checkpoints(parts: &BatcherParts) -> SeenCheckpoints {
    SeenCheckpoints {
        store: parts.ledger.store().clone(),
        domain: parts.signer.domain().clone(),
        metrics: parts.metrics.clone(),
    }
}

/// Runs `work` until it ends or the node shuts down.
async fn until_shutdown(
    shutdown: &CancellationToken,
    work: impl Future<Output = Result<(), BatcherError>>,
) -> Result<(), BatcherError> {
    shutdown.run_until_cancelled(work).await.unwrap_or(Ok(()))
}

async fn keep_house(
    transactions: &TxManager,
    voting_key: Option<&TxManager>,
    view: &L1View,
    metrics: &Metrics,
) -> Result<(), BatcherError> {
    let mut reconciled = transactions.reconcile(view.final_block).await;
    if let (Ok(()), Some(voting_key)) = (&reconciled, voting_key) {
        reconciled = voting_key.reconcile(view.final_block).await;
    }
    match reconciled {
        Ok(()) => metrics.last_reconcile.set(now_ms()),
        Err(ande_l1::TxError::Journal(error)) => return Err(error.into()),
        Err(error) => warn!(%error, "cannot check the pending L1 transactions"),
    }
    Ok(())
}

/// Whether the chain is in the last epoch with a known validator set, and soon needs the next set.
fn needs_set(view: &L1View, head: Height) -> bool {
    let known = view.config.zip(view.last_frozen_epoch);
    known.is_none_or(|(config, last)| config.rules.epoch_of(head.next()) >= last)
}

/// Updates the batch metrics. Returns the number of batches that are not accepted yet, if known.
async fn show(
    ledger: &Ledger,
    view: &L1View,
    metrics: &Metrics,
) -> Result<Option<u64>, BatcherError> {
    let Some(tip) = view.tip else { return Ok(None) };
    let cut = ledger.tip().await?.index;
    let finalized = view.final_tip.map_or(0, |tip| tip.index);
    let pending = cut.saturating_sub(tip.index);
    let next = ledger.store().batch_summary(tip.index + 1).await?;
    let waiting = next.as_ref().map_or(0, |row| now_ms().saturating_sub(row.created_at_ms));
    let next = next.map(|row| row.state);
    let submitted = match next {
        Some(state @ ande_store::BatchState::Submitted) => {
            let last = ledger.store().last_batch_in_state(state).await?;
            last.map_or(0, |row| row.header.batch_index.saturating_sub(tip.index))
        }
        _ => 0,
    };
    let failed = u64::from(next == Some(ande_store::BatchState::Failed));
    metrics.batches_pending.set(pending);
    metrics.batches_posted.set(tip.index);
    metrics.batches_confirmed.set(finalized);
    metrics.batcher_last_posted.set(tip.accepted_at);
    metrics.batcher_waiting.set(Duration::from_millis(waiting).as_secs_f64());
    for (state, count) in [
        ("created", pending.saturating_sub(submitted + failed)),
        ("submitted", submitted),
        ("failed", failed),
        ("included", tip.index.saturating_sub(finalized)),
        ("finalized", finalized),
    ] {
        metrics.batcher_batches.set(&BatchStateLabels { state }, count);
    }
    Ok(Some(pending))
}

/// Logs an error unless it repeats the previous one.
fn report(reported: &mut Option<String>, error: &BatcherError, what: &'static str) {
    let text = error.to_string();
    if reported.as_ref() != Some(&text) {
        warn!(error = %text, "{what}");
        *reported = Some(text);
    }
}
