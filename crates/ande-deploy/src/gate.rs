//! Adds the gate to a new chain's genesis, and deploys the bridge, its token factory, the
//! rewards and the recipient of the fee surplus on a local L1.

use std::path::Path;

use alloy::primitives::{Address, B256, Bytes, U256};
use ande_client::amount::wei;
use ande_contracts::{
    AndeBridge, AndeConsensus, AndeGate, AndeRewards, AndeSurplus, AndeTokenFactory,
    CREATE2_FACTORY, CREATE2_FACTORY_CODE,
};
use ande_deploy::genesis::{edit_genesis, editable, read_genesis};
use ande_execution::{BridgeLink, GATE};
use eyre::{Context as _, ContextCompat as _, Result};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::{
    account::Account, anvil::BANK_KEY, contracts::STEPS, deployment::Deployment, testnet::Testnet,
};

/// Seconds between the record of a withdrawal and its claim.
const DELAY: u64 = 20;
/// Number of attesters of a new devnet or testnet.
pub(crate) const ATTESTERS: usize = 3;

/// Nonces of the bank's transactions. The first three must stay as v0.2.0 had them, because the
/// addresses of stored chains follow from them.
const BRIDGE_STEP: u64 = STEPS;
const REWARDS_STEP: u64 = STEPS + 1;
const GUARDIAN_STEP: u64 = STEPS + 2;
const FACTORY_STEP: u64 = STEPS + 3;
const SURPLUS_STEP: u64 = STEPS + 4;

/// Addresses of the bridge and rewards contracts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BridgeContracts {
    /// `AndeBridge`, on the L1.
    pub bridge: Address,
    /// `AndeGate`, on the rollup.
    pub gate: Address,
    /// `AndeRewards`, on the L1.
    pub rewards: Address,
    /// `AndeTokenFactory`, on the L1. A bridge of v0.2.0 has none.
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
    pub fn of(dir: &Path) -> Result<Option<Self>> {
        if !has_gate(dir)? {
            return Ok(None);
        }
        // Attesters and the token factory came with the same release.
        let has_attesters = Deployment::load(dir)?.is_some_and(|it| !it.ports.attesters.is_empty())
            || Testnet::load(dir)?.is_some_and(|it| !it.attesters.is_empty());
        Ok(Some(Self {
            bridge: created_at(BRIDGE_STEP)?,
            gate: GATE,
            rewards: created_at(REWARDS_STEP)?,
            token_factory: has_attesters.then_some(created_at(FACTORY_STEP)?),
            surplus: names_surplus(dir)?.then_some(local_surplus()?),
        }))
    }
}

/// Returns the address of the contract that the bank creates with this nonce.
fn created_at(nonce: u64) -> Result<Address> {
    Ok(BANK_KEY.parse::<alloy::signers::local::PrivateKeySigner>()?.address().create(nonce))
}

fn has_gate(dir: &Path) -> Result<bool> {
    Ok(read_genesis(dir)?.is_some_and(|genesis| genesis.bridge().is_some()))
}

fn names_surplus(dir: &Path) -> Result<bool> {
    let (genesis, surplus) = (read_genesis(dir)?, local_surplus()?);
    Ok(genesis.is_some_and(|it| it.fees().enabled().any(|(_, fees)| fees.surplus_to == surplus)))
}

/// Adds the gate, the bridge system account and the deterministic deployer to the text of a genesis
/// file.
///
/// # Errors
/// The text is not a genesis, or it has other contracts at these addresses.
pub fn with_gate(genesis: &str, link: BridgeLink) -> Result<String> {
    let (mut genesis, before) = editable(genesis)?;
    eyre::ensure!(
        before.bridge().is_none(),
        "the genesis already has a gate contract; use the file without it"
    );
    let alloc = genesis["alloc"].as_object_mut().wrap_err("the genesis has no `alloc`")?;
    for (address, account) in link.accounts(AndeGate::DEPLOYED_BYTECODE.clone()) {
        alloc.insert(address.to_string(), serde_json::to_value(account)?);
    }
    add_deployer(alloc)?;
    Ok(serde_json::to_string_pretty(&genesis)?)
}

/// Adds the deterministic deployer, which creates the rollup's contract of each token pair.
fn add_deployer(alloc: &mut Map<String, Value>) -> Result<()> {
    let key = alloc.keys().find(|key| key.parse() == Ok(CREATE2_FACTORY)).cloned();
    let account = alloc
        .entry(key.unwrap_or_else(|| CREATE2_FACTORY.to_string()))
        .or_insert_with(|| json!({ "balance": "0x0", "nonce": "0x1" }));
    let code: Bytes = account["code"].as_str().unwrap_or_default().parse()?;
    eyre::ensure!(
        code.is_empty() || code == CREATE2_FACTORY_CODE.parse::<Bytes>()?,
        "the genesis has other code at {CREATE2_FACTORY}, where token pairs need the deterministic \
         deployer; remove that account"
    );
    account
        .as_object_mut()
        .wrap_err("an account of the genesis is not an object")?
        .insert("code".to_owned(), CREATE2_FACTORY_CODE.into());
    Ok(())
}

