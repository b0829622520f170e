//! The `bridge` section of the status: records, attesters and the open proposal.

use alloy_primitives::Address;
use ande_l1::BridgeView;
use ande_primitives::forks::date;
use serde::{Deserialize, Serialize};

use super::delay::Delay;
use crate::{BridgeProgress, context::Audience};

const HOUR: u64 = 3_600;
const DAY: u64 = 24 * HOUR;
/// Seconds that a withdrawal may wait beyond the interval between records, because its batch must
/// first be posted and become final. With the default interval, `AndeWithdrawalsWait` fires then too.
const RECORD_GRACE: u64 = 2 * HOUR;
const WITHDRAWALS_RUNBOOK: &str = "see docs/runbooks/AndeWithdrawalsWait.md";

/// The state of the bridge. Times are in Unix seconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct BridgeStatus {
    /// The contract on L1.
    pub address: Address,
    /// `open`, `struck`, `paused`, `unreadable`, `ended` or `moved`.
    pub state: String,
    /// The time between a record and the claims against it.
    pub delay_seconds: u64,
    /// The newest record.
    pub last_record: Option<RecordStatus>,
    /// The newest record against which withdrawals can be claimed.
    pub ready_record: Option<RecordStatus>,
    /// How long this node has seen withdrawals wait for the next record, if any wait.
    pub unrecorded_seconds: Option<u64>,
    /// The number of attesters that must sign a record. Null without a committee.
    pub threshold: Option<usize>,
    /// The members of the committee.
    pub attesters: Vec<AttesterStatus>,
    /// The owner's open proposal.
    pub proposal: Option<ProposalStatus>,
    /// Why records are late or have stopped.
    pub delays: Vec<Delay>,
}

/// A withdrawal root on L1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordStatus {
    /// The index of the batch.
    pub batch: u64,
    /// The batch's last block.
    pub height: u64,
    /// The time from which withdrawals can be claimed against the record.
    pub ready_at: u64,
}

/// A member of the attester committee.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttesterStatus {
    /// The address of the signing key.
    pub address: Address,
    /// The URL that the member has published on L1.
    pub endpoint: String,
    /// The outcome of this node's last request.
    pub state: AttesterState,
    /// The cause of a failure. Public listeners leave it out.
    pub error: Option<String>,
}

/// An attester's response to the request for the newest settled batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AttesterState {
    /// The attester has signed.
    Signs,
    /// The attester has not reached the batch.
    Behind,
    /// The request failed, or the response is invalid.
    Unreachable,
    /// The attester reports a forgery, or has signed other roots.
    Disagrees,
    /// This node has not asked the attester.
    #[default]
    #[serde(other)]
    Unknown,
}

impl AttesterState {
    /// Returns the name that the status document uses.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Signs => "signs",
            Self::Behind => "behind",
            Self::Unreachable => "unreachable",
            Self::Disagrees => "disagrees",
            Self::Unknown => "unknown",
        }
    }
}

/// An open proposal of the chain's owner.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProposalStatus {
    /// The proposal's number.
    pub id: u64,
    /// The time from which it can be executed. Null while its approvals do not suffice.
    pub due_at: Option<u64>,
}

/// The inputs of the section.
pub(super) struct BridgeFacts<'a> {
    pub(super) bridge: &'a BridgeView,
    pub(super) progress: &'a BridgeProgress,
    /// The time of the latest L1 block.
    pub(super) now: u64,
    pub(super) reads_l1: bool,
    /// The last block that is final on L1.
    pub(super) finalized: u64,
    /// Why the next batch is not on L1, if it is late.
    pub(super) batch_problem: Option<&'a str>,
    pub(super) audience: Audience,
}

