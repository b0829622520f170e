//! The keeper's duties towards the bridge: it has roots attested and recorded, so that users need
//! not do so before they claim, and lets the daily limit release debts.

use std::time::{Duration, Instant};

use alloy::{
    eips::BlockId,
    primitives::{Address, B256},
    sol_types::SolCall as _,
};
use ande_contracts::AndeBridge;
use ande_l1::{
    Attest, AttestError, AttesterClient, BridgeView, L1Client, L1View, RootRecord,
    newest_settled_batch,
};
use futures::FutureExt as _;
use tokio_util::task::AbortOnDropHandle;
use tracing::{debug, info, warn};

use super::{Keeper, Sent};
use crate::{
    BatcherError,
    turn::{Waiting, keeper_rank, step},
};

/// Maximum number of roots that validators pay for per withdrawal delay: one an hour in production.
pub(crate) const RECORDS_PER_DELAY: u64 = 24;
const DAY: u64 = 86_400;
/// How many batches before the newest settled one are tried, in this order, if attesters lag.
const FALLBACKS: [u64; 3] = [1, 4, 16];
/// Bounds of the delay before a failed attempt to record is repeated.
const MIN_RETRY_DELAY: Duration = Duration::from_secs(1);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(60);

/// A batch, with the `attest` call that must precede its record.
type Attested = (RootRecord, Option<Attest>);

/// The progress and timers of the bridge duties.
#[derive(Debug, Default)]
pub(super) struct BridgeTurns {
    recording: Waiting,
    /// Signatures are collected in a task, so that slow attesters delay no other duty.
    collection: Option<AbortOnDropHandle<Result<Attested, AttestError>>>,
    attesters: Option<AttesterClient>,
    retry_at: Option<Instant>,
    /// L1 time before which this node sends no further record, even if the last one was struck.
    quiet_until: u64,
    releasing: Waiting,
    /// The last UTC day whose limit was applied to the debts.
    released_day: u64,
}

/// The kind of change since the newest record.
#[derive(Clone, Copy, Debug)]
enum Change {
    MessageRoot,
    State,
    Nothing,
}

impl Change {
    /// Seconds after the newest record from which the next one is due. An exit pays the state of
    /// the last ready record, and 30 days without a record end the bridge, so an idle chain records
    /// too. A bridge cannot end if it is unused or has no exit.
    fn interval(self, bridge: &BridgeView) -> Option<u64> {
        let can_end = bridge.guard.as_ref().is_some_and(|guard| guard.ends_at != 0);
        match self {
            Self::MessageRoot => Some(bridge.delay / RECORDS_PER_DELAY),
            Self::State => can_end.then_some(bridge.delay.min(DAY)),
            Self::Nothing => can_end.then_some(DAY),
        }
    }

    fn is_due(self, bridge: &BridgeView, now: u64) -> bool {
        let last = bridge.records.first().map_or(0, |it| it.readyAt.saturating_sub(bridge.delay));
        self.interval(bridge).is_some_and(|interval| now >= last + interval)
    }
}

fn open_bridge(view: &L1View) -> Option<&BridgeView> {
    view.bridge.as_ref().filter(|it| !it.is_closed() && view.latest_time >= it.paused_until)
}

