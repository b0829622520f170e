//! The reads of wallets and indexers: balances, fee histories, the calls, estimates, access lists and
//! simulations of a v3 swap, and the logs of one user's token transfers.

use std::{collections::BTreeMap, convert::identity, path::Path, sync::Arc, time::Duration};

use alloy::sol_types::SolEvent as _;
use ande_client::wait::wait_until;
use eyre::Result;
use serde::Serialize;
use serde_json::{Value, json};

use super::{
    artifacts::Transfer,
    burst::millis,
    chains::Chains,
    load::{Load, Role},
    options::Subject,
    queries::{Query, rate},
    signed::Signed,
    world::World,
};
use crate::{compare::warm_up, drive::percentile, options::Options, target::Target};

/// The users whose transfers are queried. Each request asks for the next user.
const USERS: usize = 500;
/// The transfers of each user, and so the matches of each query.
const MATCHES: usize = 30;
/// The long history has this many times the transfers of the short one, and the same matches.
const LONGER: usize = 10;
/// The blocks of a fee history.
const FEE_BLOCKS: u64 = 10;
/// The duration of each measurement of a rate.
const TIME: Duration = Duration::from_secs(2);
/// The concurrent requests while a rate is measured.
const CONNECTIONS: usize = 16;
/// The concurrent requests that saturate a node.
const SATURATING_CONNECTIONS: usize = 64;
/// Block intervals are measured under this many transfers per second, for this many seconds.
const STEADY_RATE: u32 = 400;
const STEADY_SECONDS: u32 = 4;
/// Timeout for the log index to reach the head.
const INDEX_TIMEOUT: Duration = Duration::from_secs(120);

/// A figure that the read benchmark reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Figure {
    BalancesPerSecond,
    FeeHistoriesPerSecond,
    CallsPerSecond,
    EstimatesPerSecond,
    AccessListsPerSecond,
    SimulationsPerSecond,
    LogQueriesPerSecond,
    LogQueriesPerSecondOnLongHistory,
    LongHistoryTimeRatio,
    IndexMib,
    IntervalP50Ms,
    IntervalMaxMs,
    SaturatingReadsPerSecond,
    SaturatedIntervalP50Ms,
    SaturatedIntervalMaxMs,
}

impl Figure {
    pub(super) fn label(self) -> String {
        let (short, long) = (USERS * MATCHES, USERS * MATCHES * LONGER);
        match self {
            Self::BalancesPerSecond => "eth_getBalance, per s".into(),
            Self::FeeHistoriesPerSecond => format!("eth_feeHistory of {FEE_BLOCKS} blocks, per s"),
            Self::AccessListsPerSecond => "eth_createAccessList of a v3 swap, per s".into(),
            Self::SimulationsPerSecond => "eth_simulateV1 of a v3 swap, per s".into(),
            Self::CallsPerSecond => "eth_call of a v3 swap, per s".into(),
            Self::EstimatesPerSecond => "eth_estimateGas of a v3 swap, per s".into(),
            Self::LogQueriesPerSecond => format!("eth_getLogs, {MATCHES} of {short} logs, per s"),
            Self::LogQueriesPerSecondOnLongHistory => {
                format!("eth_getLogs, {MATCHES} of {long} logs, per s")
            }
            Self::LongHistoryTimeRatio => format!("query time with {LONGER} x the history, ratio"),
            Self::IndexMib => format!("log index of {long} transfers, MiB"),
            Self::IntervalP50Ms => "block interval without reads, p50 ms".into(),
            Self::IntervalMaxMs => "block interval without reads, maximum ms".into(),
            Self::SaturatingReadsPerSecond => {
                "saturating calls, estimates and log queries, per s".into()
            }
            Self::SaturatedIntervalP50Ms => "block interval under these reads, p50 ms".into(),
            Self::SaturatedIntervalMaxMs => "block interval under these reads, maximum ms".into(),
        }
    }
}