/// Adds the gate to the genesis in `dir`, and returns the new hash of block 0.
pub(crate) fn add_gate(dir: &Path, l1_chain_id: u64) -> Result<B256> {
    let link = BridgeLink { l1_chain_id, bridge: created_at(BRIDGE_STEP)? };
    edit_genesis(dir, |text| with_gate(text, link))
}

/// Returns the L1 address that `AndeSurplus` gets on a local network with fees.
///
/// # Errors
/// Never, because the bank's key is a constant.
pub fn local_surplus() -> Result<Address> {
    created_at(SURPLUS_STEP)
}

/// Deploys the contracts that the genesis in `dir` names, with the bank as guardian. `attesters` has
/// the address and URL of each member of the committee, whose threshold is a simple majority. The
/// bank's nonce shows which steps an earlier run completed.
pub(crate) async fn deploy_bridge(
    dir: &Path,
    bank: &Account,
    consensus: Address,
    attesters: Vec<(Address, String)>,
) -> Result<()> {
    if !has_gate(dir)? {
        return Ok(());
    }
    let (provider, done, count) = (bank.provider(), bank.nonce().await?, attesters.len());
    if done <= BRIDGE_STEP {
        eyre::ensure!(
            count > 0,
            "{} is from an earlier release and has no attesters, which a new bridge needs; create a \
             new directory with `ande init testnet`",
            dir.display()
        );
        let (keys, endpoints) = attesters.into_iter().unzip();
        let committee =
            AndeBridge::Committee { keys, endpoints, threshold: U256::from(count / 2 + 1) };
        let factory = created_at(FACTORY_STEP)?;
        let bridge =
            AndeBridge::deploy_builder(provider, consensus, DELAY, wei(1), committee, factory);
        bank.send("deploy AndeBridge", bridge.into_transaction_request()).await?;
    }
    if done <= REWARDS_STEP {
        AndeRewards::deploy(provider, consensus).await.wrap_err("deploy AndeRewards")?;
    }
    if done <= GUARDIAN_STEP {
        let consensus = AndeConsensus::new(consensus, provider);
        bank.send("setGuardian", consensus.setGuardian(bank.address()).into_transaction_request())
            .await?;
    }
    if done <= FACTORY_STEP && count > 0 {
        let factory = AndeTokenFactory::deploy_builder(provider, created_at(BRIDGE_STEP)?);
        bank.send("deploy AndeTokenFactory", factory.into_transaction_request()).await?;
    }
    if done <= SURPLUS_STEP && names_surplus(dir)? {
        let surplus = AndeSurplus::deploy_builder(provider, consensus, created_at(REWARDS_STEP)?);
        bank.send("deploy AndeSurplus", surplus.into_transaction_request()).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use ande_deploy::genesis::{Executor, genesis_file, write_genesis};

    use super::*;

    /// Adds the gate to a genesis that has `account` in place of the deterministic deployer.
    fn deployer_after(account: Option<Value>) -> Result<Value> {
        let dir = tempfile::tempdir()?;
        write_genesis(dir.path(), Executor::Evm, 6174)?;
        let mut plain: Value = serde_json::from_slice(&fs::read(genesis_file(dir.path()))?)?;
        let alloc = plain["alloc"].as_object_mut().unwrap();
        alloc.remove(&CREATE2_FACTORY.to_string());
        // geth writes addresses in lower case and without a prefix.
        let key = format!("{CREATE2_FACTORY:x}");
        let key = account.map_or(CREATE2_FACTORY.to_string(), |account| {
            alloc.insert(key.clone(), account);
            key
        });
        let link = BridgeLink { l1_chain_id: 1, bridge: Address::repeat_byte(1) };
        let made: Value = serde_json::from_str(&with_gate(&plain.to_string(), link)?)?;
        Ok(made["alloc"][key].clone())
    }

    #[test]
    fn a_genesis_with_the_gate_has_the_deterministic_deployer() {
        assert_eq!(deployer_after(None).unwrap()["code"], CREATE2_FACTORY_CODE);
        let funded = deployer_after(Some(json!({ "balance": "0x7" }))).unwrap();
        assert_eq!(funded, json!({ "balance": "0x7", "code": CREATE2_FACTORY_CODE }));
        let other = deployer_after(Some(json!({ "balance": "0x0", "code": "0x00" })));
        assert!(other.unwrap_err().to_string().contains("token pairs need"));
    }
}
