//! Duties on the contract that anyone may do and somebody must: proofs of misbehaviour brought,
//! sets frozen, downtime judged, roots recorded, places in the sets kept and given up.

mod advice;
mod bridge;
mod evidence;
mod places;

use std::time::{Duration, Instant};

use alloy::{
    eips::BlockId,
    primitives::{Address, Bytes},
    sol_types::SolCall as _,
};
use ande_contracts::{AndeConsensus, Reverted};
use ande_l1::{L1View, TxError, TxManager, TxRequest, TxStatus};
use ande_primitives::{Epoch, EpochSet, Era};
use ande_store::Store;
use ande_telemetry::Metrics;
use tokio::sync::watch;
use tracing::{debug, info};

use crate::{
    BatcherError,
    turn::{Pause, Waiting, keeper_rank, step},
};

/// Closed epochs whose downtime is looked at after a start.
const LOOK_BACK: u64 = 16;
const LOOK_EVERY: Duration = Duration::from_secs(30);
/// The contract jails nobody for fewer windows.
const MIN_SKIPPED: u32 = 2;

/// Does what the contract leaves to its users.
pub(crate) struct Keeper {
    pub(crate) store: Store,
    /// Key by which this node is a member.
    pub(crate) own: Address,
    pub(crate) transactions: TxManager,
    pub(crate) consensus: Address,
    pub(crate) view: watch::Receiver<L1View>,
    pub(crate) metrics: Metrics,
    /// How long the members before this one in a task's order are waited for, each.
    pub(crate) takeover: Duration,
    pub(crate) turns: Turns,
}

#[derive(Clone, Copy)]
enum Duty {
    ReportVotes,
    ReportCheckpoints,
    Freeze,
    SettleDowntime,
    ConfirmPresence,
    RecordRoot,
    LookIntoJail,
}

impl Duty {
    /// The most urgent first.
    const ALL: [Self; 7] = [
        Self::ReportVotes,
        Self::ReportCheckpoints,
        Self::Freeze,
        Self::SettleDowntime,
        Self::ConfirmPresence,
        Self::RecordRoot,
        Self::LookIntoJail,
    ];
}

/// What is waited for.
#[derive(Debug, Default)]
pub(crate) struct Turns {
    /// After failures of each duty.
    pauses: [Pause; Duty::ALL.len()],
    freezing: Waiting,
    /// Epoch that this node froze last.
    frozen: Option<(Era, u64)>,
    reporting: Waiting,
    accusing: Waiting,
    settling: Waiting,
    recording: Waiting,
    /// Batch whose root was last brought to the bridge.
    recorded: Option<u64>,
    /// When it was last asked whether an escape, a halt or a relaunch is possible, and what was said.
    standstill: Option<Instant>,
    advised: Option<(Era, u64, advice::Advice)>,
    /// Epoch whose downtime is looked at next; none before the first look.
    unsettled: Option<Epoch>,
    /// Era of the halt after which this validator said that it is there, and in which its operator heard of a new key.
    present: Option<Era>,
    rotated: Option<Era>,
    /// When it was last asked who may leave jail or lose its place.
    jail: Option<Instant>,
    absent: Waiting,
    /// Those in jail who have lost their place already.
    unseated: Vec<u32>,
}

