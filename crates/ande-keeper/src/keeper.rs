//! The keeper sends the permissionless calls that the contracts depend on: it reports equivocation,
//! freezes validator sets, settles downtime, records withdrawal roots and the slashes of pools, and
//! maintains seats.

mod advice;
mod bridge;
mod evidence;
mod places;
mod pools;

use std::time::{Duration, Instant};

use alloy::{
    eips::BlockId,
    primitives::{Address, Bytes},
    sol_types::SolCall as _,
};
use ande_contracts::{AndeConsensus, Reverted};
use ande_l1::{L1View, TxError, TxManager, TxOutcome, TxRequest, TxStatus};
use ande_primitives::{Epoch, EpochSet, Era};
use ande_store::Store;
use ande_telemetry::Metrics;
use tokio::sync::watch;
use tracing::{debug, info};

pub(crate) use self::bridge::RECORDS_PER_DELAY;
use crate::{
    BatcherError,
    refund_tag::RefundTag,
    turn::{Pause, Waiting, keeper_rank, step},
};

/// Number of ended epochs whose downtime is checked after startup.
const DOWNTIME_LOOKBACK_EPOCHS: u64 = 16;
const CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// Sends maintenance calls when it is this validator's turn.
pub(crate) struct Keeper {
    pub(crate) store: Store,
    /// This node's validator address.
    pub(crate) own: Address,
    pub(crate) transactions: TxManager,
    /// Sends with the voting key, if that is not the posting key.
    pub(crate) voting_key: Option<TxManager>,
    pub(crate) consensus: Address,
    pub(crate) view: watch::Receiver<L1View>,
    pub(crate) metrics: Metrics,
    /// Time that each earlier validator in a task's order gets before this node takes over.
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
    ReleaseDebts,
    LookIntoJail,
    RecordSlash,
}

impl Duty {
    /// The most urgent first.
    const ALL: [Self; 9] = [
        Self::ReportVotes,
        Self::ReportCheckpoints,
        Self::Freeze,
        Self::SettleDowntime,
        Self::ConfirmPresence,
        Self::RecordRoot,
        Self::ReleaseDebts,
        Self::LookIntoJail,
        Self::RecordSlash,
    ];
}

/// The progress and timers of each duty.
#[derive(Debug, Default)]
pub(crate) struct Turns {
    /// Backoff after failures, for each duty.
    pauses: [Pause; Duty::ALL.len()],
    freezing: Waiting,
    /// Epoch that this node froze last.
    frozen: Option<(Era, u64)>,
    reporting: Waiting,
    accusing: Waiting,
    settling: Waiting,
    bridge: bridge::BridgeTurns,
    /// When the keeper last checked whether an escape, a halt or a relaunch is possible, and the
    /// advice that it logged.
    standstill: Option<Instant>,
    advised: Option<(Era, u64, advice::Advice)>,
    /// The next epoch whose downtime is checked. `None` before the first check.
    unsettled: Option<Epoch>,
    /// The halted era in which this validator confirmed its presence, and the era in which the
    /// operator was warned about a new key.
    present: Option<Era>,
    rotated: Option<Era>,
    /// When the keeper last checked which validators may leave jail or lose their seat.
    jail: Option<Instant>,
    absent: Waiting,
    /// Jailed validators that have already lost their seat.
    unseated: Vec<u32>,
    slashed: pools::SlashTurns,
}

