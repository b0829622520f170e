//! Counts the objections among honest validators, while senders and restarts try to provoke them.
//!
//! Every half minute the load changes its kind and a validator is killed. Senders always reuse the nonce
//! of their last certified transaction, so they replace their own transactions, differently on each node.

use std::time::{Duration, Instant};

use alloy::{
    consensus::TxEip1559,
    primitives::{Address, B256, TxKind, U128, bytes},
};
use ande_client::rpc::Rpc;
use ande_deploy::genesis::{L2_CHAIN_ID, account_key};
use ande_util::telemetry::sample;
use eyre::Result;
use futures::future::join_all;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use serde_json::json;

use super::{network::Network, report::HostileRow};
use crate::steps::metrics_pages;

/// Makes DA throttling begin after one batch of the large transactions.
pub(super) const SETTINGS: [(&str, &str); 1] = [("ANDE_BATCHER__MAX_UNPOSTED_BYTES", "1048576")];
const PHASE: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(50);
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

pub(super) async fn measure(network: &mut Network, duration: Duration) -> Result<HostileRow> {
    let (mut random, mut row) = (StdRng::seed_from_u64(0), HostileRow::default());
    let (first, start) = (network.height().await? + 1, Instant::now());
    let urls = network.target.endpoints()?.into_iter().map(|it| format!("http://{it}"));
    let rpcs = urls.map(|url| Rpc::new(url, PHASE)).collect::<Result<Vec<_>>>()?;
    for phase in PHASES.into_iter().cycle().take_while(|_| start.elapsed() < duration) {
        let begun = Instant::now();
        let sends = (0..).map(|index| PAUSE * index).take_while(|offset| *offset < PHASE);
        let sends = sends.map(|offset| {
            let (rpc, seed) = (&rpcs[random.random_range(0..rpcs.len())], random.random());
            send(rpc, begun + offset, phase, StdRng::seed_from_u64(seed))
        });
        row.accepted += join_all(sends).await.iter().flatten().count();
        let floor =
            network.target.rpc()?.call::<U128>("eth_maxPriorityFeePerGas", json!([])).await?;
        row.highest_tip = row.highest_tip.max(floor.to());
        let pages = metrics_pages(&network.target.ops_urls()).await?;
        let limits = pages.iter().filter_map(|page| sample(page, "ande_block_limit_bytes"));
        row.smallest_block_limit =
            limits.filter(|it| *it > 0).chain(row.smallest_block_limit).min();
        // The first node reports the blocks. A restart resets the counters of the other one.
        let victim = random.random_range(1..rpcs.len());
        count(&pages[victim], &mut row);
        network.target.cluster_mut()?.node_mut(victim)?.kill().await?;
        network.target.cluster_mut()?.start_node(victim)?;
        network.connected().await?;
        row.restarts += 1;
    }
    metrics_pages(&network.target.ops_urls()).await?.iter().for_each(|page| count(page, &mut row));
    for height in first..=network.height().await? {
        (row.blocks, row.lost_rounds) =
            (row.blocks + 1, row.lost_rounds + network.block(height).await?.round);
    }
    Ok(HostileRow { minutes: start.elapsed().as_secs() / 60, ..row })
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
