//! Slow senders: how wallets fare while one sender spends the chain's time in a precompile.
//!
//! The sender keeps more than a block of work pending, offers the suggested tip plus 1 wei, and
//! replaces its transactions whenever the suggestion has risen enough. Wallets offer the suggested tip
//! and never replace. Half of their transfers have the gas limit of a swap.

mod accounts;
mod precompiles;

use std::{
    fmt,
    path::Path,
    time::{Duration, Instant},
};

use alloy::primitives::{Address, Bytes, U128};
use ande_client::rpc::Rpc;
use ande_deploy::genesis::FUNDED_ACCOUNTS;
use ande_devnet::{ClusterConfig, Mode};
use eyre::{Result, ensure};
use serde::Serialize;
use serde_json::json;

use self::{
    accounts::Accounts,
    precompiles::{MAX_GAS, SlowCall, contracts, slowest_calls},
};
use crate::{
    drive::{Watcher, percentile},
    options::Options,
    signed::Sender,
    target::{self, Target},
};

const BLOCK_TIMES_MS: [u64; 2] = [200, 2_000];
/// The gas limit that is recommended for public chains.
const BLOCK_GAS: u64 = 100_000_000;
/// The accounts that send large transactions. Together they exceed a block.
const FEW: usize = 8;
/// The gas limit of a small slow transaction, which suffices for two KZG proofs.
const SMALL_GAS: u64 = 126_000;
/// The highest gas limit that an inclusion list admits. A block runs such entries beyond its time limit.
const LISTED_GAS: u64 = MAX_GAS / 3;
const WALLETS: usize = 124;
/// The gas limits of a transfer and of a swap.
const WALLET_GAS: [u64; 2] = [21_000, 200_000];
const WALLET_INTERVAL: Duration = Duration::from_millis(100);
/// The time for which the sender goes on after the last transfer, while transfers are pending.
const GRACE: Duration = Duration::from_secs(120);
const CANCEL_TIMEOUT: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(25);

/// The results beside one sender.
#[derive(Debug, Serialize)]
struct Row {
    block_time_ms: u128,
    precompile: &'static str,
    /// The gas limit of each slow transaction.
    gas_limit: u64,
    /// The CPU seconds for 2^24 gas.
    cpu_seconds: f64,
    sent: usize,
    included: usize,
    /// The 99th percentile of the included transfers, for each of [`WALLET_GAS`].
    p99_ms: [u128; 2],
    lost_rounds: u64,
    /// The sender's gas per second, in millions.
    mgas_per_second: f64,
    /// The cost of that gas at the price of the idle chain, which is the least that the sender pays.
    ether_per_hour: f64,
    /// The factor by which the suggested price rose in the phase.
    price_rise: f64,
}

#[derive(Debug, Serialize)]
struct Table(Vec<Row>);

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "| Block, ms | Precompile | Gas limit | CPU s per 2^24 gas | Included | p99 transfer, ms \
             | p99 swap limit, ms | Lost rounds | Mgas/s | Ether per hour | Price rise |"
        )?;
        write!(f, "|---:|---|{}", "---:|".repeat(9))?;
        for row in &self.0 {
            let Row { block_time_ms, precompile, gas_limit, cpu_seconds, sent, included, .. } = row;
            let Row { p99_ms: [transfer, swap], lost_rounds, mgas_per_second, .. } = row;
            write!(
                f,
                "\n| {block_time_ms} | {precompile} | {gas_limit} | {cpu_seconds:.2} | {included} of \
                 {sent} | {transfer} | {swap} | {lost_rounds} | {mgas_per_second:.1} | {:.2} | {:.2} |",
                row.ether_per_hour, row.price_rise
            )?;
        }
        Ok(())
    }
}

/// Measures every precompile for `seconds` at each block time, and prints the results.
pub(crate) async fn run(
    options: &Options,
    seconds: u64,
    dir: &Path,
    say: &dyn Fn(&str),
) -> Result<()> {
    let mut rows = Vec::new();
    for millis in options.block_time_ms.as_ref().map_or(&BLOCK_TIMES_MS[..], std::slice::from_ref) {
        let dir = dir.join(millis.to_string());
        let mut usual = target::config(&dir, Mode::Contract, options.validators, options, &[])?;
        usual.nodes.propose_timeout = None;
        let config = ClusterConfig {
            block_time: Duration::from_millis(*millis),
            gas_limit: BLOCK_GAS,
            accounts: Some(contracts()),
            ..target::with_fees(usual)?
        };
        let target = Target::healthy(config).await?;
        let measured = measure(&target, Duration::from_secs(seconds), say).await;
        target.stop().await?;
        rows.extend(measured?);
    }
    options.print(&Table(rows))
}