impl Keeper {
    pub(super) async fn record_root(&mut self, view: &L1View) -> Result<bool, BatcherError> {
        let turns = &mut self.turns.bridge;
        let Some(bridge) = open_bridge(view) else {
            turns.collection = None;
            return Ok(false);
        };
        if let Some(collection) = &mut turns.collection {
            let Some(ended) = collection.now_or_never() else { return Ok(false) };
            turns.collection = None;
            match ended {
                Ok(Ok(attested)) => return self.send_record(view, bridge, attested).await,
                Ok(Err(error)) => warn!(%error, "cannot record a root yet"),
                Err(error) => warn!(%error, "the collection of attestations failed"),
            }
            self.retry_later(bridge);
            return Ok(false);
        }
        if view.latest_time < turns.quiet_until
            || turns.retry_at.is_some_and(|at| Instant::now() < at)
            || !Change::MessageRoot.is_due(bridge, view.latest_time)
        {
            return Ok(false);
        }
        let Some(index) = self.newest_recordable(view, bridge).await? else { return Ok(false) };
        let Some(newest) = self.due_record(view, bridge, index).await? else {
            self.turns.bridge.recording = Waiting::default();
            return Ok(false);
        };
        let Some(rank) = self.bridge_rank(view, bridge.last_recorded()).await? else {
            return Ok(false);
        };
        let wait = step(self.takeover, view);
        if !self.turns.bridge.recording.is_over(bridge.last_recorded(), rank, wait) {
            return Ok(false);
        }
        let Some(attesters) = self.attesters(bridge)? else {
            return self.send_record(view, bridge, (newest, None)).await;
        };
        let mut older = Vec::new();
        for back in FALLBACKS {
            older.extend(self.due_record(view, bridge, index.saturating_sub(back)).await?);
        }
        let l1 = self.transactions.client().clone();
        let collection = tokio::spawn(first_attested(l1, attesters, newest, older));
        self.turns.bridge.collection = Some(AbortOnDropHandle::new(collection));
        Ok(false)
    }

    /// Attesters sign only settled batches. A bridge without a verifier takes any accepted batch.
    async fn newest_recordable(
        &self,
        view: &L1View,
        bridge: &BridgeView,
    ) -> Result<Option<u64>, BatcherError> {
        Ok(match bridge.guard {
            Some(_) => newest_settled_batch(&self.store).await?,
            None => view.last_accepted_batch(&self.store).await?,
        })
    }

    /// The record of a batch, if it is worth its gas now.
    async fn due_record(
        &self,
        view: &L1View,
        bridge: &BridgeView,
        index: u64,
    ) -> Result<Option<RootRecord>, BatcherError> {
        if index <= bridge.last_recorded() {
            return Ok(None);
        }
        let Some(next) = RootRecord::of(&self.store, index).await? else { return Ok(None) };
        let recorded = self.store.batch_summary(bridge.last_recorded()).await?;
        let change = if next.claim.message_root != bridge.root() {
            Change::MessageRoot
        } else if recorded.map_or(B256::ZERO, |it| it.header.state_root) != next.claim.state_root {
            Change::State
        } else {
            Change::Nothing
        };
        Ok(change.is_due(bridge, view.latest_time).then_some(next))
    }

    async fn bridge_rank(&self, view: &L1View, task: u64) -> Result<Option<u32>, BatcherError> {
        let Some(tip) = view.tip else { return Ok(None) };
        let set = self.store.set_at(tip.end_height).await?;
        Ok(set.and_then(|set| keeper_rank(&set.committee, task, self.own)))
    }

    /// The client for the current committee, or `None` if the bridge has no committee.
    fn attesters(&mut self, bridge: &BridgeView) -> Result<Option<AttesterClient>, BatcherError> {
        let Some((verifier, committee)) = bridge.committee() else { return Ok(None) };
        let known = &mut self.turns.bridge.attesters;
        if known.as_ref().is_none_or(|client| !client.is_for(verifier, committee)) {
            let chain_id = self.transactions.client().chain_id();
            *known = Some(AttesterClient::new(chain_id, verifier, committee.clone())?);
        }
        Ok(known.clone())
    }

    async fn send_record(
        &mut self,
        view: &L1View,
        bridge: &BridgeView,
        (record, attest): Attested,
    ) -> Result<bool, BatcherError> {
        let batch = record.batch_index;
        if batch <= bridge.last_recorded() {
            return Ok(false);
        }
        // The L1 block distinguishes this attempt in the journal from one that failed or was struck.
        let attempt = format!("{}:{}", record.claim.batch_hash, view.latest);
        let mut sent = Sent::Done;
        if let Some(Attest { verifier, input }) = attest {
            sent = self.send_to(verifier, &format!("attest:{attempt}"), input).await?;
        }
        if matches!(sent, Sent::Done) {
            let purpose = format!("record:{attempt}");
            sent = self.send_to(bridge.address, &purpose, record.record).await?;
        }
        match sent {
            Sent::Done => {
                info!(batch, "withdrawal root recorded");
                self.turns.bridge.quiet_until =
                    view.latest_time + (bridge.delay / RECORDS_PER_DELAY).max(1);
            }
            // Another validator was faster, or the verifier has no evidence yet.
            Sent::Refused(reverted) => debug!(batch, %reverted, "withdrawal root not recorded"),
        }
        self.retry_later(bridge);
        Ok(true)
    }

