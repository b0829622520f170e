//! `--worst-cases`: the most CPU time and memory that one call and one address can cost a node, and
//! the latency of another address meanwhile.
//!
//! | Module | Purpose |
//! |---|---|
//! | `cases`, `params`, `served` | the worst request for each method, and the check that none is missing |
//! | `node`, `chain`, `programs` | the measured node and its data |
//! | `measure`, `flood`, `probes`, `client` | the clients of one measurement |
//! | `report` | the figures |

mod cases;
mod chain;
mod client;
mod flood;
mod measure;
mod node;
mod params;
mod probes;
mod programs;
mod report;
mod served;

use std::{path::Path, time::Duration};

use clap::Args;
use eyre::{Result, ensure};

use self::{
    cases::{Case, GROUPS, Kind},
    chain::Chain,
    measure::Measurement,
    node::Node,
    report::{Entry, Report},
};
use crate::{options::Options, process::load_average};

/// The size at which data and requests reach the node's limits.
const LARGEST: usize = 10;

/// The options of this benchmark.
#[derive(Debug, Args)]
#[command(next_help_heading = "Worst cases")]
pub(crate) struct WorstCaseOptions {
    /// Run only the benchmark of worst cases: the cost of the worst request for every RPC method, and
    /// the latency of another client beside a flood of it.
    #[arg(long, conflicts_with_all = ["start", "soak", "overload", "failover", "data", "sets", "transfers"])]
    pub(crate) worst_cases: bool,
    /// Measure only the methods whose names contain one of these texts.
    #[arg(long, value_name = "TEXTS", value_delimiter = ',', requires = "worst_cases")]
    methods: Vec<String>,
    /// Sizes of data and requests, where 1 is usual and 10 reaches the limits.
    #[arg(long, value_delimiter = ',', default_values_t = [1, 10], value_parser = clap::value_parser!(u8).range(1..=10), requires = "worst_cases")]
    sizes: Vec<u8>,
    /// Time for which the other client sends 100 requests a second of each kind, in milliseconds.
    #[arg(long, default_value_t = 500, value_parser = clap::value_parser!(u64).range(50..), requires = "worst_cases")]
    probe_ms: u64,
}

impl WorstCaseOptions {
    /// Returns the group, the case and the name of each method to measure at a size.
    fn selected(&self, size: usize) -> Vec<(&'static str, &'static Case, &'static str)> {
        let cases = GROUPS.iter().flat_map(|group| group.cases.iter().map(|it| (group.name, it)));
        let cases = cases.filter(|(_, case)| case.kind != Kind::Fixed || size == LARGEST);
        let all = cases.flat_map(|(group, case)| case.names().map(move |name| (group, case, name)));
        let is_wanted = |name: &str| self.methods.iter().any(|text| name.contains(text));
        all.filter(|(.., name)| self.methods.is_empty() || is_wanted(name)).collect()
    }
}

/// Builds a chain of each size, measures on it, and prints the figures.
pub(crate) async fn run(options: &Options, dir: &Path, say: &dyn Fn(&str)) -> Result<()> {
    served::check()?;
    let own = &options.worst_cases;
    ensure!(!own.selected(LARGEST).is_empty(), "no method matches --methods");
    let (before, probing) = (load_average()?, Duration::from_millis(own.probe_ms));
    let (mut entries, mut failed) = (Vec::new(), Vec::new());
    for size in own.sizes.iter().map(|size| usize::from(*size)) {
        let say = |text: &str| say(&format!("size {size}: {text}"));
        say("starting the node");
        let mut node = Node::start(&dir.join(format!("size-{size}")), options).await?;
        let chain = &Chain::build(&mut node, size, &say).await?;
        for (group, case, name) in own.selected(size) {
            let method = name.split_once(':').map_or(name, |(method, _topic)| method);
            match (Measurement { node: &mut node, chain, case, method, probing }).run().await {
                Ok(figures) => {
                    say(&format!("{name}: {figures}"));
                    entries.push(Entry { group, method: name, size, figures });
                }
                // The other figures are still of use if, for example, the node ran out of memory.
                Err(error) => {
                    say(&format!("{name}: not measured: {error:#}"));
                    failed.push(name);
                    node.restart().await?;
                }
            }
        }
        node.0.cluster_mut()?.node_mut(0)?.kill().await?;
        node.0.stop().await?;
    }
    options.print(&Report { load_average: (before, load_average()?), entries })?;
    ensure!(failed.is_empty(), "could not measure {}", failed.join(", "));
    Ok(())
}
