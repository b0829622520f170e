//! How long a chain stands when its leader or its network fails, beside how long etcd takes no writes.
//!
//! | Where | What |
//! |---|---|
//! | `faults` | what happens to a leader, for both systems |
//! | `partitions` | what happens to the links between our nodes |
//! | `members`, `nodes`, `etcd` | three processes of which one leads |
//! | `network` | a namespace for each of them, and its link |
//! | `watch` | when there was progress |

mod etcd;
mod faults;
mod members;
mod network;
mod nodes;
mod partitions;
mod watch;

use std::{fmt, path::Path, time::Duration};

use ande_devnet::in_path;
use eyre::Result;
use serde::Serialize;

pub(crate) use self::network::enter as enter_network;
use self::{etcd::Etcd, members::Members, nodes::Nodes};
use crate::options::Options;

/// How often the links between our nodes fail in each way, at most: each time takes seconds.
const PARTITIONS: u16 = 3;

/// One fault of one system, many times.
#[derive(Clone, Debug, Serialize)]
struct Row {
    system: &'static str,
    fault: &'static str,
    /// Longest times without progress, ascending, milliseconds.
    gaps_ms: Vec<u128>,
}

impl Row {
    fn new(
        system: &'static str,
        fault: &'static str,
        gaps: &[Duration],
        say: &dyn Fn(&str),
    ) -> Self {
        let mut gaps_ms: Vec<_> = gaps.iter().map(Duration::as_millis).collect();
        gaps_ms.sort_unstable();
        say(&format!("{system}: {fault} {gaps_ms:?}"));
        Self { system, fault, gaps_ms }
    }
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { system, fault, gaps_ms } = self;
        let at = |index: usize| gaps_ms.get(index).copied().unwrap_or_default();
        let figures = [gaps_ms.len() as u128, at(0), at(gaps_ms.len() / 2), at(gaps_ms.len() - 1)];
        let figures = figures.map(|figure| format!("{figure:>12}")).concat();
        writeln!(f, "{system:<6}{fault:<24}{figures}")
    }
}

#[derive(Clone, Debug, Serialize)]
struct Failovers {
    leader: Vec<Row>,
    network: Vec<Row>,
    /// Heights at which all our nodes have one and the same block.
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
            writeln!(f, "{:<6}{what:<24}{head}", "")?;
            rows.iter().try_for_each(|row| row.fmt(f))?;
            writeln!(f)?;
        }
        writeln!(f, "{} heights, and at each of them all nodes have the same block", self.heights)
    }
}

/// Lets the leaders of three nodes fail so many times in each way, and those of three members of etcd,
/// and the links between the nodes.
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
    let mut nodes = Members::start(Nodes { block_time, dir: dir.into() }, dir)?;
    let mut leader = faults::measure(&mut nodes, times, block_time, say).await?;
    let mut network = Vec::new();
    if network::is_made() {
        network = partitions::measure(&mut nodes, times.min(PARTITIONS), say).await?;
    }
    nodes.ready().await?;
    let heights = nodes::compare_blocks().await?;
    drop(nodes);
    match in_path("etcd") {
        Some(program) => {
            let mut etcd = Members::start(Etcd { program }, dir)?;
            leader.extend(faults::measure(&mut etcd, times, block_time, say).await?);
        }
        None => say("no etcd to compare with: install it, for example Debian's etcd-server"),
    }
    options.print(&Failovers { leader, network, heights })
}