    /// Validators restart their turns too, so that they do not all send once the attesters return.
    fn retry_later(&mut self, bridge: &BridgeView) {
        let delay = Duration::from_secs(bridge.delay / RECORDS_PER_DELAY);
        let turns = &mut self.turns.bridge;
        turns.retry_at = Some(Instant::now() + delay.clamp(MIN_RETRY_DELAY, MAX_RETRY_DELAY));
        turns.recording.again();
    }

    /// Applies the day's limit to the bridge's debts. A day without such a call releases nothing.
    pub(super) async fn release_debts(&mut self, view: &L1View) -> Result<bool, BatcherError> {
        let has_backlog = |it: &&BridgeView| it.guard.as_ref().is_some_and(|it| it.has_backlog);
        let Some(bridge) = open_bridge(view).filter(has_backlog) else { return Ok(false) };
        let day = view.latest_time / DAY;
        if self.turns.bridge.released_day == day {
            return Ok(false);
        }
        let Some(rank) = self.bridge_rank(view, day).await? else { return Ok(false) };
        if !self.turns.bridge.releasing.is_over(day, rank, step(self.takeover, view)) {
            return Ok(false);
        }
        let (call, at) = (AndeBridge::leftTodayCall {}, BlockId::latest());
        // With a backlog, any claim or collection uses up the day's limit.
        if !self.transactions.client().call(bridge.address, &call, at).await?.is_zero() {
            // The zero address is owed nothing, so no recipient's code runs at this node's cost.
            let input = AndeBridge::collectCall { to: Address::ZERO }.abi_encode();
            let purpose = format!("collect:{}", view.latest);
            match self.send_to(bridge.address, &purpose, input.into()).await? {
                Sent::Done => info!("the bridge's daily limit was applied to its debts"),
                Sent::Refused(reverted) => {
                    debug!(%reverted, "the bridge's debts were not released");
                    self.turns.bridge.releasing.again();
                    return Ok(false);
                }
            }
        }
        self.turns.bridge.released_day = day;
        Ok(true)
    }
}

/// Returns the first batch that enough attesters sign, or the error for the newest one.
async fn first_attested(
    l1: L1Client,
    attesters: AttesterClient,
    newest: RootRecord,
    older: Vec<RootRecord>,
) -> Result<Attested, AttestError> {
    let error = match attesters.prepare(&l1, &newest).await {
        Ok(attest) => return Ok((newest, attest)),
        Err(error) => error,
    };
    for batch in older {
        if let Ok(attest) = attesters.prepare(&l1, &batch).await {
            return Ok((batch, attest));
        }
    }
    Err(error)
}

#[cfg(test)]
mod tests {
    use ande_l1::BridgeGuard;

    use super::*;

    #[test]
    fn messages_are_recorded_hourly_state_once_per_delay_and_an_idle_chain_daily() {
        let intervals = |delay, guard| {
            let bridge = BridgeView { delay, guard, ..BridgeView::default() };
            [Change::MessageRoot, Change::State, Change::Nothing].map(|it| it.interval(&bridge))
        };
        let used = || Some(BridgeGuard { ends_at: 1, ..BridgeGuard::default() });
        assert_eq!(intervals(DAY, used()), [3_600, DAY, DAY].map(Some));
        assert_eq!(intervals(7 * DAY, used()), [7 * 3_600, DAY, DAY].map(Some));
        assert_eq!(intervals(20, used()), [0, 20, DAY].map(Some));
        for cannot_end in [Some(BridgeGuard::default()), None] {
            assert_eq!(intervals(DAY, cannot_end), [Some(3_600), None, None]);
        }
    }
}
