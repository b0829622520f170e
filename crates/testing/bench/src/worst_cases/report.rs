//! The figures of the worst cases, as a Markdown table and as JSON.

use std::fmt;

use eyre::Result;
use serde::Serialize;

use super::{
    cases::GROUPS,
    node::Used,
    probes::{self, Latency},
};

/// The cost of one call.
#[derive(Debug, Serialize)]
pub(super) struct CallCost {
    /// Includes the work that went on after the response.
    cpu_ms: f64,
    extra_mib: u64,
    result_bytes: usize,
    error: Option<String>,
}

/// The cost of one address that sends as many calls as it may.
#[derive(Debug, Serialize)]
pub(super) struct AddressCost {
    cores: f64,
    cpu_after_disconnect_ms: f64,
    extra_mib: u64,
}

/// The figures of one method at one size.
#[derive(Debug, Serialize)]
pub(super) struct Figures {
    pub(super) call: CallCost,
    pub(super) address: AddressCost,
    /// The latencies of another address during the flood.
    pub(super) others: [Latency; 4],
}

#[derive(Debug, Serialize)]
pub(super) struct Entry {
    pub(super) group: &'static str,
    pub(super) method: &'static str,
    pub(super) size: usize,
    #[serde(flatten)]
    pub(super) figures: Figures,
}

/// The results of one run.
#[derive(Debug, Serialize)]
pub(super) struct Report {
    pub(super) load_average: (f64, f64),
    pub(super) entries: Vec<Entry>,
}

impl CallCost {
    pub(super) fn new(used: &Used, calls: usize, result_bytes: &Result<usize>) -> Self {
        Self {
            cpu_ms: (used.cpu + used.cpu_afterwards).as_secs_f64() * 1e3 / calls as f64,
            extra_mib: used.extra_bytes >> 20,
            result_bytes: *result_bytes.as_ref().unwrap_or(&0),
            error: result_bytes.as_ref().err().map(|error| format!("{error:#}")),
        }
    }
}

impl AddressCost {
    pub(super) fn new(used: &Used) -> Self {
        Self {
            cores: used.cpu.div_duration_f64(used.elapsed),
            cpu_after_disconnect_ms: used.cpu_afterwards.as_secs_f64() * 1e3,
            extra_mib: used.extra_bytes >> 20,
        }
    }
}

/// The heading, the decimal places and the value of a column.
type Column = (&'static str, usize, fn(&Figures) -> f64);

const COLUMNS: [Column; 9] = [
    ("Call: CPU ms", 0, |it| it.call.cpu_ms),
    ("MiB", 0, |it| it.call.extra_mib as f64),
    ("Address: cores", 1, |it| it.address.cores),
    ("MiB", 0, |it| it.address.extra_mib as f64),
    ("CPU ms after it left", 0, |it| it.address.cpu_after_disconnect_ms),
    ("Others' p99 ms: estimate", 0, |it| it.others[0].p99_ms),
    ("balance", 0, |it| it.others[1].p99_ms),
    ("subscription", 0, |it| it.others[2].p99_ms),
    ("filter", 0, |it| it.others[3].p99_ms),
];

fn cell(value: f64, decimals: usize) -> String {
    if value.is_finite() { format!("{value:.decimals$}") } else { "fails".into() }
}

/// A progress line.
impl fmt::Display for Figures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [cpu, mib, cores, all_mib, after, p99 @ ..] =
            COLUMNS.map(|(_, decimals, value)| cell(value(self), decimals));
        write!(f, "call {cpu} ms, {mib} MiB, ")?;
        match &self.call.error {
            Some(error) => write!(f, "{error:?}")?,
            None => write!(f, "{} bytes", self.call.result_bytes)?,
        }
        write!(
            f,
            "; address {cores} cores, {all_mib} MiB, {after} ms after; p99 {}",
            p99.join(" ")
        )?;
        let failure = self.others.iter().find_map(|it| it.first_failure.as_ref());
        failure.map_or(Ok(()), |failure| write!(f, " ({failure:.50})"))
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "| Requests | {} |", COLUMNS.map(|(heading, ..)| heading).join(" | "))?;
        writeln!(f, "|---|{}", "--:|".repeat(COLUMNS.len()))?;
        for group in GROUPS {
            let entries: Vec<_> = self.entries.iter().filter(|it| it.group == group.name).collect();
            let cells = COLUMNS.map(|(_, decimals, value)| {
                let sizes = entries.chunk_by(|one, other| one.size == other.size);
                let worst =
                    |all: &[&Entry]| all.iter().map(|it| value(&it.figures)).fold(0.0, f64::max);
                sizes.map(|all| cell(worst(all), decimals)).collect::<Vec<_>>().join(" / ")
            });
            if !entries.is_empty() {
                writeln!(f, "| {} | {} |", group.name, cells.join(" | "))?;
            }
        }
        let (before, after) = self.load_average;
        write!(
            f,
            "\nA cell has the highest figure of its row's methods, at the usual size / at ten times that. \
             \"fails\" means a rejection, or no response in {:?}. Load average {before:.1} before, {after:.1} after.",
            probes::TIMEOUT
        )
    }
}
