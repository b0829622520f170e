//! Measures the time to a receipt for a sender whom some validators leave out of their blocks.

use std::time::{Duration, Instant};

use alloy::primitives::B256;
use ande_client::wait::wait_until;
use ande_deploy::genesis::{FUNDED_ACCOUNTS, L2_CHAIN_ID};
use ande_devnet::SignedTransaction;
use eyre::{ContextCompat as _, Result};
use futures::future::try_join_all;
use serde_json::json;

use super::{TIMEOUT, network::Network, report::CensorRow};
use crate::{
    drive::percentile,
    signed::{Work, sign_all},
};

/// The validators of the network, and the numbers of censors among them.
pub(super) const VALIDATORS: usize = 7;
pub(super) const COUNTS: [usize; 3] = [1, 2, 4];
/// The pause between the sender's transactions, which keeps the chain near its block time.
const PAUSE: Duration = Duration::from_millis(300);
/// The transactions of one measurement, which lasts for about two windows of every validator.
const TRANSACTIONS: u32 = 270;

/// Makes the last `count` validators censor, and sends the victim's transfers to the first.
pub(super) async fn measure(network: &mut Network, count: usize) -> Result<CensorRow> {
    let fault = [("ANDE_FAILPOINT".to_owned(), "censor-senders:corrupt".to_owned())];
    for index in VALIDATORS - count..VALIDATORS {
        network.target.cluster_mut()?.node_mut(index)?.kill().await?;
        network.target.cluster_mut()?.start_node_with(index, &fault)?;
        network.connected().await?;
    }
    let senders = network.target.senders(FUNDED_ACCOUNTS).await?;
    let victim = senders.into_iter().find(|sender| sender.key.address()[0] == 0xce);
    let victim = &mut [victim.wrap_err("no funded account is censored")?];
    let signed = sign_all(victim, L2_CHAIN_ID, Work::Transfer, TRANSACTIONS as usize, 0)?;
    let (first, start) = (network.height().await? + 1, Instant::now());
    let abandoned = async || network.target.metric("ande_inclusion_abandoned_total").await;
    let abandoned_before = abandoned().await?.unwrap_or(0);
    let sends = (0..).zip(&signed).map(|(index, it)| latency(network, start + PAUSE * index, it));
    let mut latencies = try_join_all(sends).await?;
    latencies.sort_unstable();
    Ok(CensorRow {
        censors: count,
        has_lists: network.target.cluster()?.config().enforces_lists,
        p50_ms: percentile(&latencies, 0.5).as_millis(),
        worst_ms: latencies.last().map_or(0, Duration::as_millis),
        lost_rounds: network.target.lost_rounds(first).await?,
        abandoned: abandoned().await?.unwrap_or(0).saturating_sub(abandoned_before),
    })
}

/// Polls for the receipt, because `eth_sendRawTransactionSync` does not wait for several windows.
async fn latency(network: &Network, due: Instant, signed: &SignedTransaction) -> Result<Duration> {
    tokio::time::sleep_until(due.into()).await;
    let (rpc, sent) = (network.target.rpc()?, Instant::now());
    rpc.call::<B256>("eth_sendRawTransaction", json!([signed.raw])).await?;
    wait_until("a block has the transaction", TIMEOUT, async || {
        Ok(rpc.transaction_height(signed.hash).await?)
    })
    .await?;
    Ok(sent.elapsed())
}
