//! The figures of the transfer benchmark, as tables and as JSON.

use std::{collections::BTreeMap, fmt, time::Duration};

use eyre::Result;
use serde::Serialize;

use crate::{drive::Outcome, growth::Growth, process::STAGES, steps::STEPS};

/// Returns the median of the repeats, or the lower middle value of an even number of them.
pub(crate) fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len().saturating_sub(1) / 2).copied().unwrap_or(f64::NAN)
}

/// One measurement.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Row {
    /// What was measured.
    pub(crate) target: String,
    /// Kind of transactions.
    pub(crate) work: String,
    /// Transactions per request.
    pub(crate) batch: usize,
    /// Rate that was asked for, transactions per second.
    pub(crate) rate: Option<u32>,
    /// Transactions in blocks.
    pub(crate) transactions: usize,
    /// Transactions in blocks per second.
    pub(crate) per_second: f64,
    /// Transactions acknowledged per second.
    pub(crate) intake_per_second: f64,
    /// Median time from sending to the certified block, milliseconds.
    pub(crate) p50_ms: u128,
    /// 99th percentile of the same time, milliseconds.
    pub(crate) p99_ms: u128,
    /// CPU time of all processes per transaction, microseconds.
    pub(crate) cpu_us: f64,
    /// That CPU time by stage. It is empty for anvil, whose thread names show no stage.
    pub(crate) stages_us: BTreeMap<&'static str, f64>,
    /// Wall time per transaction of each step of a block, microseconds.
    pub(crate) steps_us: BTreeMap<&'static str, f64>,
    /// The part of that wall time that more cores cannot shorten.
    pub(crate) serial_us: BTreeMap<&'static str, f64>,
    /// CPU time of the load generator per transaction, microseconds.
    pub(crate) own_cpu_us: f64,
    /// Memory of all processes before, MiB.
    pub(crate) memory_before_mib: u64,
    /// Memory of all processes after, MiB.
    pub(crate) memory_after_mib: u64,
    /// Blocks made meanwhile.
    pub(crate) blocks: usize,
}

impl Row {
    /// Summarises an outcome.
    ///
    /// # Errors
    /// No transaction was included in a block.
    pub(crate) fn new(
        target: &str,
        work: &str,
        batch: usize,
        rate: Option<u32>,
        outcome: &Outcome,
    ) -> Result<Self> {
        eyre::ensure!(outcome.included > 0, "{target}: no transaction got into a block");
        let per = |time| outcome.micros_per_transaction(time);
        Ok(Self {
            target: target.into(),
            work: work.into(),
            batch,
            rate,
            transactions: outcome.included,
            per_second: outcome.per_second(),
            intake_per_second: outcome.intake,
            p50_ms: outcome.latency(0.5).as_millis(),
            p99_ms: outcome.latency(0.99).as_millis(),
            cpu_us: outcome.cpu_per_transaction().as_secs_f64() * 1e6,
            stages_us: outcome.stages.iter().map(|(stage, cpu)| (*stage, per(*cpu))).collect(),
            steps_us: STEPS.into_iter().zip(outcome.steps.whole.map(per)).collect(),
            serial_us: STEPS.into_iter().zip(outcome.steps.serial().map(per)).collect(),
            own_cpu_us: per(outcome.own_cpu),
            memory_before_mib: outcome.memory.0 >> 20,
            memory_after_mib: outcome.memory.1 >> 20,
            blocks: outcome.blocks.len(),
        })
    }
}