/// The figures of one target in one repeat.
pub(super) type Figures = BTreeMap<Figure, f64>;

/// The histories and the requests of the read benchmark, which has its own chains.
pub(super) struct Reads<'a> {
    options: &'a Options,
    chains: Chains<'a>,
    /// The transfers of the queried users.
    history: Signed,
    /// The transfers of other users, which make the history longer.
    more_history: Signed,
    /// The steady loads without and with reads.
    steady: [Signed; 2],
    /// The requests behind each rate.
    queries: BTreeMap<Figure, Arc<[Query]>>,
}

impl<'a> Reads<'a> {
    pub(super) fn new(options: &'a Options, dir: &Path, say: &dyn Fn(&str)) -> Result<Self> {
        say("signing the history for the reads");
        let mut world = World::new()?;
        let mut queried = world.add_users(Load::Erc20, USERS)?;
        let mut others = world.add_users(Load::Erc20, USERS)?;
        let swaps = world.add_users(Load::V3Many, USERS)?.peek(USERS)?;
        let of_swaps = |method, wrap: fn(Value) -> Value, logs| {
            let calls =
                swaps.iter().map(|it| json!({ "from": it.from, "to": it.to, "data": it.input }));
            calls.map(|call| Query::new(method, &json!([wrap(call), "latest"]), logs)).collect()
        };
        let in_block = |call| json!({ "blockStateCalls": [{ "calls": [call] }] });
        let balances =
            queried.senders().map(|user| Query::new("eth_getBalance", &json!([user, "latest"]), 0));
        let fees = json!([format!("{FEE_BLOCKS:#x}"), "latest", [25, 50, 75]]);
        let logs = queried.senders().map(|user| {
            let filter = json!([{
                "fromBlock": "0x0",
                "toBlock": "latest",
                "address": world.contracts.token,
                "topics": [Transfer::SIGNATURE_HASH, user.into_word()],
            }]);
            Query::new("eth_getLogs", &filter, MATCHES)
        });
        let queries = BTreeMap::from([
            (Figure::BalancesPerSecond, balances.collect()),
            (Figure::FeeHistoriesPerSecond, [Query::new("eth_feeHistory", &fees, 0)].into()),
            (Figure::CallsPerSecond, of_swaps("eth_call", identity, 0)),
            (Figure::EstimatesPerSecond, of_swaps("eth_estimateGas", identity, 0)),
            (Figure::AccessListsPerSecond, of_swaps("eth_createAccessList", identity, 0)),
            (
                Figure::SimulationsPerSecond,
                of_swaps("eth_simulateV1", in_block, Role::SwapV3(0).logs()),
            ),
            (Figure::LogQueriesPerSecond, logs.collect()),
        ]);
        let steady = (STEADY_RATE * STEADY_SECONDS) as usize;
        Ok(Self {
            options,
            chains: Chains::new(options, &world, dir)?,
            queries,
            history: queried.sign(USERS * MATCHES)?,
            more_history: others.sign(USERS * MATCHES * (LONGER - 1))?,
            steady: [others.sign(steady)?, others.sign(steady)?],
        })
    }

    /// Measures those subjects that are a single RPC server.
    pub(super) async fn measure(
        &self,
        subjects: &[Subject],
        block_time: Duration,
        say: &dyn Fn(&str),
    ) -> Result<Vec<(Subject, Figures)>> {
        let mut results = Vec::new();
        for &subject in subjects {
            let target = match subject {
                Subject::Anvil => self.chains.anvil().await?,
                Subject::Node | Subject::NodeNoIndex => {
                    let target = self.chains.nodes(subject, block_time).await?;
                    warm_up(&target, &self.options.burst(&target)?, self.options).await?;
                    target
                }
                _ => continue,
            };
            say(&format!("{subject}: reads"));
            let mut figures = self.rates(subject, &target).await?;
            if subject != Subject::Anvil {
                say(&format!("{subject}: reads with {LONGER} times the history"));
                self.long_history(subject, &target, &mut figures).await?;
                say(&format!("{subject}: block intervals without and with reads"));
                self.intervals(&target, &mut figures).await?;
            }
            self.chains.remove(target).await?;
            results.push((subject, figures));
        }
        Ok(results)
    }

