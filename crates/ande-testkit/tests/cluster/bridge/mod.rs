//! Value between the chains: as the documents show it, through faults, and against a quorum that forges.

mod documented;
mod forgery;
mod history;

use alloy::providers::DynProvider;
use ande_contracts::{AndeBridge::AndeBridgeInstance, AndeGate::AndeGateInstance};
use ande_devnet::{Account, BridgeContracts};
use ande_execution::GATE;
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result};

async fn start() -> Result<TestCluster> {
    TestCluster::start(Plan { bridge: true, load_balancer: true, ..Plan::default() }).await
}

fn addresses(cluster: &TestCluster) -> Result<BridgeContracts> {
    BridgeContracts::of(cluster.dir())?.wrap_err("no bridge")
}

/// With the key of the bank, which has ether on both chains. For one transaction: its nonces may go back.
fn bridge(cluster: &TestCluster) -> Result<AndeBridgeInstance<DynProvider>> {
    Ok(AndeBridgeInstance::new(addresses(cluster)?.bridge, cluster.l1()?))
}

/// The same on the rollup.
fn gate(cluster: &TestCluster) -> Result<AndeGateInstance<DynProvider>> {
    Ok(AndeGateInstance::new(GATE, Account::bank(&cluster.node(0)?.rpc_url())?.provider().clone()))
}

/// Mismatches that a node has found; none while it does not answer.
async fn mismatches(cluster: &TestCluster, node: usize) -> Option<u64> {
    let url = format!("{}/metrics", cluster.node(node).ok()?.ops_url());
    let text = reqwest::get(url).await.ok()?.text().await.ok()?;
    text.lines().find_map(|line| line.strip_prefix("ande_bridge_mismatches_total ")?.parse().ok())
}
