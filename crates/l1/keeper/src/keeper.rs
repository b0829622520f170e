//! The keeper loop, which sends the maintenance calls one at a time, the most urgent first.

use std::{fmt, sync::Arc, time::Duration};

use ande_bridge::{DebtRelease, RootRecorder};
use ande_consensus_api::ConsensusSigner;
use ande_l1::{L1View, MaintenanceError, MaintenanceSender, RetryPause};
use ande_rpc::BridgeProgress;
use ande_util::telemetry::Metrics;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::{
    downtime::Downtime, evidence::EvidenceReporter, freeze::SetFreezer, halt_advice::HaltAdvice,
    jail::Jail, pools::PoolSlashes, presence::Presence, removal::Removal,
};

#[derive(Clone, Copy)]
enum Duty {
    ReportVotes,
    ReportCheckpoints,
    Freeze,
    SettleDowntime,
    ConfirmPresence,
    RespondToRemoval,
    RecordRoot,
    ReleaseDebts,
    CheckJail,
    RecordSlash,
}

impl Duty {
    /// The most urgent first.
    const ALL: [Self; 10] = [
        Self::ReportVotes,
        Self::ReportCheckpoints,
        Self::Freeze,
        Self::SettleDowntime,
        Self::ConfirmPresence,
        Self::RespondToRemoval,
        Self::RecordRoot,
        Self::ReleaseDebts,
        Self::CheckJail,
        Self::RecordSlash,
    ];
}

/// The progress and timers of each duty.
#[derive(Default)]
struct Duties {
    evidence: EvidenceReporter,
    freezer: SetFreezer,
    downtime: Downtime,
    presence: Presence,
    removal: Removal,
    roots: RootRecorder,
    debts: DebtRelease,
    jail: Jail,
    pools: PoolSlashes,
    advice: HaltAdvice,
    /// Backoff after failures, indexed by [`Duty`].
    pauses: [RetryPause; Duty::ALL.len()],
}

/// Sends maintenance calls when it is this validator's turn.
pub struct Keeper {
    sender: MaintenanceSender,
    /// Tells whether this node is a standby, which leaves the calls to the active node.
    signer: Arc<dyn ConsensusSigner>,
    view: watch::Receiver<L1View>,
    metrics: Metrics,
    duties: Duties,
    /// The duties that this keeper performs.
    assigned: &'static [Duty],
}

impl fmt::Debug for Keeper {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Keeper").field("sender", &self.sender).finish_non_exhaustive()
    }
}

impl Keeper {
    /// Creates a keeper, which does nothing until [`run`](Self::run).
    #[must_use]
    pub fn new(
        sender: MaintenanceSender,
        signer: Arc<dyn ConsensusSigner>,
        view: watch::Receiver<L1View>,
        metrics: Metrics,
    ) -> Self {
        Self { sender, signer, view, metrics, duties: Duties::default(), assigned: &Duty::ALL }
    }

    /// Limits the keeper to removals, for a node that posts nothing. Its validator responds, so the
    /// chain's owner alone must not be able to remove it.
    #[must_use]
    pub fn only_for_removals(self) -> Self {
        Self { assigned: &[Duty::RespondToRemoval], ..self }
    }

    /// Has the keeper report rejected records of the bridge to the node's status.
    #[must_use]
    pub fn reporting_to(mut self, progress: watch::Sender<BridgeProgress>) -> Self {
        self.duties.roots = RootRecorder::new(progress);
        self
    }

    /// Runs until `stop`, and sleeps for `tick` whenever no duty is due.
    ///
    /// # Errors
    /// Only fatal errors. Other errors are logged and retried after a backoff.
    pub async fn run(
        mut self,
        tick: Duration,
        stop: CancellationToken,
    ) -> Result<(), MaintenanceError> {
        let work = async {
            loop {
                if !(self.signer.is_active() && self.step().await?) {
                    tokio::time::sleep(tick).await;
                }
            }
        };
        stop.run_until_cancelled(work).await.unwrap_or(Ok(()))
    }

    /// Performs the most urgent duty that is due, and returns whether there was one.
    async fn step(&mut self) -> Result<bool, MaintenanceError> {
        let view = self.view.borrow().clone();
        if !view.is_up() {
            return Ok(false);
        }
        self.duties.advice.advise(&self.sender, &view).await;
        for &duty in self.assigned {
            // A duty that keeps failing must not block the others.
            if self.duties.pauses[duty as usize].is_on() {
                continue;
            }
            let done = self.perform(duty, &view).await;
            let message = "a maintenance call to the contract failed, trying again";
            if self.duties.pauses[duty as usize].record(
                done,
                MaintenanceError::is_fatal,
                message,
            )? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn perform(&mut self, duty: Duty, view: &L1View) -> Result<bool, MaintenanceError> {
        let Self { sender, metrics, duties, .. } = self;
        match duty {
            Duty::ReportVotes => duties.evidence.report_votes(sender, view, metrics).await,
            Duty::ReportCheckpoints => {
                duties.evidence.report_checkpoints(sender, view, metrics).await
            }
            Duty::Freeze => duties.freezer.freeze_next(sender, view).await,
            Duty::SettleDowntime => duties.downtime.settle(sender, view).await,
            Duty::ConfirmPresence => duties.presence.confirm(sender, view).await,
            Duty::RespondToRemoval => duties.removal.respond(sender, view).await,
            Duty::RecordRoot => duties.roots.step(sender, view).await,
            Duty::ReleaseDebts => duties.debts.step(sender, view).await,
            Duty::CheckJail => duties.jail.check(sender, view).await,
            Duty::RecordSlash => duties.pools.record_slash(sender, view).await,
        }
    }
}
