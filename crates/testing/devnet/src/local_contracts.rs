//! The contracts of a local chain, which the bank deploys with the development profile.

use std::path::Path;

use alloy::primitives::{Address, B256};
use ande_deploy::{
    Contracts, DeployPlan,
    development::{self, Addresses, Bridge},
    fees::Fees,
    gate::with_gate_and_fees,
    genesis::{edit_genesis, read_genesis},
};
use ande_execution::{BridgeLink, GATE};
use eyre::Result;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{anvil::bank_key, deployment::Deployment, testnet::parameters::Testnet};

/// Number of attesters of a new devnet or testnet.
pub(crate) const ATTESTERS: usize = 3;

/// Addresses of the bridge and rewards contracts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BridgeContracts {
    /// `AndeBridge`, on the L1.
    pub bridge: Address,
    /// `AndeGate`, on the rollup.
    pub gate: Address,
    /// `AndeRewards`, on the L1.
    pub rewards: Address,
    /// `AndeTokenFactory`, on the L1. A bridge without attesters has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token_factory: Option<Address>,
    /// `AndeSurplus`, on the L1, if the genesis sends the fee fund's surplus there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub surplus: Option<Address>,
}

impl BridgeContracts {
    /// Returns the addresses for the local chain in `dir`, if its genesis has the gate.
    ///
    /// # Errors
    /// The chain's files cannot be read.
    pub fn load(dir: &Path) -> Result<Option<Self>> {
        if !has_gate(dir)? {
            return Ok(None);
        }
        let at = addresses()?;
        let has_attesters = Deployment::load(dir)?.is_some_and(|it| !it.ports.attesters.is_empty())
            || Testnet::load(dir)?.is_some_and(|it| !it.attesters.is_empty());
        Ok(Some(Self {
            bridge: at.bridge,
            gate: GATE,
            rewards: at.rewards,
            token_factory: has_attesters.then_some(at.token_factory),
            surplus: names_surplus(dir)?.then_some(at.surplus),
        }))
    }
}

fn addresses() -> Result<Addresses> {
    Ok(Addresses::new(bank_key()?.address()))
}

pub(crate) fn has_gate(dir: &Path) -> Result<bool> {
    Ok(read_genesis(dir)?.is_some_and(|genesis| genesis.bridge().is_some()))
}

fn names_surplus(dir: &Path) -> Result<bool> {
    let (genesis, surplus) = (read_genesis(dir)?, local_surplus()?);
    Ok(genesis.is_some_and(|it| it.fees().enabled().any(|(_, fees)| fees.surplus_to == surplus)))
}

/// Returns the L1 address that `AndeSurplus` gets on a local network with fees.
pub(crate) fn local_surplus() -> Result<Address> {
    Ok(addresses()?.surplus)
}

/// Adds the fee policy to the genesis in `dir`, and the gate if the chain has a bridge on the L1
/// chain `bridge_on`. Returns the new hash of block 0.
pub(crate) fn complete_genesis(
    dir: &Path,
    bridge_on: Option<u64>,
    fees: Option<Fees>,
    schedule: &Value,
) -> Result<B256> {
    let bridge = addresses()?.bridge;
    let link = bridge_on.map(|l1_chain_id| BridgeLink { l1_chain_id, bridge });
    edit_genesis(dir, |text| with_gate_and_fees(text, link, fees, schedule))
}

/// Deploys the contracts that the genesis in `dir` needs, or resumes their deployment. `attesters`
/// has the address and URL of each member of the bridge's committee.
pub(crate) async fn deploy(
    dir: &Path,
    l1_url: &str,
    plan: &DeployPlan,
    attesters: Vec<(Address, String)>,
) -> Result<Contracts> {
    let bridge = Bridge { attesters, has_surplus: names_surplus(dir)? };
    let bridge = has_gate(dir)?.then_some(bridge);
    development::deploy(&l1_url.parse()?, &bank_key()?, plan, bridge).await
}

/// Deploys the sponsor with its pot, unless an earlier run did.
pub(crate) async fn ensure_sponsor(l1_url: &str, consensus: Address) -> Result<()> {
    development::deploy_sponsor(&l1_url.parse()?, &bank_key()?, consensus).await
}