impl Keeper {
    /// Does what is due; returns whether something was done.
    ///
    /// # Errors
    /// Fatal errors only; others are logged and tried again after a pause.
    pub(crate) async fn step(&mut self) -> Result<bool, BatcherError> {
        let view = self.view.borrow().clone();
        if !view.is_up() {
            return Ok(false);
        }
        self.advise(&view).await;
        for duty in Duty::ALL {
            // One that fails, perhaps for good, holds up no other.
            if self.turns.pauses[duty as usize].is_on() {
                continue;
            }
            let done = self.attend(duty, &view).await;
            let pause = &mut self.turns.pauses[duty as usize];
            if pause.after(done, "a duty on the contract failed, trying again")? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn attend(&mut self, duty: Duty, view: &L1View) -> Result<bool, BatcherError> {
        match duty {
            Duty::ReportVotes => self.report_votes(view).await,
            Duty::ReportCheckpoints => self.report_checkpoints(view).await,
            Duty::Freeze => self.freeze_next(view).await,
            Duty::SettleDowntime => self.settle_downtime(view).await,
            Duty::ConfirmPresence => self.confirm_presence(view).await,
            Duty::RecordRoot => self.record_root(view).await,
            Duty::LookIntoJail => self.look_into_jail(view).await,
        }
    }

    /// Freezes the set of the epoch after the next, where the contract leaves that to its users: with
    /// more than 16 candidates, whatever the size of the running set is. It does not wait until the epoch's first batch or the
    /// set before is final: the set would need finality twice.
    async fn freeze_next(&mut self, view: &L1View) -> Result<bool, BatcherError> {
        let (Some(tip), Some(last), Some(config)) =
            (view.tip, view.latest_frozen_epoch, view.config)
        else {
            return Ok(false);
        };
        let open = config.rules.epoch_of(tip.end_height);
        if !view.launched || tip.index == 0 || last.0 >= open.0 + 2 {
            return Ok(false);
        }
        let set = self.set(open).await?;
        let Some(rank) = keeper_rank(&set.committee, last.0, self.own) else { return Ok(false) };
        let next = last.0 + 1;
        // The view shows it a moment later. Should it get lost, the next member's turn comes.
        if self.turns.frozen == Some((view.era, next)) {
            return Ok(false);
        }
        let wait = step(self.takeover, view);
        if !self.turns.freezing.is_over(next, rank.saturating_add(1), wait) {
            return Ok(false);
        }
        let input = AndeConsensus::freezeEpochCall { epoch: next }.abi_encode();
        match self.send(&format!("freeze:{}:{next}", view.era), input.into()).await? {
            Sent::Done => {
                info!(epoch = next, "validator set of the epoch frozen");
                self.turns.frozen = Some((view.era, next));
                Ok(true)
            }
            // Somebody was faster, or no batch of the epoch is accepted yet.
            Sent::Refused(reverted) => {
                debug!(epoch = next, %reverted, "epoch needs no freezing");
                self.turns.freezing.again();
                Ok(false)
            }
        }
    }

    /// Has the contract judge the proposers that were skipped in a closed epoch. Epochs in which
    /// nobody can be jailed are passed over, so that nobody pays for them.
    async fn settle_downtime(&mut self, view: &L1View) -> Result<bool, BatcherError> {
        let (Some(tip), Some(config)) = (view.final_tip, view.config) else { return Ok(false) };
        let open = config.rules.epoch_of(tip.end_height);
        let epoch = self.turns.unsettled.unwrap_or(Epoch(open.0.saturating_sub(LOOK_BACK)));
        self.turns.unsettled = Some(epoch);
        if epoch >= open {
            return Ok(false);
        }
        let call = AndeConsensus::skippedWindowsCall { epoch: epoch.0 };
        let at = BlockId::number(view.final_block);
        let skipped = self.transactions.client().call(self.consensus, &call, at).await?;
        // A node that began with a state may lack the older set.
        let judged = if skipped >= MIN_SKIPPED { Some(self.store.set(epoch).await?) } else { None };
        if judged.is_some_and(|set| set.is_none_or(|set| set.rules.mode().has_turns())) {
            let set = self.set(open).await?;
            let rank = keeper_rank(&set.committee, epoch.0, self.own).unwrap_or(u32::MAX);
            if !self.turns.settling.is_over(epoch.0, rank, step(self.takeover, view)) {
                return Ok(false);
            }
            let input = AndeConsensus::settleDowntimeCall { epoch: epoch.0 }.abi_encode();
            match self.send(&format!("downtime:{}", epoch.0), input.into()).await? {
                Sent::Done => info!(epoch = epoch.0, skipped, "downtime of the epoch judged"),
                // Somebody was faster, or it is too late.
                Sent::Refused(reverted) => {
                    debug!(epoch = epoch.0, %reverted, "downtime is not judged");
                }
            }
        }
        self.turns.unsettled = Some(Epoch(epoch.0 + 1));
        Ok(true)
    }

    async fn set(&self, epoch: Epoch) -> Result<std::sync::Arc<EpochSet>, BatcherError> {
        self.store.set(epoch).await?.ok_or(BatcherError::MissingSet(epoch))
    }

    async fn send(&self, purpose: &str, input: Bytes) -> Result<Sent, BatcherError> {
        self.send_to(self.consensus, purpose, input).await
    }

    async fn send_to(
        &self,
        to: Address,
        purpose: &str,
        input: Bytes,
    ) -> Result<Sent, BatcherError> {
        let request = TxRequest::call(to, input);
        match self.transactions.send(purpose, &request).await {
            Ok(outcome) => match outcome.status {
                TxStatus::Succeeded => Ok(Sent::Done),
                TxStatus::Reverted(reverted) => {
                    let unknown = || Reverted::decode(Bytes::default());
                    Ok(Sent::Refused(reverted.unwrap_or_else(unknown)))
                }
            },
            Err(TxError::WouldRevert(reverted)) => Ok(Sent::Refused(reverted)),
            Err(error) => Err(error.into()),
        }
    }
}

/// What became of a call.
enum Sent {
    Done,
    Refused(Reverted),
}
