//! `--failover`: how long a chain stalls when its leader or its network fails.
//!
//! | Where | What |
//! |---|---|
//! | `faults` | faults of the leader |
//! | `partitions` | faults of the links between the nodes |
//! | `members` | the three processes, and which of them leads |
//! | `nodes` | their configuration and their RPC |
//! | `network` | a network namespace and a link for each node |
//! | `watch` | the times at which blocks appear |

mod faults;
mod members;
mod network;
mod nodes;
mod partitions;
mod timeout;
mod watch;

use std::{fmt, path::Path, time::Duration};

use eyre::Result;
use serde::Serialize;

pub(crate) use self::network::enter as enter_network;
use self::{members::Members, nodes::Nodes};
use crate::options::Options;

/// Maximum repeats of each network fault, because each repeat takes seconds.
const PARTITIONS: u16 = 3;

/// The repeats of one fault.
#[derive(Clone, Debug, Serialize)]
struct Row {
    fault: &'static str,
    /// Longest times without a block, ascending, milliseconds.
    gaps_ms: Vec<u128>,
}

impl Row {
    fn new(fault: &'static str, gaps: &[Duration], say: &dyn Fn(&str)) -> Self {
        let mut gaps_ms: Vec<_> = gaps.iter().map(Duration::as_millis).collect();
        gaps_ms.sort_unstable();
        say(&format!("{fault} {gaps_ms:?}"));
        Self { fault, gaps_ms }
    }
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { fault, gaps_ms } = self;
        let at = |index: usize| gaps_ms.get(index).copied().unwrap_or_default();
        let figures = [gaps_ms.len() as u128, at(0), at(gaps_ms.len() / 2), at(gaps_ms.len() - 1)];
        let figures = figures.map(|figure| format!("{figure:>12}")).concat();
        writeln!(f, "{fault:<24}{figures}")
    }
}

#[derive(Clone, Debug, Serialize)]
struct Failovers {
    leader: Vec<Row>,
    network: Vec<Row>,
    /// The number of heights at which all nodes were found to have the same block.
    heights: u64,
}

impl fmt::Display for Failovers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (what, rows) in [("leader", &self.leader), ("network", &self.network)] {
            if rows.is_empty() {
                continue;
            }
            let head = ["times", "min ms", "median ms", "max ms"];
            let head = head.map(|word| format!("{word:>12}")).concat();
            writeln!(f, "{what:<24}{head}")?;
            rows.iter().try_for_each(|row| row.fmt(f))?;
            writeln!(f)?;
        }
        writeln!(f, "{} heights, and at each of them all nodes have the same block", self.heights)
    }
}

/// Injects each fault of the leader `times` times into three nodes, and then the network faults.
pub(crate) async fn run(
    options: &Options,
    times: u16,
    dir: &Path,
    say: &dyn Fn(&str),
) -> Result<()> {
    let block_time = options.block_time();
    if !network::is_made() {
        say("skipping network faults: they need iproute2, and root or unprivileged namespaces");
    }
    let mut nodes = Members::start(Nodes { block_time, dir: dir.into() })?;
    let leader = faults::measure(&mut nodes, times, block_time, say).await?;
    let mut network = Vec::new();
    if network::is_made() {
        network = partitions::measure(&mut nodes, times.min(PARTITIONS), say).await?;
    }
    nodes.ready().await?;
    let heights = nodes::compare_blocks().await?;
    options.print(&Failovers { leader, network, heights })
}
