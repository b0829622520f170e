//! One burst of a load: signed once, and then measured on each target.

use std::{collections::BTreeMap, ops::RangeInclusive, time::Duration};

use ande_bound::{Call, Execution};
use eyre::{ContextCompat as _, Result, WrapErr as _};
use serde::Serialize;

use super::{load::Load, options::Subject, signed::Signed, traffic::Traffic, world::World};
use crate::{drive::SeenBlock, options::Options, steps::STEPS, target::Target};

/// A block counts as full from this share of a limit.
const FULL: f64 = 0.9;
/// Blocks count as on time while their mean interval is at most this multiple of the block time.
const ON_TIME: f64 = 1.15;

/// The transactions of a load.
pub(super) struct Burst {
    load: Load,
    calls: Vec<Call>,
    signed: Signed,
    /// The transactions that follow the burst.
    rest: Traffic,
}

/// One measurement of one load on one target.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Run {
    pub(super) load: Load,
    pub(super) target: Subject,
    pub(super) transactions: usize,
    pub(super) gas: u64,
    /// For a chain, the time from the first request to the block with the last transaction.
    pub(super) seconds: f64,
    /// The details of a target that makes blocks.
    pub(super) chain: Option<ChainRun>,
}

/// The blocks of a burst, and what they cost.
#[derive(Clone, Debug, Serialize)]
pub(super) struct ChainRun {
    pub(super) block_time_ms: u128,
    pub(super) blocks: RangeInclusive<u64>,
    /// The mean time between these blocks.
    pub(super) interval_ms: f64,
    /// The node's limit on the transaction bytes of a block.
    pub(super) max_block_bytes: Option<u64>,
    /// The limit that most of these blocks reached while they were on time: `size` or `gas`.
    pub(super) limited_by: Option<&'static str>,
    /// The CPU time of the target per transaction, during the burst.
    pub(super) cpu_us: f64,
    /// The same for the work that the target finished after the last block.
    pub(super) cpu_afterwards_us: f64,
    /// The CPU time of the load generator per transaction.
    pub(super) generator_us: f64,
    /// The parts of `cpu_us` by kind of thread.
    pub(super) stages_us: BTreeMap<&'static str, f64>,
    /// The wall time per transaction of each step of a block.
    pub(super) steps_us: BTreeMap<&'static str, f64>,
    pub(super) half_rate: Option<Latency>,
}

/// The time from sending a transaction to its certified block, under a steady load.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Latency {
    pub(super) per_second: u32,
    pub(super) p50_ms: f64,
    pub(super) p99_ms: f64,
}

impl Run {
    pub(super) fn mgas_per_second(&self) -> f64 {
        self.gas as f64 / 1e6 / self.seconds
    }
}

impl Burst {
    /// Signs as many transactions as `--transactions` or `--mgas` ask for.
    pub(super) fn new(
        load: Load,
        mut traffic: Traffic,
        world: &World,
        options: &Options,
    ) -> Result<Self> {
        let count = match options.transactions {
            Some(count) => count,
            None => {
                let sample = traffic.peek(2 * traffic.senders().len())?;
                let gas = execute(load, world, &sample)?.gas as f64 / sample.len() as f64;
                (f64::from(options.contracts.mgas) * load.burst_factor() * 1e6 / gas).ceil()
                    as usize
            }
        };
        let (calls, signed) = (traffic.peek(count)?, traffic.sign(count)?);
        signed.check_logs(execute(load, world, &calls)?.logs)?;
        Ok(Self { load, calls, signed, rest: traffic })
    }

    pub(super) fn on_bound(&self, world: &World) -> Result<Run> {
        let Execution { gas, elapsed, .. } = execute(self.load, world, &self.calls)?;
        Ok(self.run(Subject::Bound, gas, elapsed, None))
    }

