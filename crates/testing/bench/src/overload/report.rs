//! What the honest client saw, for people and for programs.

use std::{collections::BTreeMap, fmt};

use serde::Serialize;

use super::{flood::Told, honest::Waited};

/// What an honest client saw in one phase of the overload.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct OverloadRow {
    /// Who else sends.
    pub(crate) phase: String,
    /// Median time of the honest client from its first attempt to the certified block,
    /// milliseconds.
    pub(crate) p50_ms: u128,
    /// 99th percentile of it.
    pub(crate) p99_ms: u128,
    /// The median against that of the honest client alone.
    pub(crate) p50_ratio: f64,
    /// The 99th percentile against that of the honest client alone.
    pub(crate) p99_ratio: f64,
    /// Attempts of the honest client that were refused.
    pub(crate) honest_refused: usize,
    /// Transactions of the others per second.
    pub(crate) offered_per_second: f64,
    /// These as a multiple of what the chain included before.
    pub(crate) overload: f64,
    /// Transactions of the others that were taken or known already.
    pub(crate) taken: usize,
    /// Refusals of the others by their text.
    pub(crate) refused: BTreeMap<String, usize>,
    /// Highest memory of all processes together, MiB.
    pub(crate) memory_mib: u64,
}

impl OverloadRow {
    /// The honest client alone.
    #[must_use]
    pub(super) fn idle(idle: &Waited, memory: u64) -> Self {
        Self::new("nobody else", idle, idle, &Told::default(), 1.0, memory)
    }

    /// The honest client beside a flood.
    #[must_use]
    pub(super) fn new(
        phase: &str,
        idle: &Waited,
        waited: &Waited,
        told: &Told,
        capacity: f64,
        memory: u64,
    ) -> Self {
        let ratio = |share| {
            let alone = idle.latency(share).as_secs_f64().max(f64::EPSILON);
            waited.latency(share).as_secs_f64() / alone
        };
        let offered = told.answered as f64 / told.elapsed.as_secs_f64().max(f64::EPSILON);
        Self {
            phase: phase.into(),
            p50_ms: waited.latency(0.5).as_millis(),
            p99_ms: waited.latency(0.99).as_millis(),
            p50_ratio: ratio(0.5),
            p99_ratio: ratio(0.99),
            honest_refused: waited.refused,
            offered_per_second: offered,
            overload: offered / capacity,
            taken: told.taken,
            refused: told.refused.clone(),
            memory_mib: memory >> 20,
        }
    }
}

/// Everything of one run.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Overload {
    /// Load average before and after.
    pub(crate) load_average: (f64, f64),
    /// The phases in their order.
    pub(crate) rows: Vec<OverloadRow>,
}

impl fmt::Display for Overload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (before, after) = self.load_average;
        writeln!(f, "load average {before:.2} before, {after:.2} after")?;
        writeln!(
            f,
            "\n{:<14} {:>7} {:>7} {:>6} {:>6} {:>8} {:>10} {:>8} {:>8} {:>6}",
            "beside",
            "p50 ms",
            "p99 ms",
            "x p50",
            "x p99",
            "refused",
            "offered/s",
            "overload",
            "taken",
            "MiB"
        )?;
        for row in &self.rows {
            writeln!(
                f,
                "{:<14} {:>7} {:>7} {:>6.2} {:>6.2} {:>8} {:>10.0} {:>8.1} {:>8} {:>6}",
                row.phase,
                row.p50_ms,
                row.p99_ms,
                row.p50_ratio,
                row.p99_ratio,
                row.honest_refused,
                row.offered_per_second,
                row.overload,
                row.taken,
                row.memory_mib
            )?;
            for (text, count) in &row.refused {
                writeln!(f, "{count:>24} x {text}")?;
            }
        }
        Ok(())
    }
}
