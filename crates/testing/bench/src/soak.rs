//! Steady load for a long time, and whether memory and disk stay what they are.

use std::{
    fmt, fs,
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};

use ande_deploy::genesis::L2_CHAIN_ID;
use ande_devnet::Mode;
use eyre::{ContextCompat as _, Result, bail};
use serde::Serialize;

use crate::{
    contracts::{Traffic, World},
    drive::{Drive, drive},
    growth::Growth,
    options::Options,
    process::Usage,
    signed::{Work, sign_all},
    target::{Kind, NODE_LIMITS, Target, config},
};

/// Transactions are signed for so much load at a time.
const ROUND: Duration = Duration::from_secs(10);

/// One look at the nodes.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct Sample {
    /// Since the start.
    pub(crate) seconds: u64,
    /// Transactions in blocks so far.
    pub(crate) transactions: usize,
    /// Blocks of the chain.
    pub(crate) blocks: u64,
    /// Resident memory of all nodes, MiB.
    pub(crate) memory_mib: u64,
    /// Resident memory of the largest node, MiB.
    pub(crate) largest_mib: u64,
    /// Files of all nodes without journals, MiB.
    pub(crate) data_mib: u64,
    /// Journals of their databases, MiB.
    pub(crate) journals_mib: u64,
    /// 99th percentile of the time to the certified block since the last look, milliseconds.
    pub(crate) p99_ms: u128,
}

/// All looks at the nodes.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Soak {
    /// In their order.
    pub(crate) samples: Vec<Sample>,
    /// The sum of one node's memory limits, MiB. `None` if the node does not log it.
    pub(crate) bound_mib: Option<u64>,
}

impl Soak {
    fn growth(&self, figure: impl Fn(&Sample) -> u64) -> Option<Growth> {
        Growth::from_samples(&self.samples.iter().map(figure).collect::<Vec<_>>())
    }
}

impl fmt::Display for Soak {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "{:>8} {:>12} {:>8} {:>10} {:>11} {:>8} {:>12} {:>8}",
            "seconds",
            "transactions",
            "blocks",
            "memory MiB",
            "largest MiB",
            "data MiB",
            "journals MiB",
            "p99 ms"
        )?;
        for sample in &self.samples {
            let Sample {
                seconds,
                transactions,
                blocks,
                memory_mib,
                largest_mib,
                data_mib,
                journals_mib,
                p99_ms,
            } = sample;
            writeln!(
                f,
                "{seconds:>8} {transactions:>12} {blocks:>8} {memory_mib:>10} {largest_mib:>11} {data_mib:>8} {journals_mib:>12} {p99_ms:>8}"
            )?;
        }
        let largest = self.samples.iter().map(|sample| sample.largest_mib).max();
        if let (Some(largest), Some(bound)) = (largest, self.bound_mib) {
            writeln!(f, "the largest node took {largest} MiB at most; its bound is {bound} MiB")?;
        }
        let memory = self.growth(|sample| sample.memory_mib);
        let data = self.growth(|sample| sample.data_mib);
        for (name, growth) in [("memory", memory), ("data", data)] {
            let Some(growth) = growth else {
                return writeln!(f, "too short to say what is flat");
            };
            writeln!(f, "{name} is {growth}")?;
        }
        let journals = self.samples.iter().map(|sample| sample.journals_mib).max();
        writeln!(f, "journals took {} MiB at most", journals.unwrap_or_default())
    }
}

/// Loads a cluster for so many minutes and prints its memory and disk at intervals.
pub(crate) async fn run(
    options: &Options,
    minutes: u64,
    dir: &Path,
    say: &dyn Fn(&str),
) -> Result<()> {
    let kind = Kind::Nodes(options.validators);
    let mut config = config(dir, Mode::Contract, options.validators, options, &NODE_LIMITS)?;
    let traffic = match options.loads[..] {
        [] => None,
        [load] => {
            let mut world = World::new()?;
            let traffic = world.add_users(load, options.senders)?;
            config.accounts = Some(world.allocation()?);
            Some(traffic)
        }
        _ => bail!("--soak runs one load; pass --loads mix for a mix of all kinds"),
    };
    say(&format!("{}: {} tx/s for {minutes} minutes", kind.name(), options.rate()));
    let target = Target::healthy(config).await?;
    let batch = options.batch.first().copied().unwrap_or(1);
    let plan = options.drive(&target, batch, Some(options.rate()))?;
    let time = Duration::from_secs(minutes * 60);
    let soak = soak(&target, &plan, options.senders, traffic, time, say).await;
    target.stop().await?;
    options.print(&soak?)
}

