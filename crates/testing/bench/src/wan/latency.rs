//! Runs a load, and collects the figures of its transactions and blocks.

use std::time::Duration;

use eyre::Result;

use super::{
    client::{self, Arrivals},
    heads::Heads,
    network::Network,
    options::Case,
    report::Figures,
};
use crate::{drive::percentile, process::Usage, signed::Work};

/// A burst of the large case, which one block can hold.
const LARGE_BLOCK_BYTES: usize = 750_000;
const LARGE_BLOCK_TRANSACTIONS: u32 = 50;
/// The size of a transaction without its calldata.
const ENVELOPE_BYTES: usize = 120;
/// The duration of the load that precedes a measurement and lets TCP find its window.
const WARM_UP_SECONDS: u32 = 3;

/// The transactions of a case.
#[derive(Clone, Copy)]
pub(super) struct Load {
    pub(super) work: Work,
    pub(super) arrivals: Arrivals,
}

impl Load {
    pub(super) const LIGHT: Self = Self { work: Work::Transfer, arrivals: Arrivals::Random(20) };

    /// Returns the load of a case on equal links.
    pub(super) fn of(case: Case) -> Option<Self> {
        let (work, arrivals) = match case {
            Case::Light => return Some(Self::LIGHT),
            Case::Busy => (Work::Transfer, Arrivals::Random(200)),
            Case::Large => {
                let bytes = LARGE_BLOCK_BYTES / LARGE_BLOCK_TRANSACTIONS as usize;
                (Work::Calldata(bytes - ENVELOPE_BYTES), Arrivals::Bursts(LARGE_BLOCK_TRANSACTIONS))
            }
            Case::Idle => (Work::Calldata(100_000), Arrivals::Every(Duration::from_secs(5))),
            Case::Lossy | Case::Faults | Case::Hostile | Case::Censors => return None,
        };
        Some(Self { work, arrivals })
    }

    pub(super) async fn warm_up(self, network: &Network) -> Result<()> {
        Run::start(network).await?.send(self, WARM_UP_SECONDS).await
    }
}

/// A measurement in progress.
pub(super) struct Run<'a> {
    network: &'a Network,
    heads: Heads,
    /// The height before the measurement.
    base: u64,
    cpu: Duration,
    bytes: u64,
    latencies: Vec<Duration>,
}

impl<'a> Run<'a> {
    pub(super) async fn start(network: &'a Network) -> Result<Self> {
        Ok(Self {
            network,
            heads: Heads::watch(network.target.cluster()?.nodes()).await?,
            base: network.height().await?,
            cpu: Duration::ZERO,
            bytes: 0,
            latencies: Vec::new(),
        })
    }

    /// Sends a load to all validators in turn, and waits for all receipts.
    pub(super) async fn send(&mut self, load: Load, seconds: u32) -> Result<()> {
        let Network { target, emulator } = self.network;
        let signed = self.network.sign(load.work, load.arrivals.count(seconds)).await?;
        let (usage, bytes) = (Usage::of_all(&target.pids())?, emulator.bytes());
        self.latencies.extend(client::send(&target.endpoints()?, &signed, load.arrivals).await?);
        self.cpu += Usage::of_all(&target.pids())?.cpu.saturating_sub(usage.cpu);
        self.bytes += emulator.bytes() - bytes;
        Ok(())
    }

    /// Returns the number of blocks so far.
    pub(super) async fn blocks(&self) -> Result<u64> {
        Ok(self.network.height().await? - self.base)
    }

    pub(super) async fn finish(mut self) -> Result<Figures> {
        let (mut blocks, mut to_certificate) = (Vec::new(), Vec::new());
        for height in self.base + 1..=self.network.height().await? {
            let block = self.network.block(height).await?;
            let announced = self.heads.announced(block.proposer, height);
            to_certificate.extend(announced.map(|at| at.saturating_sub(block.timestamp_ms)));
            blocks.push(block);
        }
        let intervals = blocks.windows(2).map(|it| it[1].timestamp_ms - it[0].timestamp_ms);
        let shares = (blocks.len() * self.network.target.pids().len()) as f64;
        self.latencies.sort_unstable();
        let latency_ms = |share| percentile(&self.latencies, share).as_secs_f64() * 1e3;
        Ok(Figures {
            p50_ms: latency_ms(0.5),
            p99_ms: latency_ms(0.99),
            certificate_ms: mean(to_certificate.into_iter()),
            interval_ms: mean(intervals),
            block_kb: mean(blocks.iter().map(|block| block.bytes)) / 1e3,
            sent_kb: self.bytes as f64 / 1e3 / shares,
            cpu_ms: self.cpu.as_secs_f64() * 1e3 / shares,
            blocks: blocks.len(),
            lost_rounds: self.network.target.lost_rounds(self.base + 1).await?,
        })
    }
}

fn mean(values: impl ExactSizeIterator<Item = u64>) -> f64 {
    let count = values.len();
    values.sum::<u64>() as f64 / count as f64
}
