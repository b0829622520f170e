//! What followers cost the validators, and how late they are.

use std::{
    collections::BTreeMap,
    fmt,
    path::Path,
    time::{Duration, Instant},
};

use ande_devnet::{Cluster, LOAD_SENDERS, Load, LoadPlan, Mode, Node, wait_until};
use eyre::{Result, WrapErr as _, ensure};
use reqwest::StatusCode;
use serde::Serialize;
use tokio::task::JoinSet;

use crate::{
    options::Options,
    process::Usage,
    target::{self, NODE_LIMITS},
};

/// So many follow the validators; the others follow these.
const NEAR: usize = 5;
const TIME: Duration = Duration::from_secs(60);
const START_LIMIT: Duration = Duration::from_secs(300);
/// Transactions per second.
const LOAD: u32 = 20;
/// Longest wait for a block in one request, seconds.
const WAIT: u64 = 10;

/// One number of followers.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct Row {
    /// How many.
    pub(crate) followers: usize,
    /// Blocks made while they were watched.
    pub(crate) blocks: usize,
    /// Processor time of all validators, percent of a core.
    pub(crate) validators_percent: f64,
    /// Processor time of one follower, percent of a core.
    pub(crate) follower_percent: f64,
    /// Resident memory of one follower, MiB.
    pub(crate) follower_mib: u64,
    /// Median of the time from the first validator to a follower, milliseconds.
    pub(crate) p50_ms: u128,
    /// 99th percentile of that.
    pub(crate) p99_ms: u128,
}

/// All rows.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Followers(Vec<Row>);

impl fmt::Display for Followers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let head = ["followers", "blocks", "validators %", "follower %", "MiB", "p50 ms", "p99 ms"];
        writeln!(f, "{}", head.map(|word| format!("{word:>12}")).concat())?;
        for row in &self.0 {
            let Row { followers, blocks, follower_mib, p50_ms, p99_ms, .. } = row;
            let (all, one) = (row.validators_percent, row.follower_percent);
            writeln!(
                f,
                "{followers:>12}{blocks:>12}{all:>12.1}{one:>12.2}{follower_mib:>12}{p50_ms:>12}{p99_ms:>12}"
            )?;
        }
        Ok(())
    }
}

/// Measures validators with each of these numbers of followers, in ascending order.
pub(crate) async fn run(
    options: &Options,
    counts: &[usize],
    dir: &Path,
    say: &dyn Fn(&str),
) -> Result<()> {
    ensure!(counts.is_sorted(), "name the numbers of followers in ascending order");
    let validators = options.validators;
    let mut cluster = target::start(dir, Mode::Contract, validators, options, &NODE_LIMITS).await?;
    cluster.wait_healthy(&|_| ()).await?;
    let load = Load::start(LoadPlan {
        wallets: cluster.wallets(LOAD_SENDERS).await?,
        endpoints: cluster.nodes().iter().map(Node::rpc_url).collect(),
        per_second: LOAD,
        answer_limit: Duration::from_secs(3),
        give_up: Duration::from_secs(60),
    })?;
    let mut rows = Vec::new();
    for count in counts {
        say(&format!("{count} followers"));
        while cluster.nodes().len() < validators + count {
            add(&mut cluster, validators)?;
        }
        in_sync(&cluster).await?;
        rows.push(measure(&cluster, validators).await?);
    }
    load.finish().await?;
    cluster.stop().await?;
    options.print(&Followers(rows))
}

fn add(cluster: &mut Cluster, validators: usize) -> Result<()> {
    let number = cluster.nodes().len() - validators;
    let source = |place: usize| cluster.nodes()[validators + place % NEAR].rpc_url();
    let sources = if number < NEAR { Vec::new() } else { vec![source(number), source(number + 1)] };
    let follower = cluster.add_follower(&sources)?;
    cluster.start_node(follower)
}

async fn in_sync(cluster: &Cluster) -> Result<()> {
    let height = cluster.nodes()[0].rpc()?.height().await?;
    for node in cluster.nodes() {
        let rpc = node.rpc()?;
        wait_until(&format!("{} has block {height}", node.name()), START_LIMIT, async || {
            Ok(rpc.height().await.is_ok_and(|at| at >= height).then_some(()))
        })
        .await?;
    }
    Ok(())
}

async fn measure(cluster: &Cluster, validators: usize) -> Result<Row> {
    let first = cluster.nodes()[0].rpc()?.height().await? + 1;
    let pids: Vec<u32> = cluster.nodes().iter().filter_map(Node::pid).collect();
    let (near, far) = pids.split_at(validators);
    let before = (Usage::of_all(near)?, Usage::of_all(far)?);
    let (start, mut watched) = (Instant::now(), JoinSet::new());
    for (index, node) in cluster.nodes().iter().enumerate() {
        let url = node.rpc_url();
        watched.spawn(async move { (index, arrivals(url, first, start + TIME).await) });
    }
    let (mut made, mut taken) = (BTreeMap::new(), Vec::new());
    while let Some(watched) = watched.join_next().await {
        let (index, arrivals) = watched?;
        for (height, at) in arrivals? {
            if index < validators {
                let earliest = made.entry(height).or_insert(at);
                *earliest = at.min(*earliest);
            } else {
                taken.push((height, at));
            }
        }
    }
    let time = start.elapsed().as_secs_f64();
    let after = (Usage::of_all(near)?, Usage::of_all(far)?);
    let late =
        |(height, at): &(u64, Instant)| Some(at.saturating_duration_since(*made.get(height)?));
    let mut late: Vec<Duration> = taken.iter().filter_map(late).collect();
    late.sort_unstable();
    let at = |share: usize| late.get(late.len() * share / 100).map_or(0, Duration::as_millis);
    let percent = |now: &Usage, then: &Usage| (now.cpu - then.cpu).as_secs_f64() / time * 100.0;
    let followers = far.len().max(1);
    Ok(Row {
        followers: far.len(),
        blocks: made.len(),
        validators_percent: percent(&after.0, &before.0),
        follower_percent: percent(&after.1, &before.1) / followers as f64,
        follower_mib: (after.1.memory >> 20) / followers as u64,
        p50_ms: at(50),
        p99_ms: at(99),
    })
}

/// When a node had each block from a height on, until `end`.
async fn arrivals(url: String, mut height: u64, end: Instant) -> Result<Vec<(u64, Instant)>> {
    let http = reqwest::Client::builder().no_proxy().build()?;
    let mut arrivals = Vec::new();
    while Instant::now() < end {
        let request = http.get(format!("{url}/blocks/{height}?wait={WAIT}"));
        let status = request.send().await.wrap_err("a node does not answer")?.status();
        if status == StatusCode::OK {
            arrivals.push((height, Instant::now()));
            height += 1;
        }
    }
    Ok(arrivals)
}
