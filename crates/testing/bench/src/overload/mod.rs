//! Overload: how long an honest client waits for its block while others send far more than fits.
//!
//! All pay the same tip, so nobody buys a better place.

mod flood;
mod honest;
mod report;

use std::{path::Path, sync::Arc, time::Duration};

use ande_deploy::genesis::L2_CHAIN_ID;
use eyre::Result;

use self::{
    flood::Flood,
    honest::Honest,
    report::{Overload, OverloadRow},
};
use crate::{
    drive::{Drive, drive},
    options::Options,
    process::{PeakMemory, Usage, load_average},
    signed::{Work, sign_all},
    target::Target,
};

/// Offered load as a multiple of what the chain includes.
const FACTOR: f64 = 10.0;
/// Transactions from which the rate of the chain is taken.
const CAPACITY_SAMPLE: usize = 1_000;
/// Accounts of the flood from many.
const MANY: usize = 1_000;
/// Transactions of the flood; from the last one on it starts again with the first.
const FLOOD: usize = 60_000;
/// Turns that each of the others has time for before the honest client joins: before the first one they
/// are newcomers like it, with the same right to a place.
const TURNS: f64 = 2.0;

/// Room of a block so that ten times of it can be offered by the same machine.
const LIMITS: [(&str, &str); 2] =
    [("ANDE_BATCHER__MAX_BLOBS", "0"), ("ANDE_BATCHER__MAX_DATA_BYTES", "100000")];

/// Brings a cluster up, measures, and prints what was seen.
pub(crate) async fn run(options: &Options, dir: &Path, say: &dyn Fn(&str)) -> Result<()> {
    let target = Target::start(dir, options.validators, options, &LIMITS).await?;
    let plan = options.drive(&target, 1, None)?;
    let figures = overload(&target, &plan, say).await;
    target.stop().await?;
    options.print(&figures?)
}

/// Measures the honest client alone, beside one sender that floods, and beside many.
///
/// # Errors
/// When nobody answers, or the honest client never gets into a block.
async fn overload(target: &Target, plan: &Drive, say: &dyn Fn(&str)) -> Result<Overload> {
    let before = load_average()?;
    let Drive { endpoints, connections, pids, .. } = plan;
    let mut honest = Honest::new(target, MANY, *endpoints.last().unwrap_or(&endpoints[0])).await?;
    let mut many = target.senders(MANY).await?;

    say("the honest client alone");
    let idle = honest.run().await?;
    let mut rows = vec![OverloadRow::idle(&idle, Usage::of_all(pids)?.memory)];

    say("what the chain includes");
    let sample = sign_all(&mut many, L2_CHAIN_ID, Work::Data, CAPACITY_SAMPLE, 7)?;
    let capacity = drive(plan, Arc::new(sample)).await?.per_second();

    for (name, count) in [("one sender", 1), ("many senders", MANY)] {
        let rate = (capacity * FACTOR).ceil();
        say(&format!("{name}: {rate:.0} tx/s offered, {capacity:.0} fit"));
        let mut senders = target.senders(count).await?;
        let flood = sign_all(&mut senders, L2_CHAIN_ID, Work::Data, FLOOD, 99)?;
        let flood = Flood::start(endpoints, *connections, rate, flood);
        tokio::time::sleep(Duration::from_secs_f64(TURNS * count as f64 / capacity)).await;
        let watch = PeakMemory::start(pids.clone());
        let waited = honest.run().await;
        let memory = watch.stop().await?;
        let told = flood.stop().await?;
        rows.push(OverloadRow::new(name, &idle, &waited?, &told, capacity, memory));
    }
    Ok(Overload { load_average: (before, load_average()?), rows })
}