impl Keeper {
    /// Performs the duties that are due, and returns whether it did anything.
    ///
    /// # Errors
    /// Only fatal errors. Other errors are logged and retried after a backoff.
    pub(crate) async fn step(&mut self) -> Result<bool, BatcherError> {
        let view = self.view.borrow().clone();
        if !view.is_up() {
            return Ok(false);
        }
        self.advise(&view).await;
        for duty in Duty::ALL {
            // A duty that keeps failing must not block the others.
            if self.turns.pauses[duty as usize].is_on() {
                continue;
            }
            let done = self.attend(duty, &view).await;
            let pause = &mut self.turns.pauses[duty as usize];
            if pause.after(done, "a maintenance call to the contract failed, trying again")? {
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
            Duty::ReleaseDebts => self.release_debts(view).await,
            Duty::LookIntoJail => self.look_into_jail(view).await,
            Duty::RecordSlash => self.record_slash(view).await,
        }
    }

    /// Freezes the validator set of the epoch after the next. The contract needs this separate call
    /// with more than 16 candidates, whatever the size of the current set. The keeper does not wait
    /// until the epoch's first batch or the previous set is final, because the new set would then
    /// wait for finality twice.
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
        // The view shows the freeze a moment later. If the call is lost, the next validator sends
        // it.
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

    /// Makes the contract settle the downtime of an ended epoch. Skips epochs in which no validator
    /// can be jailed, to save gas.
    async fn settle_downtime(&mut self, view: &L1View) -> Result<bool, BatcherError> {
        let (Some(tip), Some(config)) = (view.final_tip, view.config) else { return Ok(false) };
        let open = config.rules.epoch_of(tip.end_height);
        let epoch =
            self.turns.unsettled.unwrap_or(Epoch(open.0.saturating_sub(DOWNTIME_LOOKBACK_EPOCHS)));
        self.turns.unsettled = Some(epoch);
        if epoch >= open {
            return Ok(false);
        }
        let call = AndeConsensus::skippedWindowsCall { epoch: epoch.0 };
        let at = BlockId::number(view.final_block);
        let skipped = self.transactions.client().call(self.consensus, &call, at).await?;
        let least = config.capabilities.min_skipped_windows();
        // A node that started with state sync may lack the older validator set.
        let judged = if skipped >= least { Some(self.store.set(epoch).await?) } else { None };
        if judged.is_some_and(|set| set.is_none_or(|set| set.rules.mode().has_turns())) {
            let set = self.set(open).await?;
            let rank = keeper_rank(&set.committee, epoch.0, self.own).unwrap_or(u32::MAX);
            if !self.turns.settling.is_over(epoch.0, rank, step(self.takeover, view)) {
                return Ok(false);
            }
            let input = AndeConsensus::settleDowntimeCall { epoch: epoch.0 }.abi_encode();
            match self.send(&format!("downtime:{}", epoch.0), input.into()).await? {
                Sent::Done => info!(epoch = epoch.0, skipped, "downtime of the epoch settled"),
                // Somebody was faster, or it is too late.
                Sent::Refused(reverted) => {
                    debug!(epoch = epoch.0, %reverted, "downtime of the epoch was not settled");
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
        let input = RefundTag::new(self.own, self.transactions.address()).append_to(&input);
        Sent::from_result(self.transactions.send(purpose, &TxRequest::call(to, input)).await)
    }

    /// Sends a call that the contract accepts from the voting key, but not from a posting key.
    async fn send_as_validator(&self, purpose: &str, input: Bytes) -> Result<Sent, BatcherError> {
        let Some(voting_key) = &self.voting_key else { return self.send(purpose, input).await };
        let request = TxRequest::call(self.consensus, input);
        Sent::from_result(voting_key.send_funded_by(&self.transactions, purpose, &request).await)
    }
}

/// The outcome of a call.
enum Sent {
    Done,
    Refused(Reverted),
}

impl Sent {
    fn from_result(result: Result<TxOutcome, TxError>) -> Result<Self, BatcherError> {
        match result {
            Ok(outcome) => match outcome.status {
                TxStatus::Succeeded => Ok(Self::Done),
                TxStatus::Reverted(reverted) => {
                    let unknown = || Reverted::decode(Bytes::default());
                    Ok(Self::Refused(reverted.unwrap_or_else(unknown)))
                }
            },
            Err(TxError::WouldRevert(reverted)) => Ok(Self::Refused(reverted)),
            Err(error) => Err(error.into()),
        }
    }
}
