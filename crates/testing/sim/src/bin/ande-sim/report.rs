//! The summary of a campaign.

use std::{collections::BTreeMap, fmt};

use ande_sim::{Scenario, Violation};
use serde::Serialize;

use crate::pool::Finished;

#[derive(Default, Serialize)]
pub(crate) struct Report {
    pub(crate) seeds: u64,
    simulated_seconds: f64,
    cpu_seconds: f64,
    final_blocks: u64,
    /// The number of seeds for each number of validator keys.
    validators: BTreeMap<usize, u64>,
    counters: BTreeMap<String, Counter>,
    pub(crate) failures: Vec<Failure>,
    /// The number of seeds that ran twice with the same trace.
    pub(crate) repeated: u64,
    /// The seeds whose second run had another trace.
    pub(crate) diverged: Vec<u64>,
}

#[derive(Default, Serialize)]
struct Counter {
    seeds: u64,
    times: u64,
}

#[derive(Serialize)]
pub(crate) struct Failure {
    seed: u64,
    violation: Violation,
    schedule: String,
    /// The command that repeats the run.
    replay: String,
}

impl Failure {
    pub(crate) fn new(scenario: &Scenario, violation: Violation) -> Self {
        let ids = Vec::from_iter(scenario.faults.iter().map(|fault| fault.id.to_string()));
        let replay =
            format!("cargo xtask sim --seed {} --trace --only {}", scenario.seed, ids.join(","));
        Self { seed: scenario.seed, violation, schedule: scenario.to_string(), replay }
    }
}

impl Report {
    pub(crate) fn add(&mut self, Finished { scenario, outcome, cpu }: &Finished) {
        self.seeds += 1;
        self.simulated_seconds += outcome.simulated_ms as f64 / 1_000.0;
        self.cpu_seconds += cpu.as_secs_f64();
        self.final_blocks += outcome.final_blocks;
        *self.validators.entry(scenario.validators()).or_default() += 1;
        for (name, times) in &outcome.counters {
            let counter = self.counters.entry(name.clone()).or_default();
            counter.seeds += 1;
            counter.times += times;
        }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { seeds, simulated_seconds: simulated, cpu_seconds: cpu, final_blocks, .. } = self;
        writeln!(f, "{:<48}{:>8}{:>10}", "reached", "seeds", "times")?;
        for (name, Counter { seeds, times }) in &self.counters {
            writeln!(f, "{name:<48}{seeds:>8}{times:>10}")?;
        }
        for Failure { seed, violation, schedule, replay } in &self.failures {
            writeln!(f, "\nseed {seed} fails: {schedule}{violation}\nReplay: {replay}")?;
        }
        writeln!(f, "\nSeeds by number of validators: {:?}", self.validators)?;
        if self.repeated > 0 || !self.diverged.is_empty() {
            let (same, other) = (self.repeated, &self.diverged);
            writeln!(f, "{same} seeds ran twice with identical traces; these did not: {other:?}")?;
        }
        writeln!(
            f,
            "{seeds} seeds, {} failed. {final_blocks} final blocks and {simulated:.0} s of chain \
             time in {cpu:.1} s of CPU time: {:.0} s per CPU second.",
            self.failures.len(),
            simulated / cpu,
        )
    }
}
