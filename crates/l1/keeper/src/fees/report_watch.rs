//! Reads the next fee report from L1, and polls the other validators until they have read the same.
//!
//! A validator that has not read a report cannot vote for its block, and the proposer would lose its
//! window. So this node proposes a report only if a quorum has confirmed it. While some validator
//! responds without the report, the node waits a little longer, so a false confirmation changes
//! nothing and a false denial only delays the report.

use std::time::{Duration, Instant};

use alloy_primitives::{Address, B256};
use ande_batcher::ReportReader;
use ande_execution::{EvmReader, FeeReport, NextFees};
use ande_primitives::{
    EpochSet,
    fees::{Cursor, Report, report_hash},
    with_causes,
};
use ande_sequencer::NextReports;
use ande_util::clock::now_ms;
use futures::future::join_all;
use tokio::sync::watch;
use tracing::{debug, warn};

use crate::parts::ValidatorParts;

/// Maximum number of reports that this node votes for at a time.
const MAX_KNOWN: usize = 8;
/// Bounds of the exponential backoff with which a report that stays out of the chain is read again.
const MIN_REREAD_DELAY: Duration = Duration::from_secs(2);
const MAX_REREAD_DELAY: Duration = Duration::from_secs(300);
/// Maximum delay between two polls of the other validators.
const MAX_POLL_DELAY: Duration = Duration::from_secs(10);

/// Keeps the [`NextReports`] of a validator current. `pay_to` is the L1 account to which the validator
/// wants its earnings sent now, if any. Never returns.
pub async fn watch_fee_reports(
    node: ValidatorParts,
    evm: EvmReader,
    reader: ReportReader,
    pay_to: watch::Receiver<Option<Address>>,
    reports: watch::Sender<NextReports>,
) {
    ReportWatch { node, evm, reader, pay_to, reports }.run().await;
}

struct ReportWatch {
    node: ValidatorParts,
    evm: EvmReader,
    reader: ReportReader,
    pay_to: watch::Receiver<Option<Address>>,
    reports: watch::Sender<NextReports>,
}

/// The progress of the report after one cursor.
struct Pending {
    cursor: Cursor,
    /// The first L1 block of the last read, and the time of the next one.
    read: Option<(u64, Instant)>,
    /// When this node first had a report.
    since: Option<Instant>,
    poll_at: Instant,
}

impl Pending {
    fn after(cursor: Cursor) -> Self {
        Self { cursor, read: None, since: None, poll_at: Instant::now() }
    }

    fn age(&self) -> Duration {
        self.since.map(|since| since.elapsed()).unwrap_or_default()
    }
}

impl ReportWatch {
    async fn run(self) {
        let mut pending = Pending::after(Cursor::default());
        loop {
            tokio::time::sleep(self.node.config.poll_interval / 2).await;
            let Ok(fees) = self.evm.next_fees(now_ms() / 1_000) else { continue };
            let cursor = fees.map(|fees| fees.fund.cursor).unwrap_or_default();
            if cursor != pending.cursor || fees.is_none() && pending.since.is_some() {
                pending = Pending::after(cursor);
                self.reports.send_replace(NextReports::default());
            }
            let Some(fees) = fees else { continue };
            self.read(&fees, &mut pending).await;
            if pending.since.is_some() && Instant::now() >= pending.poll_at {
                let confirmed =
                    self.confirmed(pending.age() >= self.node.config.propagation_time()).await;
                let (payee, pay_to) =
                    self.pay_to.borrow().map(|to| (self.node.signer, to)).unwrap_or_default();
                let confirmed = confirmed.map(|report| FeeReport { report, payee, pay_to });
                self.reports.send_modify(|reports| reports.confirmed = confirmed);
                pending.poll_at = Instant::now() + (pending.age() / 4).min(MAX_POLL_DELAY);
            }
        }
    }

