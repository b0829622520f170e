//! The reports of L1 prices and refunds that this node proposes and votes for (rule F6).

use std::time::{Duration, Instant};

use alloy_primitives::Address;
use ande_consensus_api::{Turn, Verdict};
use ande_execution::FeeReport;
use ande_primitives::{
    Round,
    fees::{Report, Settlement},
};
use ande_util::clock::now_ms;

use super::Chain;

/// Time before this node proposes a report again that its last block did not get into the chain.
const RETRY_DELAY: Duration = Duration::from_secs(60);

/// The reports that may come next, as this node has read them from L1.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NextReports {
    /// The reports that this node votes for. There are several while the first report is open, or
    /// if repeated reads differed.
    pub known: Vec<Report>,
    /// One of them that the other validators have confirmed.
    pub confirmed: Option<FeeReport>,
}

/// The first L1 block of the report that this node proposed last, and the time of that proposal.
pub(super) type ProposedReport = Option<(u64, Instant)>;

impl Chain {
    /// Returns the confirmed report, unless this node has just proposed it.
    fn due_report(&self, reports: &NextReports) -> Option<FeeReport> {
        let last = *self.proposed_report.lock();
        reports.confirmed.clone().filter(|it| {
            last.is_none_or(|(first, at)| {
                first != it.report.firstBlock || at.elapsed() > RETRY_DELAY
            })
        })
    }

    /// Returns the report for this turn's block. A later round has none, so a report that the others
    /// reject costs one round and never stalls the chain.
    pub(super) fn take_report(&self, turn: &Turn) -> Option<FeeReport> {
        let report = self.due_report(&self.parts.reports.borrow());
        let report = report.filter(|_| turn.round == Round(0))?;
        *self.proposed_report.lock() = Some((report.report.firstBlock, Instant::now()));
        Some(report)
    }

    /// Resolves when a block could bring a report after the one that the chain has.
    pub(super) async fn wait_for_report(&self) {
        let mut reports = self.parts.reports.clone();
        let is_due = reports.wait_for(|reports| self.due_report(reports).is_some()).await.is_ok();
        if !is_due || !self.rules_at(now_ms()).is_ok_and(|rules| rules.has_fees()) {
            std::future::pending::<()>().await;
        }
    }

    /// Notes the report of a committed block, which no proposer needs to bring again.
    pub(super) fn note_report(&self, report: &Report) {
        *self.proposed_report.lock() = Some((report.firstBlock, Instant::now()));
    }

    /// Compares the report of a new block with this node's own reading of L1. This node may
    /// read the same report later, so a difference is `Unknown` and not `Invalid`.
    pub(super) fn validate_report(&self, report: &Report) -> Result<(), Verdict> {
        if self.parts.reports.borrow().known.contains(report) {
            return Ok(());
        }
        Err(Verdict::Unknown(format!(
            "this node has not read the same fee report for L1 blocks {} to {} from its endpoints",
            report.firstBlock,
            report.nextBlock.saturating_sub(1)
        )))
    }
}

/// Checks that a closing call withdraws nobody's earnings but the proposer's.
pub(super) fn check_payee(
    Settlement { payee, .. }: &Settlement,
    proposer: Address,
) -> Result<(), Verdict> {
    if payee.is_zero() || *payee == proposer {
        return Ok(());
    }
    Err(Verdict::Invalid(format!("the closing call pays out {payee}, not the proposer")))
}