    async fn rates(&self, subject: Subject, target: &Target) -> Result<Figures> {
        self.add_history(subject, target, &self.history).await?;
        let mut figures = Figures::new();
        for (figure, queries) in &self.queries {
            figures.insert(*figure, rate(target.endpoint()?, queries, CONNECTIONS, TIME).await?);
        }
        Ok(figures)
    }

    async fn long_history(
        &self,
        subject: Subject,
        target: &Target,
        figures: &mut Figures,
    ) -> Result<()> {
        self.add_history(subject, target, &self.more_history).await?;
        let logs = &self.queries[&Figure::LogQueriesPerSecond];
        let long = rate(target.endpoint()?, logs, CONNECTIONS, TIME).await?;
        figures.insert(Figure::LogQueriesPerSecondOnLongHistory, long);
        figures.insert(Figure::LongHistoryTimeRatio, figures[&Figure::LogQueriesPerSecond] / long);
        if let Some(bytes) = target.metric("ande_index_size_bytes").await? {
            figures.insert(Figure::IndexMib, bytes as f64 / f64::from(1 << 20));
        }
        Ok(())
    }

    /// Measures the time between blocks under a light load, first alone and then beside reads.
    async fn intervals(&self, target: &Target, figures: &mut Figures) -> Result<()> {
        let plan = self.options.steady(target, STEADY_RATE)?;
        let intervals = async |signed: &Signed| {
            let outcome = signed.send(&plan).await?;
            let blocks = outcome.blocks_with_transactions().windows(2);
            let mut times: Vec<_> = blocks.map(|pair| pair[1].seen - pair[0].seen).collect();
            times.sort_unstable();
            eyre::Ok([0.5, 1.0].map(|share| millis(percentile(&times, share))))
        };
        let alone = intervals(&self.steady[0]).await?;
        figures.extend([Figure::IntervalP50Ms, Figure::IntervalMaxMs].into_iter().zip(alone));

        let kinds =
            [Figure::CallsPerSecond, Figure::EstimatesPerSecond, Figure::LogQueriesPerSecond]
                .map(|figure| &self.queries[&figure]);
        let mixed = (0..USERS).flat_map(|user| kinds.map(|kind| kind[user].clone())).collect();
        let time = Duration::from_secs(STEADY_SECONDS.into()) + target.block_time();
        let reads = rate(target.endpoint()?, &mixed, SATURATING_CONNECTIONS, time);
        let (reads, saturated) = tokio::try_join!(reads, intervals(&self.steady[1]))?;
        figures.insert(Figure::SaturatingReadsPerSecond, reads);
        let names = [Figure::SaturatedIntervalP50Ms, Figure::SaturatedIntervalMaxMs];
        figures.extend(names.into_iter().zip(saturated));
        Ok(())
    }

    /// Sends transfers, and waits until the target has finished all work on them.
    async fn add_history(
        &self,
        subject: Subject,
        target: &Target,
        transfers: &Signed,
    ) -> Result<()> {
        transfers.send_checked(target, &self.options.burst(target)?).await?;
        target.settled().await?;
        if subject == Subject::Anvil {
            // Without earlier states, anvil fails a call that overlaps a new block.
            target.rpc()?.call::<Value>("evm_setIntervalMining", json!([0])).await?;
        } else if subject == Subject::Node {
            let head = target.rpc()?.height().await?;
            wait_until("the log index reaches the head", INDEX_TIMEOUT, async || {
                let indexed = target.metric("ande_index_height").await?;
                Ok(indexed.is_none_or(|indexed| indexed >= head).then_some(()))
            })
            .await?;
        }
        target.idle().await.map(drop)
    }
}