    /// Sends the burst to a chain as fast as the chain accepts it.
    ///
    /// # Errors
    /// A transaction is rejected, is lost or fails.
    pub(super) async fn on(
        &self,
        subject: Subject,
        target: &Target,
        options: &Options,
    ) -> Result<Run> {
        let context = || format!("{} on {subject}", self.load);
        target.idle().await?;
        let outcome = self.signed.send(&options.burst(target)?).await.wrap_err_with(context)?;
        let afterwards = target.idle().await?;
        self.signed.check(target, &outcome).await.wrap_err_with(context)?;

        let blocks = outcome.blocks_with_transactions();
        let (first, last) = blocks.first().zip(blocks.last()).wrap_err("the burst is empty")?;
        let block_time = target.block_time();
        let interval = (last.seen - first.seen).div_f64((blocks.len() - 1).max(1) as f64);
        let max_bytes = target.metric("ande_block_limit_bytes").await?;
        let is_on_time = interval <= block_time.mul_f64(ON_TIME);
        let half_rate = match options.contracts.latency.filter(|_| subject != Subject::Anvil) {
            Some(seconds) => {
                let rate = (outcome.per_second() / 2.0).ceil() as u32;
                Some(self.latency(target, options, rate, seconds).await?)
            }
            None => None,
        };
        let micros = |time| outcome.micros_per_transaction(time);
        let chain = ChainRun {
            block_time_ms: block_time.as_millis(),
            blocks: first.number..=last.number,
            interval_ms: millis(interval),
            max_block_bytes: max_bytes,
            limited_by: limit(blocks, max_bytes).filter(|_| is_on_time),
            cpu_us: micros(outcome.cpu),
            cpu_afterwards_us: micros(afterwards),
            generator_us: micros(outcome.own_cpu),
            stages_us: outcome.stages.iter().map(|(stage, cpu)| (*stage, micros(*cpu))).collect(),
            steps_us: STEPS.into_iter().zip(outcome.steps.whole.map(micros)).collect(),
            half_rate,
        };
        let gas = blocks.iter().map(|block| block.gas_used).sum();
        Ok(self.run(subject, gas, outcome.elapsed, Some(chain)))
    }

    /// Continues the load at a steady rate.
    async fn latency(
        &self,
        target: &Target,
        options: &Options,
        rate: u32,
        seconds: u32,
    ) -> Result<Latency> {
        let signed = self.rest.clone().sign(rate as usize * seconds as usize)?;
        let outcome = signed.send_checked(target, &options.steady(target, rate)?).await?;
        let [p50_ms, p99_ms] = [0.5, 0.99].map(|share| millis(outcome.latency(share)));
        Ok(Latency { per_second: rate, p50_ms, p99_ms })
    }

    fn run(&self, target: Subject, gas: u64, elapsed: Duration, chain: Option<ChainRun>) -> Run {
        let (transactions, seconds) = (self.calls.len(), elapsed.as_secs_f64());
        Run { load: self.load, target, transactions, gas, seconds, chain }
    }
}

pub(super) fn millis(time: Duration) -> f64 {
    time.as_secs_f64() * 1e3
}

/// Executes calls on a copy of the genesis state.
fn execute(load: Load, world: &World, calls: &[Call]) -> Result<Execution> {
    world.chain.clone().execute(calls).wrap_err_with(|| format!("{load} on revm"))
}

/// Returns the limit that at least half of the blocks reached.
fn limit(blocks: &[SeenBlock], max_bytes: Option<u64>) -> Option<&'static str> {
    let mostly = |share: &dyn Fn(&SeenBlock) -> f64| {
        2 * blocks.iter().filter(|block| share(block) >= FULL).count() >= blocks.len()
    };
    if mostly(&|block| block.gas_used as f64 / block.gas_limit as f64) {
        return Some("gas");
    }
    let max_bytes = max_bytes? as f64;
    mostly(&|block| block.bytes as f64 / max_bytes).then_some("size")
}
