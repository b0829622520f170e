//! Posts batches in order. The poster watches the next batch and queues its own later batches
//! behind it.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use alloy_primitives::Address;
use ande_l1::{BlobBundle, L1View, RetryPause, TakeoverTimer, TxTurn, takeover_delay};
use ande_primitives::BatchHeader;
use ande_store::{BatchRow, BatchSummary, Store};
use ande_util::{clock::now_ms, telemetry::Metrics};
use tokio::sync::watch;
use tracing::{debug, info};

use crate::{
    BatcherError, Ledger,
    prepare::Preparer,
    steps::{Role, Step},
    submit::{Posted, Submitter},
    turn::{TakenOver, posting_rank, posting_term},
};

/// Delay before queueing a batch is retried after a failure.
const QUEUE_RETRY_DELAY: Duration = Duration::from_secs(5);

/// Posts batches when it is this node's turn.
pub(crate) struct Poster {
    pub(crate) preparer: Preparer,
    pub(crate) submitter: Submitter,
    pub(crate) ledger: Ledger,
    /// This node's validator address.
    pub(crate) own: Address,
    pub(crate) takeover: Duration,
    pub(crate) view: watch::Receiver<L1View>,
    pub(crate) metrics: Metrics,
    pub(crate) waiting: TakeoverTimer,
    pub(crate) taken_over: Option<TakenOver>,
    pub(crate) pause: RetryPause,
    /// Batches that were sent behind others.
    pub(crate) queued: BTreeSet<u64>,
}

impl Poster {
    /// Posts what is due, and returns whether it did anything.
    ///
    /// # Errors
    /// Only fatal errors. Other errors are logged and retried after a backoff.
    pub(crate) async fn step(&mut self) -> Result<bool, BatcherError> {
        if self.pause.is_on() {
            return Ok(false);
        }
        let posted = self.post_next().await;
        if let Err(error) = &posted
            && !error.is_fatal()
        {
            self.metrics.post_failures.inc();
            self.queued.clear();
            // Restart the takeover timer, so that the scheduled poster goes first when the DA layer
            // is back.
            if matches!(error, BatcherError::Layer { .. }) {
                self.waiting.restart();
                self.taken_over = None;
            }
        }
        self.pause.record(posted, BatcherError::is_fatal, "posting failed, trying again")
    }

    /// Posts the batch after the accepted tip if it is stored and this node's turn.
    async fn post_next(&mut self) -> Result<bool, BatcherError> {
        let view = self.view.borrow().clone();
        let Some(tip) = view.tip.filter(|_| view.is_up()) else { return Ok(false) };
        let index = tip.index + 1;
        let accepted = self.queued.extract_if(..index, |_| true).count();
        self.metrics.settlement_included.inc_by(accepted as u64);
        self.preparer.bundles.get_mut().forget_up_to(tip.index);
        let store = self.ledger.store();
        let Some(BatchSummary { header, da, created_at_ms, .. }) =
            store.batch_summary(index).await?
        else {
            return Ok(false);
        };
        // Nothing can be posted until the tracker has replaced a row with the wrong parent.
        if header.parent_batch_hash != tip.hash {
            return Ok(false);
        }
        let set = self.preparer.set(&header).await?;
        let term = posting_term(store, &set, &header).await?;
        let Some(rank) = posting_rank(&set, term, self.own) else {
            return Ok(false);
        };
        let transactions = self.preparer.config.now().transactions(da.size as usize);
        let step = takeover_delay(self.takeover, &view).saturating_mul(transactions);
        let age = Duration::from_millis(now_ms().saturating_sub(created_at_ms));
        let is_left =
            |last: TakenOver| last.is_followed_by((index, term), age, step.saturating_mul(rank));
        if !self.waiting.is_over(index, rank, step) && !self.taken_over.is_some_and(is_left) {
            return Ok(false);
        }
        let Some(row) = store.batch(index).await?.filter(|row| row.header == header) else {
            return Ok(false);
        };
        if rank > 0 {
            info!(batch = index, rank, "taking over a batch that was not posted");
        }
        let placed = tokio::select! {
            placed = self.preparer.placed(row, &set) => placed?,
            // Blobs can take longer than another poster needs, and the next batch may be this
            // node's.
            () = self.submitter.until_accepted(index) => {
                if !self.queued.contains(&index) {
                    info!(batch = index, "batch is already accepted, no need to prepare its data");
                    self.metrics.contract_already_known.inc();
                }
                return Ok(false);
            }
        };
        let Some((row, bundle)) = placed else { return Ok(false) };
        // Unlike the data, this is not cancelled: received signatures must reach the equivocation
        // detector.
        let row = self.preparer.certified(row, &set, &view, bundle.as_deref()).await?;
        let Some(row) = row else { return Ok(true) };
        let posted = self.post(&row, bundle.as_ref()).await.inspect_err(|_| {
            self.metrics.contract_submit_failed.inc();
        })?;
        if posted == Posted::Not {
            return Ok(false);
        }
        self.metrics.settlement_included.inc();
        if rank > 0 {
            self.metrics.settlement_recovered.inc();
            self.taken_over = (posted == Posted::ByThisNode).then_some(TakenOver { index, term });
        }
        Ok(true)
    }