    /// Reads the report when its range has become final, and again while it stays out of the chain:
    /// an endpoint may have given a wrong response, or the report may have become late.
    async fn read(&self, fees: &NextFees, pending: &mut Pending) {
        let (view, params) = (self.node.l1.borrow().clone(), &fees.pricing.params);
        let Some(first) = ReportReader::first_block(params, &pending.cursor, &view) else { return };
        if !view.is_up()
            || pending.read.is_some_and(|(known, at)| known == first && Instant::now() < at)
        {
            return;
        }
        match self.reader.read(first, params, &pending.cursor, &view).await {
            Ok(Some(report)) => self.reports.send_modify(|NextReports { known, .. }| {
                known.retain(|other| *other != report);
                known.insert(0, report);
                known.truncate(MAX_KNOWN);
            }),
            Ok(None) => return,
            Err(error) if pending.since.is_none() => {
                debug!(%error, first, "cannot read the fee report yet")
            }
            Err(error) => {
                warn!(error = with_causes(&error), first, "cannot read the fee report, retrying")
            }
        }
        pending.since.get_or_insert_with(Instant::now);
        let delay = pending.age().clamp(MIN_REREAD_DELAY, MAX_REREAD_DELAY);
        pending.read = Some((first, Instant::now() + delay));
    }

    /// Returns the newest known report that the other validators have confirmed.
    async fn confirmed(&self, has_settled: bool) -> Option<Report> {
        let known = self.reports.borrow().known.clone();
        let set = self.node.store.set_at(self.node.store.latest().next()).await.ok()??;
        set.committee.index_of(self.node.signer).filter(|_| !known.is_empty())?;
        let own: Vec<B256> = known.iter().map(report_hash).collect();
        let own = &own;
        let responses = set.committee.members().iter().map(|member| async move {
            if member.signer == self.node.signer {
                return Some(own.clone());
            }
            self.node.hello(member).await.map(|hello| hello.reports)
        });
        let responses = join_all(responses).await;
        let index =
            own.iter().position(|hash| is_confirmed(hash, &set, &responses, has_settled))?;
        known.into_iter().nth(index)
    }
}

/// `responses` has the report hashes of each member, or `None` for one that did not respond.
fn is_confirmed(
    hash: &B256,
    set: &EpochSet,
    responses: &[Option<Vec<B256>>],
    has_settled: bool,
) -> bool {
    let members = set.committee.members().iter().zip(responses);
    let votes =
        members.filter_map(|(member, known)| Some((member.weight, known.as_ref()?.contains(hash))));
    let weight = votes.clone().filter(|(_, has)| *has).map(|(weight, _)| weight).sum();
    set.quorum.is_reached(weight, set.committee.total_weight())
        && (has_settled || votes.clone().all(|(_, has)| has))
}

#[cfg(test)]
mod tests {
    use ande_primitives::{
        Committee, Epoch, Era, Member, QuorumFraction, ScheduleMode, ScheduleRules,
    };

    use super::*;

    #[test]
    fn a_report_needs_a_quorum_and_waits_a_while_for_a_validator_that_lacks_it() {
        let member = |id: u8| Member { signer: Address::repeat_byte(id), weight: 1, id: id.into() };
        let set = EpochSet {
            era: Era(0),
            epoch: Epoch(0),
            set_id: 1,
            seed: B256::ZERO,
            rules: ScheduleRules::new(ScheduleMode::RoundRobin, 3, 2, 10).unwrap(),
            quorum: QuorumFraction::TWO_THIRDS,
            committee: Committee::new((1..=4).map(member).collect()).unwrap(),
            l1_block: 1,
        };
        let hash = B256::repeat_byte(1);
        let (has, lacks) = (|| Some(vec![hash]), || Some(vec![B256::ZERO]));
        let confirmed = |responses: [_; 4]| {
            [false, true].map(|late| is_confirmed(&hash, &set, &responses, late))
        };
        assert_eq!(confirmed([has(), has(), has(), None]), [true, true]);
        assert_eq!(confirmed([has(), has(), has(), lacks()]), [false, true]);
        assert_eq!(confirmed([has(), has(), None, lacks()]), [false, false]);
    }
}
