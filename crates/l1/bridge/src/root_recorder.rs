//! Has withdrawal roots attested and recorded in the bridge, so that users need not do so before they
//! claim.

use std::time::{Duration, Instant};

use alloy_primitives::B256;
use ande_l1::{
    BridgeView, CallOutcome, L1Client, L1View, MaintenanceError, MaintenanceSender, RootRecord,
    TakeoverTimer, newest_settled_batch,
};
use ande_rpc::BridgeProgress;
use futures::FutureExt as _;
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;
use tracing::{debug, info, warn};

use crate::attester_client::{Attest, AttestError, AttesterClient};

const DAY: u64 = 86_400;
/// How many batches before the newest settled one are tried, in this order, if attesters lag.
const FALLBACKS: [u64; 3] = [1, 4, 16];
/// Bounds of the delay before a failed attempt to record is repeated.
const MIN_RETRY_DELAY: Duration = Duration::from_secs(1);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(60);

/// A batch, with the `attest` call that must precede its record.
type Attested = (RootRecord, Option<Attest>);

/// Records a root when one is due and it is this validator's turn.
#[derive(Debug, Default)]
pub struct RootRecorder {
    recording: TakeoverTimer,
    /// Signatures are collected in a task, so that slow attesters delay no other duty.
    collection: Option<AbortOnDropHandle<Result<Attested, AttestError>>>,
    attesters: Option<AttesterClient>,
    retry_at: Option<Instant>,
    /// L1 time before which this node sends no further record, even if the last one was struck.
    quiet_until: u64,
    progress: watch::Sender<BridgeProgress>,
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
    /// the last ready record, and a bridge without records ends, so an idle chain records too. A
    /// bridge cannot end if it is unused or has no exit.
    ///
    /// A record postpones the end only by counting from the record before it. After an outage the
    /// first record therefore gains nothing, and the next ones follow as soon as they are refunded.
    fn interval(self, bridge: &BridgeView, now: u64) -> Option<u64> {
        let can_end = bridge.guard.as_ref().is_some_and(|guard| guard.ends_at != 0);
        match self {
            Self::State | Self::Nothing if !can_end => None,
            Self::State if !bridge.is_late(now) => Some(bridge.delay.min(DAY)),
            Self::Nothing if !bridge.is_late(now) => Some(DAY),
            _ => Some(bridge.record_interval()),
        }
    }

    fn is_due(self, bridge: &BridgeView, now: u64) -> bool {
        let last = bridge.records.first().map_or(0, |it| it.readyAt.saturating_sub(bridge.delay));
        self.interval(bridge, now).is_some_and(|interval| now >= last.saturating_add(interval))
    }
}

impl RootRecorder {
    /// Creates a recorder that tells `progress` why the contract rejects a record.
    #[must_use]
    pub fn new(progress: watch::Sender<BridgeProgress>) -> Self {
        Self { progress, ..Self::default() }
    }

    /// Advances the next record. Returns whether it tried to send one.
    ///
    /// # Errors
    /// The store or L1 fails.
    pub async fn step(
        &mut self,
        sender: &MaintenanceSender,
        view: &L1View,
    ) -> Result<bool, MaintenanceError> {
        let Some(bridge) = view.open_bridge() else {
            self.collection = None;
            return Ok(false);
        };
        if let Some(collection) = &mut self.collection {
            let Some(ended) = collection.now_or_never() else { return Ok(false) };
            self.collection = None;
            match ended {
                Ok(Ok(attested)) => return self.send_record(sender, view, bridge, attested).await,
                Ok(Err(error)) => warn!(%error, "cannot record a root yet"),
                Err(error) => warn!(%error, "the collection of attestations failed"),
            }
            self.retry_later(bridge);
            return Ok(false);
        }
        if view.latest_time < self.quiet_until
            || self.retry_at.is_some_and(|at| Instant::now() < at)
            || !Change::MessageRoot.is_due(bridge, view.latest_time)
        {
            return Ok(false);
        }
        let Some(index) = Self::newest_recordable(sender, view, bridge).await? else {
            return Ok(false);
        };
        let Some(newest) = Self::due_record(sender, view, bridge, index).await? else {
            self.recording = TakeoverTimer::default();
            return Ok(false);
        };
        let Some(rank) = sender.rank(view, bridge.last_recorded()).await? else {
            return Ok(false);
        };
        let wait = sender.takeover_delay(view);
        if !self.recording.is_over(bridge.last_recorded(), rank, wait) {
            return Ok(false);
        }
        let Some(attesters) = self.attesters(sender, bridge)? else {
            return self.send_record(sender, view, bridge, (newest, None)).await;
        };
        let mut older = Vec::new();
        for back in FALLBACKS {
            older.extend(Self::due_record(sender, view, bridge, index.saturating_sub(back)).await?);
        }
        let l1 = sender.transactions.client().clone();
        let collection = tokio::spawn(first_attested(l1, attesters, newest, older));
        self.collection = Some(AbortOnDropHandle::new(collection));
        Ok(false)
    }