impl BridgeFacts<'_> {
    pub(super) fn status(&self) -> BridgeStatus {
        let Self { bridge, now, .. } = *self;
        let mut records = bridge.records.iter().map(|record| RecordStatus {
            batch: record.batchIndex.to(),
            height: record.height,
            ready_at: record.readyAt,
        });
        let (state, stop) = self.state();
        let mut status = BridgeStatus {
            address: bridge.address,
            state: state.to_owned(),
            delay_seconds: bridge.delay,
            last_record: records.clone().next(),
            ready_record: records.find(|record| record.ready_at <= now),
            unrecorded_seconds: self.progress.unrecorded.map(|it| it.since.elapsed().as_secs()),
            threshold: bridge.committee().map(|(_, committee)| committee.threshold),
            attesters: self.attesters(),
            proposal: bridge.proposal.map(|it| ProposalStatus { id: it.id, due_at: it.due_at }),
            delays: Vec::from_iter(stop),
        };
        if !bridge.is_closed() {
            status.delays.extend(too_few_attesters(&status));
            status.delays.extend(self.late_record(&status));
        }
        status
    }

    /// Returns the name of the state, and why the bridge takes no record in that state.
    fn state(&self) -> (&'static str, Option<Delay>) {
        let bridge = self.bridge;
        let incident = "see docs/chain-owners/bridge-incident.md";
        let (state, what, remedy) = if bridge.moved {
            ("moved", "the bridge has handed over to its successor".into(), "use the successor")
        } else if bridge.is_closed() {
            let what = "the bridge has ended, and takes no deposits or records".into();
            ("ended", what, "holders leave with `ande bridge exit`")
        } else if let Some(cause) = &bridge.error {
            let cause = self.private(cause).map(|cause| format!(": {cause}")).unwrap_or_default();
            ("unreadable", format!("this node cannot read the bridge{cause}"), WITHDRAWALS_RUNBOOK)
        } else if let Some(time) = bridge.struck_at {
            let what =
                format!("the guardian's strike of {} stops records and deposits", date(time));
            ("struck", what, incident)
        } else if self.now < bridge.paused_until {
            let what =
                format!("the guardian paused the bridge until {}", date(bridge.paused_until));
            ("paused", what, incident)
        } else {
            return ("open", None);
        };
        (state, Some(Delay::new(what, remedy)))
    }

    /// Only operators see the errors of requests, which may name L1 providers or private addresses.
    fn private<'a>(&self, cause: &'a str) -> Option<&'a str> {
        (self.audience == Audience::Operator).then_some(cause)
    }

    fn attesters(&self) -> Vec<AttesterStatus> {
        let Some((_, committee)) = self.bridge.committee() else { return Vec::new() };
        let member = |(address, endpoint): (&Address, &String)| {
            let (state, error) = self.progress.attesters.get(address).cloned().unwrap_or_default();
            let error = error.filter(|error| self.private(error).is_some());
            AttesterStatus { address: *address, endpoint: endpoint.clone(), state, error }
        };
        committee.keys.iter().zip(&committee.endpoints).map(member).collect()
    }

    /// Reports records that are late. `status` holds the delays that were found so far.
    fn late_record(&self, status: &BridgeStatus) -> Option<Delay> {
        let Self { bridge, now, .. } = *self;
        let patience = bridge.record_interval().saturating_add(RECORD_GRACE);
        let waited = status.unrecorded_seconds.filter(|seconds| *seconds > patience);
        let age = bridge.record_age(now).filter(|_| bridge.is_late(now));
        let mut late = Vec::from_iter(
            waited.map(|it| format!("withdrawals have waited {} hours for a record", it / HOUR)),
        );
        if let Some((age, guard)) = age.zip(bridge.guard.as_ref()) {
            late.push(format!(
                "the newest ready record is {} days old, and anyone can end the bridge from {}",
                age / DAY,
                date(guard.ends_at)
            ));
        }
        if late.is_empty() {
            return None;
        }
        let (reason, remedy) = self.reason(status, waited.is_some());
        Some(Delay::new(format!("{}: {reason}", late.join("; ")), remedy))
    }

    /// Finds the first step on the way to a record that has not happened.
    fn reason(&self, status: &BridgeStatus, withdrawals_wait: bool) -> (String, &'static str) {
        if !self.reads_l1 {
            let reason = "this node cannot read L1, so it may have missed newer records";
            return (reason.into(), "see docs/runbooks/AndeSettlementDown.md");
        }
        if !status.delays.is_empty() {
            let reason = match status.state.as_str() {
                "open" => "too few attesters sign".to_owned(),
                state => format!("the bridge is {state}"),
            };
            return (reason, WITHDRAWALS_RUNBOOK);
        }
        let pending = status.last_record.filter(|record| record.ready_at > self.now);
        if let Some(record) = pending.filter(|_| !withdrawals_wait) {
            let reason =
                format!("records have resumed, and the last is ready at {}", date(record.ready_at));
            return (reason, "keep the validators and the attesters running");
        }
        let recorded = status.last_record.map_or(0, |record| record.height);
        let needed = self.progress.unrecorded.map_or(recorded, |it| it.height.max(recorded));
        if self.finalized <= needed {
            let cause = self.batch_problem.map(|it| format!(", because {it}")).unwrap_or_default();
            let reason = format!("no block after {needed} is final on L1{cause}");
            return (reason, "see docs/runbooks/AndeBatchLag.md");
        }
        match &self.progress.rejection {
            Some((batch, error)) if *batch > self.bridge.last_recorded() => (
                format!("the contract rejects the record of batch {batch}: {error}"),
                WITHDRAWALS_RUNBOOK,
            ),
            _ => (
                "a batch is settled, but no validator has recorded it".into(),
                "check the attesters on a validator and the posting accounts with `ande fees`, or \
                 run `ande bridge record`",
            ),
        }
    }
}

fn too_few_attesters(status: &BridgeStatus) -> Option<Delay> {
    let threshold = status.threshold?;
    let may_sign =
        |it: &&AttesterStatus| matches!(it.state, AttesterState::Signs | AttesterState::Unknown);
    let (members, signing) =
        (status.attesters.len(), status.attesters.iter().filter(may_sign).count());
    (signing < threshold).then(|| {
        let what = format!(
            "the newest settled batch cannot be recorded, because {} of {members} attesters do not \
             sign and {threshold} must",
            members - signing
        );
        Delay::new(what, "alert their operators; see docs/runbooks/AndeAttesterLate.md")
    })
}

#[cfg(test)]
mod tests;
