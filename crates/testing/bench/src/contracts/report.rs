//! Reduces the repeats to medians and ratios, and prints them as tables.

use std::{collections::BTreeMap, fmt};

use serde::Serialize;

use super::{
    burst::{ChainRun, Latency, Run},
    load::Load,
    options::Subject,
    reads::{Figure, Figures},
};
use crate::{process::STAGES, report::median, steps::STEPS};

/// The measurements of all repeats.
pub(super) struct Results {
    load_before: f64,
    /// The runs by load, target and block time.
    runs: BTreeMap<(Load, Subject, Option<u128>), Vec<Run>>,
    pub(super) reads: Vec<(Subject, Figures)>,
    pub(super) notes: Vec<String>,
}

/// One load on one target.
#[derive(Debug, Serialize)]
struct Row {
    /// The repeat with the median throughput. Its latencies are the medians of all repeats.
    #[serde(flatten)]
    run: Run,
    mgas_per_second: f64,
    /// The throughput of each repeat, in ascending order.
    each_mgas_per_second: Vec<f64>,
    /// The throughput as a multiple of anvil's, ethrex's and the bound's.
    ratios: BTreeMap<Subject, f64>,
}

/// The medians of a whole run.
#[derive(Debug, Serialize)]
pub(super) struct Report {
    load_before: f64,
    load_after: f64,
    rows: Vec<Row>,
    reads: BTreeMap<Figure, BTreeMap<Subject, f64>>,
    notes: Vec<String>,
}

/// The targets that the nodes are compared with.
const PEERS: [Subject; 3] = [Subject::Anvil, Subject::Ethrex, Subject::Bound];

impl Results {
    pub(super) const fn new(load_before: f64) -> Self {
        Self { load_before, runs: BTreeMap::new(), reads: Vec::new(), notes: Vec::new() }
    }

    /// Adds a run, and shows it as progress.
    pub(super) fn add(&mut self, run: Run, say: &dyn Fn(&str)) {
        let Run { load, target, transactions, seconds, .. } = run;
        let rate = run.mgas_per_second();
        say(&format!("{target}: {load}, {transactions} in {seconds:.2} s, {rate:.0} Mgas/s"));
        let block_time = run.chain.as_ref().map(|chain| chain.block_time_ms);
        self.runs.entry((load, target, block_time)).or_default().push(run);
    }

    pub(super) fn report(self, load_after: f64) -> Report {
        let mut rows: Vec<Row> = self.runs.into_values().filter_map(Row::median_of).collect();
        let rates: BTreeMap<_, _> =
            rows.iter().map(|it| ((it.run.load, it.run.target), it.mgas_per_second)).collect();
        for row in rows.iter_mut().filter(|row| !PEERS.contains(&row.run.target)) {
            let ratio =
                |peer| Some((peer, row.mgas_per_second / rates.get(&(row.run.load, peer))?));
            row.ratios = PEERS.into_iter().filter_map(ratio).collect();
        }
        let mut reads: BTreeMap<Figure, BTreeMap<Subject, f64>> = BTreeMap::new();
        for (subject, figures) in &self.reads {
            for figure in figures.keys() {
                let repeats = self.reads.iter().filter(|(other, _)| other == subject);
                let values = repeats.filter_map(|(_, figures)| figures.get(figure).copied());
                reads.entry(*figure).or_default().insert(*subject, median(values));
            }
        }
        Report { load_before: self.load_before, load_after, rows, reads, notes: self.notes }
    }
}

impl Row {
    fn median_of(mut runs: Vec<Run>) -> Option<Self> {
        runs.sort_by(|a, b| a.mgas_per_second().total_cmp(&b.mgas_per_second()));
        let each_mgas_per_second: Vec<f64> = runs.iter().map(Run::mgas_per_second).collect();
        let mgas_per_second = median(each_mgas_per_second.iter().copied());
        let mut run = runs.iter().find(|run| run.mgas_per_second() >= mgas_per_second)?.clone();
        if let Some(latency) = run.chain.as_mut().and_then(|chain| chain.half_rate.as_mut()) {
            let all = || runs.iter().filter_map(|run| run.chain.as_ref()?.half_rate);
            latency.p50_ms = median(all().map(|it| it.p50_ms));
            latency.p99_ms = median(all().map(|it| it.p99_ms));
        }
        Some(Self { run, mgas_per_second, each_mgas_per_second, ratios: BTreeMap::new() })
    }

    /// Returns the first cells of this row in every table.
    fn name(&self) -> Vec<String> {
        let target = match &self.run.chain {
            Some(chain) => format!("{}, {} ms", self.run.target, chain.block_time_ms),
            None => self.run.target.to_string(),
        };
        vec![self.run.load.to_string(), target]
    }

    fn throughput(&self) -> Vec<String> {
        let (run, each) = (&self.run, &self.each_mgas_per_second);
        let mut cells = vec![
            format!("{:.0}", self.mgas_per_second),
            format!("{:.0}-{:.0}", each[0], each[each.len() - 1]),
            format!("{:.0}", run.transactions as f64 / run.seconds),
        ];
        cells.extend(PEERS.map(|peer| cell(self.ratios.get(&peer).copied(), 2)));
        if let Some(chain) = &run.chain {
            cells.push(chain.blocks.clone().count().to_string());
            cells.push(format!("{:.0}", chain.interval_ms));
            cells.push(cell(chain.max_block_bytes.map(|bytes| bytes as f64 / 1e3), 0));
            cells.push(chain.limited_by.unwrap_or_default().into());
        }
        cells
    }
}

