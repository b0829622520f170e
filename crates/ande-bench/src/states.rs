//! What a large state costs a node: its start, its memory, its speed, and a new node that copies it. A small
//! one is measured in the same run.

use std::{
    fmt,
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};

use ande_config::Overrides;
use ande_devnet::{Cluster, L2_CHAIN_ID, Mode, Rpc, wait_until};
use ande_sync::fetch_snapshot;
use eyre::{Result, ensure};
use serde::Serialize;

use crate::{
    drive::drive,
    large_state::{Size, fill},
    options::Options,
    process::Usage,
    signed::{Work, sign_all},
    target::{self, NODE_LIMITS, Target},
};

/// Accounts of the small state.
const FEW: u64 = 10_000;
/// Slots for each account.
const SLOTS: u64 = 2;
/// Steady load, transactions a second, and for how long.
const RATE: u32 = 1_000;
const STEADY: usize = 60;
const START_LIMIT: Duration = Duration::from_secs(900);
const CALL_LIMIT: Duration = Duration::from_secs(2);

/// What one state costs.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct Cost {
    /// Accounts in the state.
    pub(crate) accounts: u64,
    /// Blocks of the chain before the load.
    pub(crate) blocks: u64,
    /// From the start of the process to its first answer, after it was told to stop, milliseconds.
    pub(crate) after_stop_ms: u128,
    /// The same after SIGKILL.
    pub(crate) after_kill_ms: u128,
    /// Resident memory after the steady load, MiB.
    pub(crate) memory_mib: u64,
    /// Percent of a core that the steady load took.
    pub(crate) percent: f64,
    /// Blocks per second under the steady load.
    pub(crate) blocks_per_second: f64,
    /// Transactions per second, as many as it takes.
    pub(crate) most_per_second: f64,
    /// Until a new node had copied the state, milliseconds.
    pub(crate) join_ms: u128,
}

/// All states.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Costs(Vec<Cost>);

impl fmt::Display for Costs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "{:>10} {:>8} {:>9} {:>9} {:>6} {:>7} {:>9} {:>9} {:>9}",
            "accounts",
            "blocks",
            "stop ms",
            "kill ms",
            "MiB",
            "core %",
            "blocks/s",
            "most tx/s",
            "join ms"
        )?;
        for cost in &self.0 {
            let Cost { accounts, blocks, after_stop_ms, after_kill_ms, memory_mib, .. } = cost;
            let Cost { percent, blocks_per_second, most_per_second, join_ms, .. } = cost;
            writeln!(
                f,
                "{accounts:>10} {blocks:>8} {after_stop_ms:>9} {after_kill_ms:>9} {memory_mib:>6} {percent:>7.1} \
                 {blocks_per_second:>9.2} {most_per_second:>9.0} {join_ms:>9}"
            )?;
        }
        Ok(())
    }
}

/// Measures a small state and one with so many accounts.
pub(crate) async fn run(options: &Options, dir: &Path, say: &dyn Fn(&str)) -> Result<()> {
    let mut costs = Vec::new();
    let large = options.accounts as u64;
    let sizes = match &options.blocks[..] {
        [] => vec![(FEW, 0), (large, 0)],
        lengths => lengths.iter().map(|blocks| (large, *blocks)).collect(),
    };
    for (accounts, blocks) in sizes {
        let dir = dir.join(format!("{accounts}-{blocks}"));
        std::fs::create_dir_all(&dir)?;
        let size = Size { accounts, slots: SLOTS * accounts, blocks };
        say(&format!("making {accounts} accounts and {} slots in {blocks} blocks", size.slots));
        let mut cluster = target::start(&dir, Mode::Single, 1, options, &NODE_LIMITS).await?;
        cluster.wait_healthy(&|_| ()).await?;
        cluster.node_mut(0)?.stop().await?;
        fill(&cluster.nodes()[0].config_file(), size).await?;
        cluster.start_node(0)?;
        answers(&mut cluster).await?;
        say("measuring");
        let target = Target::Cluster(Box::new(cluster));
        costs.push(measure(options, target, size).await?);
        std::fs::remove_dir_all(&dir)?;
    }
    options.print(&Costs(costs))
}

async fn measure(options: &Options, mut target: Target, size: Size) -> Result<Cost> {
    let Target::Cluster(cluster) = &mut target else { eyre::bail!("anvil has no such state") };
    let blocks = Rpc::new(cluster.nodes()[0].rpc_url(), CALL_LIMIT)?.height().await?;
    cluster.node_mut(0)?.stop().await?;
    let after_stop_ms = restart(cluster).await?.as_millis();
    cluster.node_mut(0)?.kill().await?;
    let after_kill_ms = restart(cluster).await?.as_millis();
    cluster.wait_healthy(&|_| ()).await?;

    let mut senders = target.senders(options.senders).await?;
    let work = Work::Anywhere(size);
    let burst = sign_all(&mut senders, L2_CHAIN_ID, work, options.transactions / 3, 0)?;
    let burst = drive(&options.drive(&target, 100, None)?, Arc::new(burst)).await?;
    let steady = sign_all(&mut senders, L2_CHAIN_ID, work, RATE as usize * STEADY, 1 << 32)?;
    let steady = drive(&options.drive(&target, 10, Some(RATE))?, Arc::new(steady)).await?;
    let memory_mib = Usage::of_all(&target.pids())?.memory >> 20;

    let Target::Cluster(cluster) = &mut target else { eyre::bail!("anvil has no such state") };
    let source = cluster.nodes()[0].rpc_url();
    let follower = cluster.add_follower(std::slice::from_ref(&source))?;
    let joining =
        ande_config::load(&cluster.nodes()[follower].config_file(), &Overrides::default())?;
    let begun = Instant::now();
    fetch_snapshot(&joining, &source.parse()?, |_| ()).await?;
    let join_ms = begun.elapsed().as_millis();
    target.stop().await?;
    Ok(Cost {
        accounts: size.accounts,
        blocks,
        after_stop_ms,
        after_kill_ms,
        memory_mib,
        percent: steady.cpu.as_secs_f64() / steady.elapsed.as_secs_f64() * 100.0,
        blocks_per_second: steady.blocks as f64 / steady.elapsed.as_secs_f64(),
        most_per_second: burst.included as f64 / burst.elapsed.as_secs_f64(),
        join_ms,
    })
}

async fn restart(cluster: &mut Cluster) -> Result<Duration> {
    let start = Instant::now();
    cluster.start_node(0)?;
    answers(cluster).await?;
    Ok(start.elapsed())
}

async fn answers(cluster: &mut Cluster) -> Result<()> {
    let rpc = Rpc::new(cluster.nodes()[0].rpc_url(), CALL_LIMIT)?;
    let node = cluster.node_mut(0)?;
    wait_until("the node answers", START_LIMIT, async || {
        ensure!(node.is_running(), "the node ended");
        Ok(rpc.height().await.ok())
    })
    .await?;
    Ok(())
}