/// Loads a chain for so long, with contract calls or else with ETH transfers. The transfers keep to
/// the same accounts, so the state does not grow. Token transfers and mints add to the state.
///
/// # Errors
/// When transactions are refused or lost, or the chain does not answer.
async fn soak(
    target: &Target,
    plan: &Drive,
    senders: usize,
    mut traffic: Option<Traffic>,
    time: Duration,
    say: &dyn Fn(&str),
) -> Result<Soak> {
    let mut senders = target.senders(senders).await?;
    let rate = plan.rate.wrap_err("a steady load has a rate")?;
    let count = usize::try_from(u64::from(rate) * ROUND.as_secs())?;
    let start = Instant::now();
    let node = target.cluster()?.nodes().first().wrap_err("no node")?;
    let bound_mib = logged_bound(&fs::read_to_string(node.dir().join("node.log"))?);
    let (mut soak, mut total) = (Soak { samples: Vec::new(), bound_mib }, 0);
    while start.elapsed() < time {
        let outcome = match &mut traffic {
            Some(traffic) => traffic.sign(count)?.send_checked(target, plan).await?,
            None => {
                let signed = sign_all(&mut senders, L2_CHAIN_ID, Work::Transfer, count, 0)?;
                drive(plan, Arc::new(signed)).await?.without_refusals()?
            }
        };
        total += outcome.included;
        let disk = target.disk()?;
        let memory = plan.pids.iter().map(|pid| Ok(Usage::read(*pid)?.memory >> 20));
        let memory = memory.collect::<Result<Vec<_>>>()?;
        let sample = Sample {
            seconds: start.elapsed().as_secs(),
            transactions: total,
            blocks: target.rpc()?.height().await?,
            memory_mib: memory.iter().sum(),
            largest_mib: memory.into_iter().max().unwrap_or_default(),
            data_mib: disk.data >> 20,
            journals_mib: disk.journals >> 20,
            p99_ms: outcome.latency(0.99).as_millis(),
        };
        say(&format!(
            "{} MiB of memory and {} of disk after {total} transactions in {} blocks",
            sample.memory_mib,
            sample.data_mib + sample.journals_mib,
            sample.blocks
        ));
        soak.samples.push(sample);
    }
    Ok(soak)
}

/// Finds the memory bound that a node logs when it starts.
fn logged_bound(log: &str) -> Option<u64> {
    log.split_whitespace().find_map(|field| field.strip_prefix("memory_bound_mib=")?.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn soak(memory: &[u64]) -> Soak {
        let sample = |memory_mib: &u64| Sample {
            seconds: 0,
            transactions: 0,
            blocks: 0,
            memory_mib: *memory_mib,
            largest_mib: *memory_mib / 2,
            data_mib: 7,
            journals_mib: 64,
            p99_ms: 0,
        };
        let bound_mib = logged_bound("INFO starting name=\"a\" memory_bound_mib=3000\nINFO ready");
        Soak { samples: memory.iter().map(sample).collect(), bound_mib }
    }

    #[test]
    fn the_largest_node_stands_beside_its_bound() {
        let said = soak(&[10, 300, 100]).to_string();
        assert!(said.contains("took 150 MiB at most; its bound is 3000 MiB"), "{said}");
    }

    #[test]
    fn memory_and_data_have_their_own_verdicts() {
        let said = soak(&[10, 50, 100, 100, 150, 150]).to_string();
        assert!(said.contains("memory is NOT flat") && said.contains("data is flat"), "{said}");
        assert!(soak(&[10, 50, 100, 100, 104, 104]).to_string().contains("memory is flat"));
    }
}