    async fn post(
        &mut self,
        row: &BatchRow,
        bundle: Option<&Arc<BlobBundle>>,
    ) -> Result<Posted, BatcherError> {
        let Self { preparer, submitter, queued, metrics, pause, .. } = self;
        if !queued.remove(&row.header.batch_index) {
            metrics.contract_submits.inc();
            if pause.failures() > 0 {
                metrics.contract_submit_retries.inc();
            }
            if !submitter.is_wanted(row).await? {
                return Ok(Posted::Not);
            }
        }
        let turn = submitter.transactions.turn().await;
        let steps = submitter.steps(row, bundle).await?;
        for (place, step) in steps.iter().enumerate() {
            let meanwhile = async {
                let mut queue = Queue { preparer, submitter, turn: &turn, before: Vec::new() };
                while let Err(error) = queue.fill(row, step, &steps[place + 1..], queued).await {
                    if error.is_fatal() {
                        return error;
                    }
                    debug!(%error, "cannot queue a batch behind the previous one, trying again");
                    tokio::time::sleep(QUEUE_RETRY_DELAY).await;
                }
                std::future::pending().await
            };
            let posted = submitter.submit(&turn, row, step, meanwhile).await?;
            if posted != Posted::Not {
                return Ok(posted);
            }
        }
        Ok(Posted::Not)
    }
}

/// This node's transactions that wait for an L1 block.
struct Queue<'a> {
    preparer: &'a Preparer,
    submitter: &'a Submitter,
    turn: &'a TxTurn<'a>,
    /// The journal purposes of those transactions.
    before: Vec<String>,
}

impl Queue<'_> {
    /// Queues the `rest` of a batch's transactions behind `sent`, then the next batches as they are
    /// cut. Prepares the first batch that cannot be queued.
    async fn fill(
        &mut self,
        first: &BatchRow,
        sent: &Step,
        rest: &[Step],
        queued: &mut BTreeSet<u64>,
    ) -> Result<(), BatcherError> {
        self.before = vec![sent.purpose.clone()];
        if !self.push(first, rest).await? {
            return Ok(());
        }
        let (submitter, mut last) = (self.submitter, first.header);
        while let Some((row, bundle)) = self.preparer.ahead(last.batch_index + 1).await? {
            let steps = submitter.steps(&row, bundle.as_ref()).await?;
            if row.header.parent_batch_hash != last.content_hash()
                || !self.push(&row, &steps).await?
            {
                break;
            }
            if queued.insert(row.header.batch_index) {
                submitter.metrics.contract_submits.inc();
            }
            last = row.header;
        }
        Ok(())
    }

    /// Sends transactions of a batch; returns whether all could be sent.
    async fn push(&mut self, row: &BatchRow, steps: &[Step]) -> Result<bool, BatcherError> {
        for step in steps {
            if self.before.len() >= self.preparer.config.now().max_in_flight
                || step.role == Role::Submits
                    && opens_epoch(self.preparer.ledger.store(), row).await?
                || !self.submitter.queue(self.turn, &self.before, row, step).await?
            {
                return Ok(false);
            }
            self.before.push(step.purpose.clone());
        }
        Ok(true)
    }
}

/// Whether a batch may be the first of its epoch. It cannot be queued then, because its gas depends
/// on the candidates and needs an estimate.
async fn opens_epoch(store: &Store, row: &BatchRow) -> Result<bool, BatcherError> {
    let BatchHeader { era, epoch, batch_index, .. } = row.header;
    let before = store.batch_summary(batch_index.saturating_sub(1)).await?;
    Ok(before.is_none_or(|it| (it.header.era, it.header.epoch) != (era, epoch)))
}
