//! The figures of the WAN benchmark, as tables and as JSON.

use std::fmt;

use serde::Serialize;

use super::{faults::Fault, options::Case};
use crate::report::median;

/// The figures of a load.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Figures {
    /// The time from sending a transaction to its certified receipt.
    pub(super) p50_ms: f64,
    pub(super) p99_ms: f64,
    /// The mean time from a block's timestamp until its proposer announces it as certified.
    pub(super) certificate_ms: f64,
    /// The mean time between blocks.
    pub(super) interval_ms: f64,
    pub(super) block_kb: f64,
    /// The traffic that one validator sends to the others for one block, with IP and TCP headers.
    pub(super) sent_kb: f64,
    /// The CPU time of one validator for one block.
    pub(super) cpu_ms: f64,
    pub(super) blocks: usize,
    pub(super) lost_rounds: u64,
}

impl Figures {
    /// Returns the sums of the counts, and the medians of all other figures.
    pub(super) fn of_repeats(repeats: &[Self]) -> Self {
        let middle = |figure: fn(&Self) -> f64| median(repeats.iter().map(figure));
        Self {
            p50_ms: middle(|it| it.p50_ms),
            p99_ms: middle(|it| it.p99_ms),
            certificate_ms: middle(|it| it.certificate_ms),
            interval_ms: middle(|it| it.interval_ms),
            block_kb: middle(|it| it.block_kb),
            sent_kb: middle(|it| it.sent_kb),
            cpu_ms: middle(|it| it.cpu_ms),
            blocks: repeats.iter().map(|it| it.blocks).sum(),
            lost_rounds: repeats.iter().map(|it| it.lost_rounds).sum(),
        }
    }
}

#[derive(Debug, Serialize)]
pub(super) struct Row {
    pub(super) case: Case,
    pub(super) validators: usize,
    /// The one-way delay, unless the distances are unequal.
    pub(super) delay_ms: Option<u16>,
    /// Four delays plus half the shortest possible time between blocks.
    pub(super) limit_ms: Option<u128>,
    #[serde(flatten)]
    pub(super) figures: Figures,
}

/// The longest time without a block in each repeat of a fault.
#[derive(Debug, Serialize)]
pub(super) struct FaultRow {
    pub(super) fault: Fault,
    pub(super) gaps_ms: Vec<u64>,
}

/// The median time from a block's timestamp to its finality in Simplex.
#[derive(Debug, Serialize)]
pub(super) struct SimplexRow {
    pub(super) delay_ms: u16,
    pub(super) finality_ms: f64,
}

/// The time from sending a censored transaction to its receipt.
#[derive(Debug, Serialize)]
pub(super) struct CensorRow {
    pub(super) censors: usize,
    pub(super) has_lists: bool,
    pub(super) p50_ms: u128,
    pub(super) worst_ms: u128,
    pub(super) lost_rounds: u64,
    /// The most entries that the brake has taken off one validator's list.
    pub(super) abandoned: u64,
}

/// The measurements of honest validators under hostile load.
#[derive(Debug, Default, Serialize)]
pub(super) struct HostileRow {
    pub(super) minutes: u64,
    pub(super) blocks: u64,
    /// The transactions that a mempool has accepted, including replacements.
    pub(super) accepted: usize,
    pub(super) restarts: u32,
    /// The highest suggested tip, which follows the floor, in wei.
    pub(super) highest_tip: u128,
    /// How often a proposer has logged that DA throttling begins.
    pub(super) throttled: usize,
    /// The inclusion lists that proposers have received.
    pub(super) lists: u64,
    /// The objections of all validators.
    pub(super) objections: u64,
    /// The rounds that were lost for any reason, such as the restart of a proposer.
    pub(super) lost_rounds: u64,
}

#[derive(Debug, Default, Serialize)]
pub(super) struct Report {
    pub(super) loads: Vec<Row>,
    pub(super) simplex: Vec<SimplexRow>,
    pub(super) faults: Vec<FaultRow>,
    pub(super) censors: Vec<CensorRow>,
    pub(super) hostile: Option<HostileRow>,
}

const HEAD: &str = "                  to the receipt, ms    block, ms         per block and validator
case   nodes delay  limit    p50    p99  certified interval  block kB  sent kB  CPU ms  blocks  lost rounds";

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.loads.is_empty() {
            writeln!(f, "{HEAD}")?;
        }
        self.loads.iter().try_for_each(|row| writeln!(f, "{row}"))?;
        for SimplexRow { delay_ms, finality_ms } in &self.simplex {
            write!(f, "\nSimplex, {delay_ms} ms apart: {finality_ms} ms to finality")?;
        }
        for FaultRow { fault, gaps_ms } in &self.faults {
            let middle = median(gaps_ms.iter().map(|gap| *gap as f64));
            let longest = gaps_ms.iter().max().unwrap_or(&0);
            write!(f, "\n{fault:?} proposer: no block for {middle} ms, at most {longest} ms")?;
        }
        self.censors.iter().try_for_each(|row| write!(f, "\n{row}"))?;
        self.hostile.iter().try_for_each(|row| write!(f, "\n{row}"))
    }
}

impl fmt::Display for CensorRow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { censors, has_lists, p50_ms, worst_ms, lost_rounds, abandoned } = self;
        let lists = if *has_lists { "with lists" } else { "without lists" };
        write!(f, "{censors} censoring, {lists}: median {p50_ms} ms, worst {worst_ms} ms, ")?;
        write!(f, "{lost_rounds} lost rounds, {abandoned} abandoned entries")
    }
}

impl fmt::Display for HostileRow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { minutes, blocks, accepted, restarts, highest_tip, .. } = self;
        let Self { throttled, lists, objections, lost_rounds, .. } = self;
        writeln!(
            f,
            "{minutes} hostile minutes: {blocks} blocks, {accepted} transactions, {restarts} restarts"
        )?;
        writeln!(
            f,
            "suggested tips of up to {highest_tip} wei, proposers began DA throttling {throttled} times"
        )?;
        write!(f, "{lists} lists received, {objections} objections, {lost_rounds} lost rounds")
    }
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Figures { p50_ms, p99_ms, certificate_ms, interval_ms, .. } = self.figures;
        let Figures { block_kb, sent_kb, cpu_ms, blocks, lost_rounds, .. } = self.figures;
        let case = format!("{:?}", self.case).to_lowercase();
        let [delay, limit] = [self.delay_ms.map(u128::from), self.limit_ms]
            .map(|value| value.map_or_else(|| "-".to_owned(), |value| value.to_string()));
        write!(f, "{case:<6} {:>5} {delay:>5} {limit:>6}", self.validators)?;
        write!(f, " {p50_ms:>6.0} {p99_ms:>6.0} {certificate_ms:>10.0} {interval_ms:>8.0}")?;
        write!(f, " {block_kb:>9.0} {sent_kb:>8.0} {cpu_ms:>7.1} {blocks:>7} {lost_rounds:>12}")
    }
}
