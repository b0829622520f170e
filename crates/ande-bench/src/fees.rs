//! Compares the throughput of chains with and without fees, which are otherwise equal.

use std::{fmt, path::Path};

use ande_devnet::{ClusterConfig, Fees, Mode, Ports};
use eyre::{ContextCompat as _, Result, ensure};
use serde::Serialize;
use serde_json::{Value, json};

use crate::{
    compare::measure,
    drive::Outcome,
    options::Options,
    target::{NODE_LIMITS, Target, config},
};

/// The results of the bursts on one kind of chain.
#[derive(Debug, Default, Serialize)]
struct Bursts {
    per_second: Vec<f64>,
    /// The validators' CPU time per transaction, in microseconds.
    cpu_us: Vec<f64>,
}

#[derive(Debug, Serialize)]
struct Comparison {
    without_fees: Bursts,
    with_fees: Bursts,
    /// The mean throughput with fees, divided by that without.
    ratio: f64,
}

fn mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / values.len() as f64
}

impl fmt::Display for Comparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "| Chain | Mean tx/s | CPU µs per tx | Each burst, tx/s |\n|---|---:|---:|---|"
        )?;
        for (name, it) in [("without fees", &self.without_fees), ("with fees", &self.with_fees)] {
            let (rate, cpu) = (mean(&it.per_second), mean(&it.cpu_us));
            writeln!(f, "| {name} | {rate:.0} | {cpu:.1} | {:.0?} |", it.per_second)?;
        }
        write!(f, "\nThroughput with fees / without: {:.3}", self.ratio)
    }
}

/// Measures `rounds` bursts of transfers on each kind of chain, every burst on a new chain.
pub(crate) async fn run(
    options: &Options,
    rounds: u16,
    dir: &Path,
    say: &dyn Fn(&str),
) -> Result<()> {
    let mut kinds = [Bursts::default(), Bursts::default()];
    for round in 1..=rounds {
        // The order alternates, so that a drift in the machine's speed favours neither kind.
        for has_fees in [round % 2 == 0, round % 2 == 1] {
            let name = if has_fees { "with" } else { "without" };
            say(&format!("round {round}: {} transfers {name} fees", options.transactions()));
            let dir = dir.join(format!("{round}-{name}"));
            let outcome = burst(options, has_fees, &dir).await?;
            std::fs::remove_dir_all(dir)?;
            let bursts = &mut kinds[usize::from(has_fees)];
            bursts.per_second.push(outcome.per_second());
            bursts.cpu_us.push(outcome.cpu_per_transaction().as_secs_f64() * 1e6);
        }
    }
    let [without_fees, with_fees] = kinds;
    let ratio = mean(&with_fees.per_second) / mean(&without_fees.per_second);
    options.print(&Comparison { without_fees, with_fees, ratio })
}

async fn burst(options: &Options, has_fees: bool, dir: &Path) -> Result<Outcome> {
    // These targets are the highest allowed, so that the floor does not rise.
    let schedule = json!([{
        "time": 0, "gasTarget": 1_000_000_000_000_u64, "byteTarget": 1_000_000_000, "idleIntervalMs": 0,
    }]);
    let config = ClusterConfig {
        ports: Ports::free(options.validators)?.with_free_attesters(1)?,
        fees: has_fees.then_some(Fees::L1),
        fee_schedule: Some(schedule),
        ..config(dir, Mode::Contract, options.validators, options, &NODE_LIMITS)?
    };
    let target = Target::healthy(config).await?;
    let plan = options.drive(&target, *options.batch.last().wrap_err("no --batch")?, None)?;
    let outcome = measure(&target, &plan, options, false, options.transactions()).await?;
    let fund: Value =
        target.rpc()?.call("eth_getBalance", json!([ande_fees::FUND, "latest"])).await?;
    ensure!((fund != "0x0") == has_fees, "the fee fund has an unexpected balance of {fund}");
    target.stop().await?;
    Ok(outcome)
}
