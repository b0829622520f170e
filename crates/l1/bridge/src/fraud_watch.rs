//! Detects bridge fraud. Compares the withdrawal roots on L1 with this node's chain, and the
//! chain's deposits with the forced queue.
//!
//! A node follows certified blocks without consulting the queue. A forged deposit therefore gives
//! roots that agree with the node's own chain, and only the second comparison detects it.

use std::{
    collections::HashSet,
    error::Error,
    time::{Duration, Instant},
};

use alloy_primitives::{Address, B256};
use ande_contracts::AndeGate;
use ande_l1::{BridgeView, OpenProposal};
use ande_primitives::Height;
use ande_rpc::Unrecorded;
use ande_store::ForcedStart;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::{deposit_audit::Deposits, parts::BridgeParts};

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Number of queue entries that are read at a time.
const PAGE: u64 = 256;

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

/// A prefix of the forced queue.
#[derive(Clone, Copy, Debug)]
struct Queue {
    entries: u64,
    /// The bridge's messages among these entries.
    deposits: Deposits,
}

/// Raises the fraud alarm at a forged deposit or withdrawal root, and publishes the bridge's metrics.
#[derive(Debug)]
pub struct FraudWatch {
    node: BridgeParts,
    bridge: Address,
    /// The part of the queue that the blocks up to `checked` consumed.
    queue: Queue,
    /// Block up to which the deposits were compared.
    checked: u64,
    has_forged_deposit: bool,
    /// Heights and roots of the records that were compared.
    compared: HashSet<(u64, B256)>,
    /// The last recorded root, and the messages that wait for the next record.
    waiting: Option<(B256, Unrecorded)>,
}

fn forged_deposits(honest: u64, forged: u64) -> String {
    format!("forged deposits after block {honest}, up to {forged}")
}

impl FraudWatch {
    /// Returns `None` for a chain without a bridge. `start` is the oldest stored position of the forced queue.
    #[must_use]
    pub fn new(node: BridgeParts, start: ForcedStart) -> Option<Self> {
        let deposits = Deposits { count: start.deposits, hash: start.arrived_hash };
        Some(Self {
            bridge: node.evm.bridge()?.bridge,
            node,
            queue: Queue { entries: start.position.up_to, deposits },
            checked: 0,
            has_forged_deposit: false,
            compared: HashSet::new(),
            waiting: None,
        })
    }

    /// Runs until `stop`.
    pub async fn run(mut self, stop: CancellationToken) {
        while stop.run_until_cancelled(tokio::time::sleep(CHECK_INTERVAL)).await.is_some() {
            let (view, queued, now) = {
                let l1 = self.node.l1.borrow();
                (l1.bridge.clone(), l1.queued, l1.latest_time)
            };
            // A shutdown also freezes the engine.
            let is_alarmed = self.node.alarm.has_frozen() && !stop.is_cancelled();
            if let Err(error) = self.compare(view.as_ref(), queued, is_alarmed).await {
                warn!(%error, "cannot compare the bridge contract with the chain");
            }
            let Some(view) = view else { continue };
            let open =
                view.records.iter().filter(|it| !self.compared.contains(&(it.height, it.root)));
            self.node.metrics.bridge_unverified.set(open.count() as u64);
            self.report_changes(view, now);
        }
    }

    /// Publishes what stops the bridge, and when it can end or change.
    fn report_changes(&self, view: BridgeView, now: u64) {
        let (metrics, is_open) = (&self.node.metrics, !view.is_closed());
        metrics.bridge_unreadable.set_flag(view.error.is_some());
        metrics.bridge_strike.set(view.struck_at.filter(|_| is_open).unwrap_or(0));
        metrics.bridge_record_age.set(view.record_age(now).unwrap_or(0));
        OpenProposal::publish(view.proposal, metrics);
        let guard = view.guard.filter(|_| is_open).unwrap_or_default();
        let ends_in = if guard.ends_at == 0 { 0.0 } else { guard.ends_at as f64 - now as f64 };
        metrics.bridge_ends_in.set(ends_in);
        metrics.bridge_verifier_change.set(guard.verifier_changes_at);
        metrics.bridge_successor.set(guard.moves_at);
    }

