//! Counts the objections among honest validators, while senders and restarts try to provoke them.
//!
//! Every half minute the load changes its kind, and a validator is killed under that load. Senders always
//! reuse the nonce of their last certified transaction, so they replace their own transactions, differently
//! on each node.

use std::{
    fs,
    net::IpAddr,
    time::{Duration, Instant},
};

use alloy::{
    consensus::TxEip1559,
    primitives::{Address, B256, TxKind, U128, bytes},
};
use ande_client::rpc::Rpc;
use ande_deploy::genesis::{L2_CHAIN_ID, account_key};
use eyre::Result;
use futures::future::{join, join_all};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use serde_json::json;

use super::{namespace::CLIENT, network::Network, report::HostileRow};
use crate::steps::metrics_pages;

/// Makes DA throttling begin after one batch of the large transactions.
pub(super) const SETTINGS: [(&str, &str); 1] = [("ANDE_BATCHER__MAX_UNPOSTED_BYTES", "1048576")];
const PHASE: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(50);
/// The L1 block times in seconds: the usual one of the benchmarks, and Ethereum's while the data arrives.
const FAST_L1: u64 = 1;
const SLOW_L1: u64 = 12;
const SENDERS: usize = 200;
/// The highest tip in wei per gas. Senders stop following the floor there, or they would run out of ether.
const MAX_TIP: u128 = 20_000_000_000;

/// The attack that half of the transactions of a phase run. The others are transfers.
#[derive(Clone, Copy)]
enum Phase {
    /// They burn their gas at once, which overloads the gas limit and raises the floor.
    Gas,
    /// They loop until their gas is gone, which ends blocks by time.
    Time,
    /// They carry random data, which posting cannot keep up with.
    Data,
    /// They are transfers too, and the backlog drains.
    Calm,
}

const PHASES: [Phase; 6] =
    [Phase::Gas, Phase::Calm, Phase::Time, Phase::Calm, Phase::Data, Phase::Calm];

pub(super) async fn measure(
    network: &mut Network,
    duration: Duration,
    say: &dyn Fn(&str),
) -> Result<HostileRow> {
    let (mut random, mut row) = (StdRng::seed_from_u64(0), HostileRow::default());
    let (first, start) = (network.height().await? + 1, Instant::now());
    let urls = network.target.endpoints()?.into_iter().map(|it| format!("http://{it}"));
    // The senders bypass the emulator, where their many connections would hold up those of the nodes.
    let http = reqwest::Client::builder().no_proxy().timeout(PHASE);
    let http = http.local_address(IpAddr::from(CLIENT)).build()?;
    let rpcs = Vec::from_iter(urls.map(|url| Rpc::with_client(url, http.clone())));
    let l1 = Rpc::new(network.target.cluster()?.l1_url(), PHASE)?;
    for phase in PHASES.into_iter().cycle().take_while(|_| start.elapsed() < duration) {
        let l1_seconds = if matches!(phase, Phase::Data) { SLOW_L1 } else { FAST_L1 };
        l1.call::<()>("evm_setIntervalMining", json!([l1_seconds])).await?;
        // The first node reports the blocks, so it keeps running.
        let victim = random.random_range(1..rpcs.len());
        let (begun, kill_after) = (Instant::now(), random.random_range(Duration::ZERO..PHASE));
        let sends = (0..).map(|index| PAUSE * index).take_while(|offset| *offset < PHASE);
        let sends = sends.map(|offset| {
            let (rpc, seed) = (&rpcs[random.random_range(0..rpcs.len())], random.random());
            send(rpc, begun + offset, phase, StdRng::seed_from_u64(seed))
        });
        let (sent, page) =
            join(join_all(sends), restart(network, victim, begun + kill_after)).await;
        count(&page?, &mut row);
        (row.accepted, row.restarts) =
            (row.accepted + sent.iter().flatten().count(), row.restarts + 1);
        let tip = network.target.rpc()?.call::<U128>("eth_maxPriorityFeePerGas", json!([])).await?;
        row.highest_tip = row.highest_tip.max(tip.to());
        say(&format!("{} s: {} objections so far", start.elapsed().as_secs(), row.objections));
    }
    metrics_pages(&network.target.ops_urls()).await?.iter().for_each(|page| count(page, &mut row));
    for node in network.target.cluster()?.nodes() {
        let log = fs::read_to_string(node.dir().join("node.log"))?;
        row.throttled += log.matches("so DA throttling shrinks blocks").count();
    }
    Ok(HostileRow {
        minutes: start.elapsed().as_secs() / 60,
        blocks: network.height().await? + 1 - first,
        lost_rounds: network.target.lost_rounds(first).await?,
        ..row
    })
}

/// Kills a node and starts it again. Returns its last metrics, because the restart resets them.
async fn restart(network: &mut Network, index: usize, due: Instant) -> Result<String> {
    tokio::time::sleep_until(due.into()).await;
    let page = metrics_pages(&network.target.ops_urls()[index..=index]).await?.concat();
    network.target.cluster_mut()?.node_mut(index)?.kill().await?;
    network.target.cluster_mut()?.start_node(index)?;
    network.connected().await?;
    Ok(page)
}

/// Adds the counters of one node.
fn count(page: &str, row: &mut HostileRow) {
    let sum = |prefix: &str| -> u64 {
        let series = page.lines().filter(|line| line.starts_with(prefix));
        series.filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok()).sum()
    };
    row.objections += sum("ande_inclusion_objections_total{");
    row.lists += sum(r#"ande_peer_requests_total{route="inclusion",outcome="ok"}"#);
}

/// Sends one transaction. Nodes reject many of them, which is an error here.
async fn send(rpc: &Rpc, due: Instant, phase: Phase, mut random: StdRng) -> Result<B256> {
    tokio::time::sleep_until(due.into()).await;
    let key = account_key(random.random_range(0..SENDERS))?;
    let nonce: U128 = rpc.call("eth_getTransactionCount", json!([key.address(), "latest"])).await?;
    let suggested: U128 = rpc.call("eth_maxPriorityFeePerGas", json!([])).await?;
    let tip = (suggested.to::<u128>() * random.random_range(85..200) / 100).min(MAX_TIP);
    let (to, input, gas_limit) = match if random.random() { phase } else { Phase::Calm } {
        Phase::Gas => (TxKind::Create, bytes!("fe"), random.random_range(1..=16) * 1_000_000),
        Phase::Time => (TxKind::Create, bytes!("5b5f56"), random.random_range(1..=6) * 500_000),
        Phase::Data => {
            let data =
                Vec::from_iter((0..random.random_range(1..40_000)).map(|_| random.random::<u8>()));
            (Address::ZERO.into(), data.into(), 1_700_000)
        }
        Phase::Calm => (Address::ZERO.into(), bytes!(), 21_000),
    };
    let transaction = TxEip1559 {
        chain_id: L2_CHAIN_ID,
        nonce: nonce.to(),
        gas_limit,
        max_fee_per_gas: 2 * tip,
        max_priority_fee_per_gas: tip,
        to,
        input,
        ..TxEip1559::default()
    };
    let signed = ande_devnet::sign(&key, transaction)?;
    Ok(rpc.call("eth_sendRawTransaction", json!([signed.raw])).await?)
}