/// Runs small and listed transactions of the slowest precompile, and then large ones of each precompile.
async fn measure(target: &Target, time: Duration, say: &dyn Fn(&str)) -> Result<Vec<Row>> {
    let rpc = target.rpc()?;
    let calls = slowest_calls(&rpc, target.pids()[0]).await?;
    let idle_price = fee(&rpc, "eth_gasPrice").await?;
    // The backlog of many accounts needs longer to reach its steady state.
    let small = (&calls[0], SMALL_GAS, FUNDED_ACCOUNTS - WALLETS, 3 * time);
    let listed = (&calls[0], LISTED_GAS, 3 * FEW, 3 * time);
    let large = calls.iter().map(|call| (call, MAX_GAS, FEW, time));
    let mut rows = Vec::new();
    for (call, gas_limit, accounts, time) in [small, listed].into_iter().chain(large) {
        say(&format!("{}: {accounts} accounts with {gas_limit} gas each", call.name));
        let senders = target.senders(WALLETS + accounts).await?;
        rows.push(phase(target, &senders, (call, gas_limit), time, idle_price).await?);
    }
    Ok(rows)
}

async fn phase(
    target: &Target,
    senders: &[Sender],
    (call, gas_limit): (&SlowCall, u64),
    time: Duration,
    idle_price: u128,
) -> Result<Row> {
    let (rpc, endpoints) = (target.rpc()?, target.endpoints()?);
    let mut wallets = Accounts::new(&senders[..WALLETS], endpoints[0]).await?;
    let mut slow = Accounts::new(&senders[WALLETS..], endpoints[endpoints.len() - 1]).await?;
    let mut watcher = Watcher::open(endpoints[0]).await?;
    let slow_call = (call.to, call.input.clone(), gas_limit);
    let transfer = |gas_limit| (Address::repeat_byte(0x77), Bytes::new(), gas_limit);
    let first_height = rpc.height().await? + 1;
    let first_price = fee(&rpc, "eth_gasPrice").await?;
    let (begun, mut sent, mut latencies, mut gas) = (Instant::now(), 0, Vec::new(), 0);
    while begun.elapsed() < time || !wallets.is_idle() && begun.elapsed() < time + GRACE {
        let tip = fee(&rpc, "eth_maxPriorityFeePerGas").await?;
        let due = slow.tips().filter(|(_, old)| old.is_none_or(|old| tip > old + old / 10));
        slow.send(due.map(|(account, _)| (account, tip + 1)).collect(), &slow_call).await?;
        if begun.elapsed() < time && begun.elapsed() >= WALLET_INTERVAL * sent as u32 {
            let idle = wallets.tips().find(|(_, pending)| pending.is_none());
            let idle = Vec::from_iter(idle.map(|(account, _)| (account, tip)));
            // A transfer that finds no idle wallet counts as sent and not included.
            wallets.send(idle, &transfer(WALLET_GAS[sent % 2])).await?;
            sent += 1;
        }
        tokio::time::sleep(POLL).await;
        let included = watcher.new_transactions().await?;
        latencies.extend(wallets.follow(&included));
        gas += slow.follow(&included).len() as u64 * gas_limit;
    }
    let gas_per_second = gas as f64 / begun.elapsed().as_secs_f64();
    let price_rise = fee(&rpc, "eth_gasPrice").await? as f64 / first_price as f64;

    // Transfers replace the pending transactions, so that the next phase starts with an empty mempool.
    let (tip, deadline) = (fee(&rpc, "eth_gasPrice").await?, Instant::now() + CANCEL_TIMEOUT);
    for group in [&mut wallets, &mut slow] {
        let pending = group.tips().filter_map(|(account, old)| Some((account, 2 * old?.max(tip))));
        group.send(pending.collect(), &transfer(WALLET_GAS[0])).await?;
    }
    while !(wallets.is_idle() && slow.is_idle()) {
        ensure!(Instant::now() < deadline, "the mempool did not empty after {}", call.name);
        tokio::time::sleep(POLL).await;
        let included = watcher.new_transactions().await?;
        wallets.follow(&included);
        slow.follow(&included);
    }
    latencies.sort_unstable();
    let p99_ms = WALLET_GAS.map(|wanted| {
        let own = latencies.iter().filter(|(gas, _)| *gas == wanted).map(|(_, latency)| *latency);
        percentile(&Vec::from_iter(own), 0.99).as_millis()
    });
    Ok(Row {
        block_time_ms: target.block_time().as_millis(),
        precompile: call.name,
        gas_limit,
        cpu_seconds: call.cpu,
        sent,
        included: latencies.len(),
        p99_ms,
        lost_rounds: target.lost_rounds(first_height).await?,
        mgas_per_second: gas_per_second / 1e6,
        ether_per_hour: gas_per_second * 3_600.0 * idle_price as f64 / 1e18,
        price_rise,
    })
}

async fn fee(rpc: &Rpc, method: &str) -> Result<u128> {
    Ok(rpc.call::<U128>(method, json!([])).await?.to())
}
