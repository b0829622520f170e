//! Value between the chains: as the documents show it, through faults, and against a quorum that forges.

mod arrival;
mod documented;
mod exit;
mod forgery;
mod history;
mod invariants;
mod invented;
mod repair;
pub(crate) mod round_trip;
mod tutorial;
mod unreliable;
mod without_gate;

use alloy::{
    primitives::{Address, U256},
    providers::DynProvider,
};
use ande_client::{amount::wei, wait::wait_until};
use ande_contracts::{AndeBridge::AndeBridgeInstance, AndeGate::AndeGateInstance};
use ande_devnet::{Account, BridgeContracts};
use ande_execution::GATE;
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use rand::{SeedableRng as _, rngs::StdRng};

use crate::devnet::BUSY;

/// Who get deposits and withdrawals. They send nothing, so they pay no gas.
const INSIDE: Address = Address::repeat_byte(0x1a);
const OUTSIDE: Address = Address::repeat_byte(0x2a);

/// What makes a history: `HISTORY_SEED`, or 1.
fn random() -> Result<StdRng> {
    let seed = std::env::var("HISTORY_SEED").map_or(Ok(1), |seed| seed.parse())?;
    Ok(StdRng::seed_from_u64(seed))
}

async fn start() -> Result<TestCluster> {
    // The tutorial runs on a devnet, which has fees.
    let fees = Some(serde_json::json!([{ "time": 0, "idleIntervalMs": 0 }]));
    TestCluster::start(Plan { bridge: true, fees, load_balancer: true, ..Plan::default() }).await
}

fn addresses(cluster: &TestCluster) -> Result<BridgeContracts> {
    BridgeContracts::load(cluster.dir())?.wrap_err("no bridge")
}

/// With the key of the bank, which has ether on both chains. For one transaction: its nonces may go back.
fn bridge(cluster: &TestCluster) -> Result<AndeBridgeInstance<DynProvider>> {
    Ok(AndeBridgeInstance::new(addresses(cluster)?.bridge, cluster.l1()?))
}

/// Returns the address of the bridge's `AndeAdmin`.
async fn admin(cluster: &TestCluster) -> Result<Address> {
    Ok(bridge(cluster)?.admin().call().await?)
}

/// The gate on the rollup, with the key of the bank.
fn gate(cluster: &TestCluster) -> Result<AndeGateInstance<DynProvider>> {
    Ok(AndeGateInstance::new(GATE, Account::bank(&cluster.node(0)?.rpc_url())?.provider().clone()))
}

/// Mismatches that a node has found; none while it does not answer.
async fn mismatches(cluster: &TestCluster, node: usize) -> Option<u64> {
    cluster.counter(node, "ande_bridge_mismatches_total").await.ok()
}

/// Deposits 20 ether and so many wei; returns the settlement block.
async fn deposit(cluster: &TestCluster, amount: u64) -> Result<u64> {
    let (bridge, value) = (bridge(cluster)?, wei(20) + U256::from(amount));
    let receipt = bridge.deposit(INSIDE).value(value).send().await?.get_receipt().await?;
    ensure!(receipt.status());
    receipt.block_number.wrap_err("in no block")
}

async fn arrived(cluster: &TestCluster) -> Result<()> {
    let (bridge, gate) = (bridge(cluster)?, gate(cluster)?);
    wait_until("all deposits have arrived", BUSY, async || {
        let sent = bridge.sent().call().await?;
        Ok(gate.arrived().call().await.is_ok_and(|arrived| arrived == sent).then_some(()))
    })
    .await
}
