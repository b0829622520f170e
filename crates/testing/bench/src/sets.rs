//! `--sets`: what a block costs a validator as the set grows, with real processes.

use std::{
    fmt, fs,
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};

use alloy::providers::Provider as _;
use ande_client::wait::wait_until;
use ande_contracts::AndeSequencerCoordinator;
use ande_deploy::genesis::L2_CHAIN_ID;
use ande_devnet::{Account, Cluster};
use eyre::{ContextCompat as _, Result, bail};
use serde::Serialize;

use crate::{
    drive::{Drive, drive},
    options::Options,
    signed::{Work, sign_all},
    target::{DEFAULT_L1_PACE, Target},
};

/// Most transactions in a second and in a block, so that slower blocks leave the machine more time; and how many blocks.
const PER_SECOND: u32 = 20;
const PER_BLOCK: f64 = 80.0;
const BLOCKS: u32 = 10;
const LIMIT: Duration = Duration::from_secs(300);

#[derive(Debug, Serialize)]
struct Row {
    validators: u16,
    /// For one block and one validator.
    cpu_ms: f64,
    kilobytes: f64,
    packets: f64,
    /// From sending a transaction to its certified block.
    p50_ms: u128,
    p99_ms: u128,
    batch_gas: u64,
    /// From the start of a killed node until it has the block that it missed.
    rejoin_ms: u128,
}

#[derive(Debug, Serialize)]
struct Rows(Vec<Row>);

pub(crate) async fn run(options: &Options, dir: &Path, say: &dyn Fn(&str)) -> Result<()> {
    let mut rows = Vec::new();
    for &validators in &options.sets {
        say(&format!("{validators} validators"));
        let dir = dir.join(validators.to_string());
        let mut target = Target::start(&dir, validators.into(), options, &DEFAULT_L1_PACE).await?;
        let row = measure(options, &mut target, validators).await;
        target.stop().await?;
        rows.push(row?);
    }
    options.print(&Rows(rows))
}

async fn measure(options: &Options, target: &mut Target, validators: u16) -> Result<Row> {
    let rate = ((PER_BLOCK / options.block_time().as_secs_f64()) as u32).clamp(1, PER_SECOND);
    let count = (options.block_time() * rate * BLOCKS).as_secs() as usize;
    let signed = sign_all(&mut target.senders(200).await?, L2_CHAIN_ID, Work::Transfer, count, 0)?;
    let plan = Drive { connections: validators.into(), ..options.drive(target, 1, Some(rate))? };
    let before = loopback()?;
    let outcome = drive(&plan, Arc::new(signed)).await?;
    let after = loopback()?;
    let each = |total: f64| total / outcome.blocks.len() as f64 / f64::from(validators);
    let Target::Cluster(cluster) = target else { bail!("anvil has no validators") };
    Ok(Row {
        validators,
        cpu_ms: each(outcome.cpu.as_secs_f64() * 1e3),
        kilobytes: each(after.0 - before.0) / 1e3,
        packets: each(after.1 - before.1),
        p50_ms: outcome.latency(0.5).as_millis(),
        p99_ms: outcome.latency(0.99).as_millis(),
        batch_gas: batch_gas(cluster).await?,
        rejoin_ms: rejoin(cluster).await?.as_millis(),
    })
}

/// Bytes and packets between all processes of this machine.
fn loopback() -> Result<(f64, f64)> {
    let count = |name| -> Result<f64> {
        Ok(fs::read_to_string(format!("/sys/class/net/lo/statistics/{name}"))?.trim().parse()?)
    };
    Ok((count("tx_bytes")?, count("tx_packets")?))
}

async fn batch_gas(cluster: &Cluster) -> Result<u64> {
    let l1 = Account::bank(&cluster.l1_url())?.provider().clone();
    let coordinator = AndeSequencerCoordinator::new(cluster.contracts().coordinator, &l1);
    let last = coordinator.BatchAccepted_filter().from_block(0).query().await?.pop();
    let posting = last.and_then(|(_, log)| log.transaction_hash).wrap_err("no batch")?;
    Ok(l1.get_transaction_receipt(posting).await?.wrap_err("no receipt")?.gas_used)
}

async fn rejoin(cluster: &mut Cluster) -> Result<Duration> {
    let (staying, leaving) = (cluster.nodes()[0].rpc()?, cluster.nodes()[1].rpc()?);
    cluster.node_mut(1)?.kill().await?;
    let missed = staying.height().await? + 1;
    let has = async |rpc: &ande_client::rpc::Rpc| {
        wait_until("a node has the next block", LIMIT, async || {
            Ok(rpc.height().await.ok().filter(|it| *it >= missed))
        })
        .await
    };
    has(&staying).await?;
    let start = Instant::now();
    cluster.start_node(1)?;
    has(&leaving).await?;
    Ok(start.elapsed())
}

impl fmt::Display for Rows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "          for a block and validator\nvalidators  CPU ms      kB packets  p50 ms  p99 ms batch gas rejoin ms"
        )?;
        for Row { validators, cpu_ms, kilobytes, packets, p50_ms, p99_ms, batch_gas, rejoin_ms } in
            &self.0
        {
            write!(
                f,
                "\n{validators:>10} {cpu_ms:>7.1} {kilobytes:>7.0} {packets:>7.0} {p50_ms:>7} {p99_ms:>7} {batch_gas:>9} {rejoin_ms:>9}"
            )?;
        }
        Ok(())
    }
}