fn costs(chain: &ChainRun) -> Vec<String> {
    let whole = [chain.cpu_us, chain.cpu_afterwards_us, chain.generator_us].map(Some);
    let stages = STAGES.map(|stage| chain.stages_us.get(stage).copied());
    let steps = STEPS.map(|step| chain.steps_us.get(step).copied().filter(|time| *time > 0.0));
    whole.into_iter().chain(stages).chain(steps).map(|time| cell(time, 0)).collect()
}

fn latencies(chain: &ChainRun) -> Option<Vec<String>> {
    let Latency { per_second, p50_ms, p99_ms } = chain.half_rate?;
    let blocks = p99_ms / chain.block_time_ms as f64;
    let cells = [(per_second.into(), 0), (p50_ms, 0), (p99_ms, 0), (blocks, 2)];
    Some(cells.map(|(value, decimals)| cell(Some(value), decimals)).into())
}

impl Report {
    /// Writes a table with a line for each row that has cells.
    fn write_rows(
        &self,
        f: &mut fmt::Formatter<'_>,
        title: &str,
        columns: &[&str],
        cells: impl Fn(&Row) -> Option<Vec<String>>,
    ) -> fmt::Result {
        let head = ["load", "target"].iter().chain(columns).map(ToString::to_string).collect();
        let lines = self.rows.iter().filter_map(|row| Some([row.name(), cells(row)?].concat()));
        write_table(f, title, 2, [head].into_iter().chain(lines).collect())
    }

    fn write_reads(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(first) = self.reads.values().next() else { return Ok(()) };
        let subjects = || first.keys();
        let mut lines = vec![vec![String::new()]];
        lines[0].extend(subjects().map(Subject::to_string).chain(["node / anvil".into()]));
        for (figure, values) in &self.reads {
            let of = |subject: &Subject| values.get(subject).copied();
            let ratio = of(&Subject::Node).zip(of(&Subject::Anvil)).map(|(own, peer)| own / peer);
            let cells = subjects().map(|subject| cell(of(subject), 1)).chain([cell(ratio, 2)]);
            lines.push([figure.label()].into_iter().chain(cells).collect());
        }
        write_table(f, "Reads", 1, lines)
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "load average {:.2} before, {:.2} after", self.load_before, self.load_after)?;
        let rates = ["Mgas/s", "range", "tx/s", "x anvil", "x ethrex", "x bound"];
        let blocks = ["blocks", "interval ms", "max kB", "limit"];
        self.write_rows(
            f,
            "Throughput, median of the repeats. `limit` says whether block size or gas set the rate",
            &[&rates[..], &blocks].concat(),
            |row| Some(row.throughput()),
        )?;
        self.write_rows(
            f,
            "Microseconds per transaction: CPU time in total and by stage, and wall time by step",
            &[&["CPU", "afterwards", "generator"], &STAGES[..], &STEPS].concat(),
            |row| row.run.chain.as_ref().map(costs),
        )?;
        self.write_rows(
            f,
            "Latency from sending to the certified block, at half the rate of the burst",
            &["tx/s", "p50 ms", "p99 ms", "p99 in block times"],
            |row| latencies(row.run.chain.as_ref()?),
        )?;
        self.write_reads(f)?;
        self.notes.iter().try_for_each(|note| writeln!(f, "\n{note}"))
    }
}

fn cell(value: Option<f64>, decimals: usize) -> String {
    value.map_or_else(String::new, |value| format!("{value:.decimals$}"))
}

/// Writes aligned columns, of which the first `labels` are text. A table with only its head is left out.
fn write_table(
    f: &mut fmt::Formatter<'_>,
    title: &str,
    labels: usize,
    lines: Vec<Vec<String>>,
) -> fmt::Result {
    if lines.len() < 2 {
        return Ok(());
    }
    writeln!(f, "\n{title}")?;
    for line in &lines {
        let cells = line.iter().enumerate().map(|(column, cell)| {
            let widths = lines.iter().filter_map(|line| line.get(column)).map(String::len);
            let width = widths.max().unwrap_or_default();
            if column < labels { format!("{cell:<width$}") } else { format!("{cell:>width$}") }
        });
        writeln!(f, "{}", cells.collect::<Vec<_>>().join("  ").trim_end())?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ratios_compare_the_medians_of_one_load() {
        let mut results = Results::new(0.0);
        for (load, target, times) in [
            (Load::Nft, Subject::Node, [9.0, 1.0, 2.0]),
            (Load::Nft, Subject::Anvil, [5.0, 6.0, 4.0]),
            (Load::Mix, Subject::Node, [1.0, 1.0, 1.0]),
        ] {
            for seconds in times {
                let run =
                    Run { load, target, transactions: 1, gas: 10_000_000, seconds, chain: None };
                results.add(run, &|_| ());
            }
        }
        let rows = results.report(0.0).rows;
        assert_eq!(rows[1].run.seconds, 2.0);
        assert_eq!(rows[1].ratios, BTreeMap::from([(Subject::Anvil, 2.5)]));
        assert!(rows[0].ratios.is_empty() && rows[2].ratios.is_empty());
    }
}