    async fn compare(
        &mut self,
        view: Option<&BridgeView>,
        queued: u64,
        is_alarmed: bool,
    ) -> Result<()> {
        let head = self.node.evm.head().number;
        let known = self.node.store.forced_end().await?.up_to;
        self.compare_deposits(self.last_within(known, head).await?).await?;
        // The check above needs only stored data. The checks below need L1.
        let Some(view) = view else { return Ok(()) };
        // If blocks consumed entries that the queue lacks, the endpoints may just be behind. Once
        // they have shown a forgery, that explanation is ruled out. The contract accepts no honest
        // batch of such blocks, so a forgery shows before their ether can leave.
        if is_alarmed && !self.has_forged_deposit {
            let honest = self.last_within(queued, head).await?;
            if honest < head && honest == self.checked {
                self.has_forged_deposit = true;
                self.node.alarm.raise(&forged_deposits(honest, honest + 1));
            }
        }
        let mut compared = HashSet::new();
        for record in
            view.records.iter().filter(|it| it.height <= self.checked && it.era <= self.node.era.0)
        {
            let (height, recorded) = (record.height, record.root);
            compared.insert((height, recorded));
            if !self.compared.contains(&(height, recorded)) {
                let own = self.node.root_in(height, head).await?;
                if own != recorded {
                    self.node.alarm.raise(&format!(
                        "forged root {recorded} for block {height}, which has {own}"
                    ));
                }
            }
        }
        self.compared = compared;

        let is_recorded = self.node.call_gate(head, AndeGate::rootCall {}).await?? == view.root();
        let waiting = self.waiting.filter(|(root, _)| *root == view.root());
        let first_seen = (view.root(), Unrecorded { since: Instant::now(), height: head });
        self.waiting = (!is_recorded).then(|| waiting.unwrap_or(first_seen));
        let unrecorded = self.waiting.map(|(_, unrecorded)| unrecorded);
        self.node.progress.send_modify(|progress| progress.unrecorded = unrecorded);
        let age = unrecorded.map_or(0.0, |it| it.since.elapsed().as_secs_f64());
        self.node.metrics.bridge_unrecorded_age.set(age);
        self.node
            .metrics
            .bridge_undelivered
            .set(self.node.call_gate(head, AndeGate::undeliveredCall {}).await??);
        Ok(())
    }

    /// Finds the last block up to `head` that has consumed at most `entries` queue entries.
    async fn last_within(&self, entries: u64, head: u64) -> Result<u64> {
        let is_beyond = async |height| -> Result<bool> {
            let commit = self.node.store.commit_at(Height(height)).await?;
            Ok(commit.is_some_and(|commit| commit.block.header.forced_up_to > entries))
        };
        if head == self.checked || !is_beyond(head).await? {
            return Ok(head);
        }
        let (mut within, mut beyond) = (self.checked, head);
        while within + 1 < beyond {
            let middle = within.midpoint(beyond);
            if is_beyond(middle).await? {
                beyond = middle;
            } else {
                within = middle;
            }
        }
        Ok(within)
    }

    /// Compares the deposits up to a block whose queue entries are final on this node.
    async fn compare_deposits(&mut self, head: u64) -> Result<()> {
        if head == self.checked {
            return Ok(());
        }
        let Some((queue, is_honest)) = self.compare_at(head, self.queue).await? else {
            return Ok(());
        };
        if !is_honest && !std::mem::replace(&mut self.has_forged_deposit, true) {
            self.node.alarm.raise(&self.first_forged(head).await);
        }
        self.node.metrics.bridge_deposits.inc_by(queue.deposits.count - self.queue.deposits.count);
        (self.checked, self.queue) = (head, queue);
        Ok(())
    }

    /// Finds the first forged block by binary search, and returns the finding.
    async fn first_forged(&self, mut forged: u64) -> String {
        let (mut honest, mut below, mut queue) = (self.checked, self.checked, self.queue);
        while below + 1 < forged {
            let middle = below.midpoint(forged);
            match self.compare_at(middle, queue).await {
                Ok(Some((_, false))) => forged = middle,
                Ok(Some((read, true))) => (honest, below, queue) = (middle, middle, read),
                // Pruned.
                Ok(None) | Err(_) => below = middle,
            }
        }
        forged_deposits(honest, forged)
    }

    /// Advances `queue` to the entries that the block at `height` has consumed. Also returns
    /// whether exactly the deposits among them have arrived.
    async fn compare_at(&self, height: u64, mut queue: Queue) -> Result<Option<(Queue, bool)>> {
        let Some(commit) = self.node.store.commit_at(Height(height)).await? else {
            return Ok(None);
        };
        let arrived = self.node.call_gate(height, AndeGate::arrivedHashCall {}).await??;
        let consumed = commit.block.header.forced_up_to;
        while queue.entries < consumed {
            let count = PAGE.min(consumed - queue.entries) as usize;
            let page = self.node.store.forced(queue.entries, count).await?;
            let Some(last) = page.last() else { return Ok(None) };
            queue.entries = last.index + 1;
            queue.deposits.extend(self.bridge, &page);
        }
        Ok(Some((queue, arrived == queue.deposits.hash)))
    }
}