/// The results of one run.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Report {
    /// Load average before.
    pub(crate) load_before: f64,
    /// Load average after.
    pub(crate) load_after: f64,
    /// Time between blocks of our nodes.
    pub(crate) block_time: Duration,
    /// Time from the last block of the steady load until L1 accepted all its blocks.
    pub(crate) settled_after_ms: Option<u128>,
    /// The nodes' CPU time during that wait, per transaction. The steady load's row excludes it.
    pub(crate) settling_us: Option<f64>,
    /// Growth of the nodes' memory under the steady load.
    pub(crate) memory_growth_percent: Option<Growth>,
    /// Measurements in their order.
    pub(crate) rows: Vec<Row>,
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "load average {:.2} before, {:.2} after", self.load_before, self.load_after)?;
        writeln!(f, "block time {} ms", self.block_time.as_millis())?;
        writeln!(
            f,
            "\n{:<14} {:<9} {:>5} {:>7} {:>8} {:>9} {:>7} {:>7} {:>9} {:>9} {:>11} {:>8}",
            "target",
            "work",
            "batch",
            "count",
            "tx/s",
            "intake/s",
            "p50 ms",
            "p99 ms",
            "us/tx",
            "load us",
            "MiB",
            "x anvil"
        )?;
        for row in &self.rows {
            let yardstick = self
                .rows
                .iter()
                .find(|other| {
                    other.target == "anvil" && other.work == row.work && other.batch == row.batch
                })
                .filter(|_| row.target != "anvil" && row.rate.is_none())
                .map_or_else(String::new, |anvil| {
                    format!("{:.2}", row.per_second / anvil.per_second)
                });
            writeln!(
                f,
                "{:<14} {:<9} {:>5} {:>7} {:>8.0} {:>9.0} {:>7} {:>7} {:>9.1} {:>9.1} {:>11} {:>8}",
                row.target,
                row.work,
                row.batch,
                row.transactions,
                row.per_second,
                row.intake_per_second,
                row.p50_ms,
                row.p99_ms,
                row.cpu_us,
                row.own_cpu_us,
                format!("{}-{}", row.memory_before_mib, row.memory_after_mib),
                yardstick
            )?;
        }
        self.write_stages(f)?;
        self.write_steps(f, "Steps of a block", |row| &row.steps_us)?;
        self.write_steps(f, "Their serial part", |row| &row.serial_us)?;
        if let Some((ms, us)) = self.settled_after_ms.zip(self.settling_us) {
            writeln!(
                f,
                "\nall blocks of the steady load were posted {ms} ms after the last one, for {us:.1} us/tx more"
            )?;
        }
        if let Some(growth) = self.memory_growth_percent {
            writeln!(f, "under that load memory is {growth}")?;
        }
        Ok(())
    }
}

impl Report {
    /// Returns a percentage of the transfers per second of a target's last burst.
    pub(crate) fn part_of_burst(&self, target: &str, percent: u16) -> Option<u32> {
        let burst = self.rows.iter().rfind(|row| row.target == target && row.work == "transfer")?;
        Some((burst.per_second * f64::from(percent) / 100.0).ceil() as u32)
    }

    fn write_steps(
        &self,
        f: &mut fmt::Formatter<'_>,
        title: &str,
        steps: fn(&Row) -> &BTreeMap<&str, f64>,
    ) -> fmt::Result {
        let names = STEPS.map(|step| format!(" {step:>9}")).concat();
        writeln!(f, "\n{title} per transaction, us\n{:>30}{names}  all allow tx/s", "batch")?;
        for row in self.rows.iter().filter(|row| !row.stages_us.is_empty()) {
            let times = STEPS.map(|step| format!(" {:>9.1}", steps(row)[step])).concat();
            let rate = 1e6 / steps(row).values().sum::<f64>();
            writeln!(f, "{:<14} {:<9} {:>5}{times} {rate:>15.0}", row.target, row.work, row.batch)?;
        }
        Ok(())
    }

    fn write_stages(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\nCPU time per transaction by stage, us\n{:<14} {:<9} {:>5}", "", "", "batch")?;
        for stage in STAGES {
            write!(f, " {stage:>9}")?;
        }
        writeln!(f, " {:>9}", "other")?;
        for row in self.rows.iter().filter(|row| !row.stages_us.is_empty()) {
            write!(f, "{:<14} {:<9} {:>5}", row.target, row.work, row.batch)?;
            for stage in STAGES {
                write!(f, " {:>9.1}", row.stages_us.get(stage).copied().unwrap_or_default())?;
            }
            let known: f64 = row.stages_us.values().sum();
            writeln!(f, " {:>9.1}", (row.cpu_us - known).max(0.0))?;
        }
        Ok(())
    }
}
