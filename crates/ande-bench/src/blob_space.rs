//! `--blobs`: how much of Ethereum's blob space a chain can use, for how long.

use std::{fmt, path::Path, sync::Arc, time::Duration};

use alloy::{
    consensus::Transaction as _,
    providers::{DynProvider, Provider as _},
    sol_types::SolCall as _,
};
use ande_batch_codec::BLOB_DATA_BYTES;
use ande_contracts::AndeSequencerCoordinator::{self, submitBatchWithBlobsCall};
use ande_devnet::{Account, L2_CHAIN_ID};
use eyre::{ContextCompat as _, Result, ensure};
use serde::Serialize;

use crate::{
    drive::drive,
    options::Options,
    signed::{Work, sign_all},
    target::{NODE_LIMITS, Target},
};

/// Seconds between blocks, and the blobs of each above which their price rises without end. Ethereum has 14 in 12 s
/// since its fork BPO2. anvil knows only the 6 from before, so its blocks come as much faster.
const SLOT_SECS: u64 = 5;
const TARGET_BLOBS: f64 = 6.0;
const SLOTS_PER_MINUTE: u64 = 60 / SLOT_SECS;
/// At that scale: a block takes three batches at most, as on Ethereum. They are filled also without a backlog.
const SETTINGS: [(&str, &str); 7] = [
    ("ANDE_L1__POLL_INTERVAL_MS", "1000"),
    ("ANDE_L1__IDLE_INTERVAL_MS", "1000"),
    ("ANDE_BATCHER__INTERVAL_MS", "10000"),
    ("ANDE_BATCHER__MAX_BLOBS", "3"),
    ("ANDE_BATCHER__BLOB_FORM", "eip7594"),
    ("ANDE_BATCHER__MAX_CALLDATA_BYTES", "0"),
    ("ANDE_BATCHER__FILL_FROM_BYTES", "0"),
];

/// What the settlement chain accepted in a minute.
#[derive(Debug, Default, Serialize)]
struct Minute {
    batches: u32,
    blobs: u32,
    bytes: u32,
    transactions: u32,
    /// Longest time from the last block of a batch to its settlement block.
    lag_secs: u64,
}

#[derive(Debug, Serialize)]
struct Report {
    minutes: Vec<Minute>,
    /// From sending a transaction to its certified block.
    p50_ms: u128,
    p99_ms: u128,
}

pub(crate) async fn run(
    options: &Options,
    minutes: u16,
    dir: &Path,
    say: &dyn Fn(&str),
) -> Result<()> {
    let settings = [&NODE_LIMITS[..], &SETTINGS].concat();
    let target = Target::start(dir, options.validators, options, &settings).await?;
    let report = measure(options, &target, minutes.into(), say).await;
    target.stop().await?;
    options.print(&report?)
}

/// One more minute comes first and does not count.
async fn measure(
    options: &Options,
    target: &Target,
    minutes: u64,
    say: &dyn Fn(&str),
) -> Result<Report> {
    let cluster = target.cluster()?;
    let count = (minutes as usize + 1) * 60 * options.rate() as usize;
    say(&format!("signing {count} transfers"));
    let signed = sign_all(
        &mut target.senders(options.senders).await?,
        L2_CHAIN_ID,
        Work::Transfer,
        count,
        0,
    )?;
    let l1 = Account::bank(&cluster.l1_url())?.provider().clone();
    l1.raw_request::<_, ()>("evm_setIntervalMining".into(), [SLOT_SECS]).await?;
    let first = l1.get_block_number().await? + 1;
    let watch = async {
        let mut seen = Vec::new();
        for minute in 1..=minutes {
            let from = first + minute * SLOTS_PER_MINUTE;
            while l1.get_block_number().await? + 1 < from + SLOTS_PER_MINUTE {
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
            let accepted = accepted(cluster, &l1, from).await?;
            say(&format!("minute {minute}: {} blobs, lag {} s", accepted.blobs, accepted.lag_secs));
            seen.push(accepted);
        }
        Ok(seen)
    };
    let plan = options.drive(target, 100, Some(options.rate()))?;
    let (outcome, minutes) = tokio::try_join!(drive(&plan, Arc::new(signed)), watch)?;
    ensure!(outcome.refused == 0, "the nodes rejected transactions: use a lower --rate");
    Ok(Report {
        minutes,
        p50_ms: outcome.latency(0.5).as_millis(),
        p99_ms: outcome.latency(0.99).as_millis(),
    })
}

/// The minute from a settlement block on.
async fn accepted(cluster: &ande_devnet::Cluster, l1: &DynProvider, from: u64) -> Result<Minute> {
    let coordinator = AndeSequencerCoordinator::new(cluster.contracts().coordinator, l1);
    let events =
        coordinator.BatchAccepted_filter().from_block(from).to_block(from + SLOTS_PER_MINUTE - 1);
    let (mut minute, rpc) = (Minute::default(), cluster.nodes()[0].rpc()?);
    for (event, log) in events.query().await? {
        let posting = l1.get_transaction_by_hash(log.transaction_hash.unwrap_or_default()).await?;
        let call = submitBatchWithBlobsCall::abi_decode(posting.wrap_err("no posting")?.input())?;
        let last = rpc.block(event.endHeight).await?.wrap_err("no block")?;
        let lag = log.block_timestamp.wrap_err("no time")?.saturating_sub(last.timestamp.0);
        minute.batches += 1;
        minute.blobs += call.versionedHashes.len() as u32;
        minute.bytes += call.da.size;
        minute.transactions += call.header.txCount;
        minute.lag_secs = minute.lag_secs.max(lag);
    }
    Ok(minute)
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "minute batches blobs full %  tx/s lag s")?;
        let blob = BLOB_DATA_BYTES as f64;
        for (number, Minute { batches, blobs, bytes, transactions, lag_secs }) in
            (1..).zip(&self.minutes)
        {
            let (full, rate) =
                (100.0 * f64::from(*bytes) / f64::from(*blobs) / blob, transactions / 60);
            writeln!(f, "{number:>6} {batches:>7} {blobs:>5} {full:>6.1} {rate:>5} {lag_secs:>5}")?;
        }
        let per_second = |of: fn(&Minute) -> u32| {
            self.minutes.iter().map(|it| f64::from(of(it))).sum::<f64>()
                / (60 * self.minutes.len()) as f64
        };
        let (rate, bytes, blobs) = (
            per_second(|it| it.transactions),
            per_second(|it| it.bytes),
            per_second(|it| it.blobs),
        );
        let space = TARGET_BLOBS * blob / SLOT_SECS as f64;
        writeln!(
            f,
            "{rate:.0} tx/s of {:.1} bytes were posted, in {:.1} blobs a block that were {:.1} % full",
            bytes / rate,
            blobs * SLOT_SECS as f64,
            100.0 * bytes / blobs / blob
        )?;
        writeln!(
            f,
            "that is {:.1} % of the {:.0} tx/s that {TARGET_BLOBS} blobs a block carry",
            100.0 * bytes / space,
            space * rate / bytes
        )?;
        write!(f, "certified after {} ms (p99 {})", self.p50_ms, self.p99_ms)
    }
}
