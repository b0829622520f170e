//! What a large state costs a node: its start, its memory, its speed, and a new node that copies it. A small
//! one is measured in the same run.

use std::{fmt, path::Path, sync::Arc, time::Instant};

use ande_config::Overrides;
use ande_deploy::genesis::L2_CHAIN_ID;
use ande_devnet::Mode;
use ande_sync::fetch_snapshot;
use eyre::Result;
use serde::Serialize;

use crate::{
    drive::drive,
    large_state::{Size, fill},
    options::Options,
    process::Usage,
    report::median,
    signed::{Work, sign_all},
    target::{self, NODE_LIMITS, Target, start_alone},
};

/// Accounts of the small state.
const FEW: u64 = 10_000;
/// Slots for each account.
const SLOTS: u64 = 2;
/// Steady load, transactions a second.
const RATE: u32 = 1_000;

/// What one state costs.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct Cost {
    /// Accounts in the state.
    pub(crate) accounts: u64,
    /// Blocks of the chain before the load.
    pub(crate) blocks: u64,
    /// From the start of the process to its first answer, after it was told to stop, milliseconds.
    pub(crate) after_stop_ms: f64,
    /// The same after SIGKILL.
    pub(crate) after_kill_ms: f64,
    /// The start time after an orderly stop that directly follows a burst.
    pub(crate) loaded_stop_ms: f64,
    /// The start time after a SIGKILL that directly follows a burst.
    pub(crate) loaded_kill_ms: f64,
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
            "{:>10} {:>8} {:>9} {:>9} {:>14} {:>14} {:>6} {:>7} {:>9} {:>9} {:>9}",
            "accounts",
            "blocks",
            "stop ms",
            "kill ms",
            "load, stop ms",
            "load, kill ms",
            "MiB",
            "core %",
            "blocks/s",
            "most tx/s",
            "join ms"
        )?;
        for cost in &self.0 {
            let Cost { accounts, blocks, after_stop_ms, after_kill_ms, memory_mib, .. } = cost;
            let Cost { loaded_stop_ms, loaded_kill_ms, .. } = cost;
            let Cost { percent, blocks_per_second, most_per_second, join_ms, .. } = cost;
            writeln!(
                f,
                "{accounts:>10} {blocks:>8} {after_stop_ms:>9.0} {after_kill_ms:>9.0} {loaded_stop_ms:>14.0} \
                 {loaded_kill_ms:>14.0} {memory_mib:>6} {percent:>7.1} {blocks_per_second:>9.2} {most_per_second:>9.0} {join_ms:>9}"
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
        fill(&cluster.nodes()[0].config_file(), size, None).await?;
        start_alone(&mut cluster, &[]).await?;
        say("measuring");
        let target = Target::Cluster(Box::new(cluster));
        costs.push(measure(options, target, size).await?);
        std::fs::remove_dir_all(&dir)?;
    }
    options.print(&Costs(costs))
}

async fn measure(options: &Options, mut target: Target, size: Size) -> Result<Cost> {
    let blocks = target.rpc()?.height().await?;
    // Each pair of series is for an orderly stop and for SIGKILL.
    let (mut idle, mut loaded, mut rates) = ([vec![], vec![]], [vec![], vec![]], vec![]);
    for _ in 0..options.repeats {
        for (times, is_orderly) in idle.iter_mut().zip([true, false]) {
            times.push(restart(&mut target, is_orderly).await?);
        }
    }
    for _ in 0..options.repeats {
        for (times, is_orderly) in loaded.iter_mut().zip([true, false]) {
            rates.push(burst(options, &target, size, 1 + rates.len() as u64).await?);
            times.push(restart(&mut target, is_orderly).await?);
        }
    }
    let [after_stop_ms, after_kill_ms] = idle.map(|times| median(times.into_iter()));
    let [loaded_stop_ms, loaded_kill_ms] = loaded.map(|times| median(times.into_iter()));

    let mut senders = target.senders(options.senders).await?;
    let count = usize::try_from(u64::from(RATE) * options.sustained().max(1))?;
    let steady = sign_all(&mut senders, L2_CHAIN_ID, Work::Anywhere(size), count, 0)?;
    let steady = drive(&options.drive(&target, 10, Some(RATE))?, Arc::new(steady)).await?;
    let memory_mib = Usage::of_all(&target.pids())?.memory >> 20;

    let cluster = target.cluster_mut()?;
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
        loaded_stop_ms,
        loaded_kill_ms,
        memory_mib,
        percent: steady.cpu.as_secs_f64() / steady.elapsed.as_secs_f64() * 100.0,
        blocks_per_second: steady.blocks.len() as f64 / steady.elapsed.as_secs_f64(),
        most_per_second: median(rates.into_iter()),
        join_ms,
    })
}

/// Stops or kills the node, and returns the milliseconds until its first response after a new start.
async fn restart(target: &mut Target, is_orderly: bool) -> Result<f64> {
    let cluster = target.cluster_mut()?;
    let node = cluster.node_mut(0)?;
    if is_orderly {
        node.stop().await?
    } else {
        node.kill().await?
    }
    let time = start_alone(cluster, &[]).await?;
    cluster.wait_healthy(&|_| ()).await?;
    Ok(time.as_secs_f64() * 1e3)
}

/// Sends transactions on random accounts and slots as fast as the node accepts them.
async fn burst(options: &Options, target: &Target, size: Size, seed: u64) -> Result<f64> {
    let mut senders = target.senders(options.senders).await?;
    let count = options.transactions().div_ceil(3);
    let signed = sign_all(&mut senders, L2_CHAIN_ID, Work::Anywhere(size), count, seed << 32)?;
    Ok(drive(&options.drive(target, 100, None)?, Arc::new(signed)).await?.per_second())
}