    /// Attesters sign only settled batches. A bridge without a verifier takes any accepted batch.
    async fn newest_recordable(
        sender: &MaintenanceSender,
        view: &L1View,
        bridge: &BridgeView,
    ) -> Result<Option<u64>, MaintenanceError> {
        Ok(match bridge.guard {
            Some(_) => newest_settled_batch(&sender.store).await?,
            None => view.last_accepted_batch(&sender.store).await?,
        })
    }

    /// The record of a batch, if it is worth its gas now.
    async fn due_record(
        sender: &MaintenanceSender,
        view: &L1View,
        bridge: &BridgeView,
        index: u64,
    ) -> Result<Option<RootRecord>, MaintenanceError> {
        if index <= bridge.last_recorded() {
            return Ok(None);
        }
        let Some(next) = RootRecord::load(&sender.store, index).await? else { return Ok(None) };
        let recorded = sender.store.batch_summary(bridge.last_recorded()).await?;
        let change = if next.claim.message_root != bridge.root() {
            Change::MessageRoot
        } else if recorded.map_or(B256::ZERO, |it| it.header.state_root) != next.claim.state_root {
            Change::State
        } else {
            Change::Nothing
        };
        Ok(change.is_due(bridge, view.latest_time).then_some(next))
    }

    /// The client for the current committee, or `None` if the bridge has no committee.
    fn attesters(
        &mut self,
        sender: &MaintenanceSender,
        bridge: &BridgeView,
    ) -> Result<Option<AttesterClient>, MaintenanceError> {
        let Some((verifier, committee)) = bridge.committee() else { return Ok(None) };
        let known = &mut self.attesters;
        if known.as_ref().is_none_or(|client| !client.is_for(verifier, committee)) {
            let chain_id = sender.transactions.client().chain_id();
            *known = Some(AttesterClient::new(chain_id, verifier, committee.clone())?);
        }
        Ok(known.clone())
    }

    async fn send_record(
        &mut self,
        sender: &MaintenanceSender,
        view: &L1View,
        bridge: &BridgeView,
        (record, attest): Attested,
    ) -> Result<bool, MaintenanceError> {
        let batch = record.batch_index;
        if batch <= bridge.last_recorded() {
            return Ok(false);
        }
        // The L1 block distinguishes this attempt in the journal from one that failed or was struck.
        let attempt = format!("{}:{}", record.claim.batch_hash, view.latest);
        let mut sent = CallOutcome::Succeeded;
        if let Some(Attest { verifier, input }) = attest {
            sent = sender.send_to(verifier, &format!("attest:{attempt}"), input).await?;
        }
        if matches!(sent, CallOutcome::Succeeded) {
            let purpose = format!("record:{attempt}");
            sent = sender.send_to(bridge.address, &purpose, record.record).await?;
        }
        let rejection = match sent {
            CallOutcome::Succeeded => {
                info!(batch, "withdrawal root recorded");
                self.quiet_until = view.latest_time + bridge.record_interval().max(1);
                None
            }
            // Another validator was faster, or the verifier has no evidence yet.
            CallOutcome::Rejected(reverted) => {
                debug!(batch, %reverted, "withdrawal root not recorded");
                Some((batch, reverted.to_string()))
            }
        };
        self.progress.send_modify(|progress| progress.rejection = rejection);
        self.retry_later(bridge);
        Ok(true)
    }

    /// Validators restart their turns too, so that they do not all send once the attesters return.
    fn retry_later(&mut self, bridge: &BridgeView) {
        let delay = Duration::from_secs(bridge.record_interval());
        self.retry_at = Some(Instant::now() + delay.clamp(MIN_RETRY_DELAY, MAX_RETRY_DELAY));
        self.recording.restart();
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
            [Change::MessageRoot, Change::State, Change::Nothing].map(|it| it.interval(&bridge, 0))
        };
        let used = || Some(BridgeGuard { ends_at: 1, ..BridgeGuard::default() });
        assert_eq!(intervals(DAY, used()), [3_600, DAY, DAY].map(Some));
        assert_eq!(intervals(7 * DAY, used()), [7 * 3_600, DAY, DAY].map(Some));
        assert_eq!(intervals(20, used()), [0, 20, DAY].map(Some));
        for cannot_end in [Some(BridgeGuard::default()), None] {
            assert_eq!(intervals(DAY, cannot_end), [Some(3_600), None, None]);
        }
    }

    #[test]
    fn after_an_outage_an_idle_chain_records_hourly() {
        let mut bridge = BridgeView { delay: DAY, ..BridgeView::default() };
        let ends_at = bridge.capabilities.ends_after();
        bridge.guard = Some(BridgeGuard { ends_at, ..BridgeGuard::default() });
        assert_eq!(Change::Nothing.interval(&bridge, 3 * DAY), Some(DAY));
        assert_eq!(Change::Nothing.interval(&bridge, 5 * DAY), Some(3_600));
    }
}
