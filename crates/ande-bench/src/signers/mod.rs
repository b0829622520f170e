//! `--signers`: compares the latency of validators with local keys and with remote signers.

mod remote;

use std::{fmt, path::Path, sync::Arc, time::Duration};

use ande_devnet::{ClusterConfig, L2_CHAIN_ID, Mode, wait_until};
use ande_telemetry::sample;
use eyre::{ContextCompat as _, Result, ensure};
use serde::Serialize;

use self::remote::{KeyStore, move_key};
use crate::{
    drive::{Drive, drive, percentile},
    options::Options,
    signed::{Sender, Work, sign_all},
    steps::metrics_pages,
    target::{NODE_LIMITS, Target, config},
};

/// The nodes that get a signer. The first node keeps its key, because it reports the blocks.
const SIGNERS: [(usize, KeyStore); 2] = [(2, KeyStore::File), (3, KeyStore::SoftHsm)];
/// Blocks of one proposer. Short turns give every validator its share of each round.
const ROTATION: u32 = 5;
/// Duration of the load on one chain in one round.
const ROUND_SECONDS: usize = 4;
/// Open connections, enough that a slow response does not delay the next transfer.
const CONNECTIONS: usize = 32;
/// Timeout for the nodes to vote again after their keys have moved.
const VOTE_TIMEOUT: Duration = Duration::from_secs(60);

/// The time from sending a transfer to its certified block.
#[derive(Debug, Serialize)]
struct Latency {
    p50_ms: f64,
    p99_ms: f64,
}

#[derive(Debug, Serialize)]
struct Comparison {
    local_keys: Latency,
    signers: Latency,
    /// The latency with signers, divided by that with local keys.
    p50_ratio: f64,
    p99_ratio: f64,
    /// The mean wait per signature.
    file_wait_ms: f64,
    softhsm_wait_ms: f64,
}

/// A running chain with its senders.
struct Chain {
    target: Target,
    senders: Vec<Sender>,
}

/// A node's counters of its signer.
#[derive(Clone, Copy, Debug)]
struct Signing {
    signatures: u64,
    wait_us: u64,
}

/// Runs both chains at once, and sends a steady load to one at a time.
pub(crate) async fn run(
    options: &Options,
    rounds: u16,
    dir: &Path,
    say: &dyn Fn(&str),
) -> Result<()> {
    say("starting two chains");
    let mut local = Chain::start(options, &dir.join("local")).await?;
    let mut remote = Chain::start(options, &dir.join("remote")).await?;
    let mut processes = Vec::new();
    for (index, store) in SIGNERS {
        say(&format!("moving a key into a signer ({store:?})"));
        processes.push(move_key(remote.target.cluster_mut()?, index, store).await?);
    }
    remote.wait_until_voting().await?;
    say("warming up");
    local.round(options).await?;
    remote.round(options).await?;

    let before = remote.signing().await?;
    let mut latencies = [Vec::new(), Vec::new()];
    for round in 1..=rounds {
        say(&format!("round {round}: {} tx/s on each chain in turn", options.rate()));
        // The order alternates, so that a drift in the machine's speed favours neither chain.
        for has_signers in [round % 2 == 0, round % 2 == 1] {
            let chain = if has_signers { &mut remote } else { &mut local };
            latencies[usize::from(has_signers)].extend(chain.round(options).await?);
        }
    }
    let after = remote.signing().await?;
    local.target.stop().await?;
    remote.target.stop().await?;

    let [local_keys, signers] = latencies.map(Latency::of);
    options.print(&Comparison {
        p50_ratio: signers.p50_ms / local_keys.p50_ms,
        p99_ratio: signers.p99_ms / local_keys.p99_ms,
        local_keys,
        signers,
        file_wait_ms: after[0].mean_wait_ms_since(before[0])?,
        softhsm_wait_ms: after[1].mean_wait_ms_since(before[1])?,
    })
}

impl Chain {
    async fn start(options: &Options, dir: &Path) -> Result<Self> {
        let usual = config(dir, Mode::Contract, options.validators, options, &NODE_LIMITS)?;
        let windows_per_epoch = usual.rotation * usual.windows_per_epoch / ROTATION;
        let config = ClusterConfig { rotation: ROTATION, windows_per_epoch, ..usual };
        let target = Target::healthy(config).await?;
        Ok(Self { senders: target.senders(options.senders).await?, target })
    }

    async fn wait_until_voting(&mut self) -> Result<()> {
        wait_until("every node votes", VOTE_TIMEOUT, async || {
            self.target.cluster_mut()?.check_alive()?;
            let Ok(pages) = metrics_pages(&self.target.ops_urls()).await else { return Ok(None) };
            let votes = |page: &String| sample(page, "ande_consensus_is_validator") == Some(1);
            Ok(pages.iter().all(votes).then_some(()))
        })
        .await
    }

    /// Sends the load of one round, and returns its latencies.
    async fn round(&mut self, options: &Options) -> Result<Vec<Duration>> {
        let count = options.rate() as usize * ROUND_SECONDS;
        let signed = sign_all(&mut self.senders, L2_CHAIN_ID, Work::Transfer, count, 0)?;
        let plan = options.drive(&self.target, 1, Some(options.rate()))?;
        let plan = Drive { connections: CONNECTIONS, ..plan };
        Ok(drive(&plan, Arc::new(signed)).await?.without_refusals()?.latencies)
    }

    /// Reads the counters of the nodes in [`SIGNERS`].
    async fn signing(&self) -> Result<Vec<Signing>> {
        let pages = metrics_pages(&self.target.ops_urls()).await?;
        let counters = |page: &str| {
            Some(Signing {
                signatures: sample(page, "ande_signer_signatures_total")?,
                wait_us: sample(page, "ande_signer_wait_microseconds_total")?,
            })
        };
        let all = SIGNERS.iter().map(|(index, _)| counters(&pages[*index]));
        all.collect::<Option<_>>().wrap_err("a node has no signer metrics")
    }
}

impl Signing {
    fn mean_wait_ms_since(self, earlier: Self) -> Result<f64> {
        ensure!(self.signatures > earlier.signatures, "a signer has stopped signing");
        let wait_ms = self.wait_us.saturating_sub(earlier.wait_us) as f64 / 1e3;
        Ok(wait_ms / (self.signatures - earlier.signatures) as f64)
    }
}

impl Latency {
    fn of(mut latencies: Vec<Duration>) -> Self {
        latencies.sort_unstable();
        let ms = |share| percentile(&latencies, share).as_secs_f64() * 1e3;
        Self { p50_ms: ms(0.5), p99_ms: ms(0.99) }
    }
}

impl fmt::Display for Comparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { local_keys, signers, p50_ratio, p99_ratio, file_wait_ms, softhsm_wait_ms } =
            self;
        writeln!(f, "| Keys | p50 ms | p99 ms | Wait per signature, ms |\n|---|---:|---:|---|")?;
        writeln!(f, "| Local | {:.0} | {:.0} | |", local_keys.p50_ms, local_keys.p99_ms)?;
        writeln!(
            f,
            "| Two in signers | {:.0} | {:.0} | file {file_wait_ms:.2}, SoftHSM {softhsm_wait_ms:.2} |",
            signers.p50_ms, signers.p99_ms
        )?;
        write!(
            f,
            "\nLatency with signers / with local keys: p50 {p50_ratio:.3}, p99 {p99_ratio:.3}"
        )
    }
}
