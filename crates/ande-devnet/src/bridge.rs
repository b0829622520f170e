//! Adds the gate to a new chain's genesis, and deploys the bridge and rewards on a local L1.

use std::{fs, path::Path};

use alloy::primitives::{Address, B256};
use ande_contracts::{AndeBridge, AndeConsensus, AndeGate, AndeRewards};
use ande_execution::{BridgeLink, EvmGenesis, GATE};
use eyre::{Context as _, ContextCompat as _, Result};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    account::Account,
    anvil::BANK_KEY,
    contracts::{STEPS, wei},
    genesis::{genesis_file, read_genesis},
};

/// Seconds between the record of a withdrawal and its claim.
const DELAY: u64 = 20;

/// Addresses of the bridge and rewards contracts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BridgeContracts {
    /// `AndeBridge`, on the L1.
    pub bridge: Address,
    /// `AndeGate`, on the rollup.
    pub gate: Address,
    /// `AndeRewards`, on the L1.
    pub rewards: Address,
}

impl BridgeContracts {
    /// Computes the addresses that the bank deploys to after the other contracts.
    fn local() -> Result<Self> {
        let bank = BANK_KEY.parse::<alloy::signers::local::PrivateKeySigner>()?.address();
        Ok(Self { bridge: bank.create(STEPS), gate: GATE, rewards: bank.create(STEPS + 1) })
    }

    /// Returns the addresses for the local chain in `dir`, if its genesis has the gate.
    ///
    /// # Errors
    /// The genesis cannot be read.
    pub fn of(dir: &Path) -> Result<Option<Self>> {
        read_genesis(dir)?.and_then(|genesis| genesis.bridge()).map(|_| Self::local()).transpose()
    }
}

/// The text of a genesis file with gate and courier in it.
///
/// # Errors
/// When it is no genesis.
pub fn with_gate(genesis: &str, link: BridgeLink) -> Result<String> {
    let before = EvmGenesis::of_new_chain(genesis)?;
    eyre::ensure!(
        before.bridge().is_none(),
        "the genesis already has a gate contract; use the file without it"
    );
    let mut genesis: Value = serde_json::from_str(genesis)?;
    // Large numbers without quotes do not come through whole.
    let is_whole = EvmGenesis::from_json(&genesis.to_string()).is_ok_and(|it| it == before);
    eyre::ensure!(
        is_whole,
        "write the genesis balances as quoted strings: large JSON numbers lose precision"
    );
    let alloc = genesis["alloc"].as_object_mut().wrap_err("the genesis has no `alloc`")?;
    for (address, account) in link.accounts(AndeGate::DEPLOYED_BYTECODE.clone()) {
        alloc.insert(address.to_string(), serde_json::to_value(account)?);
    }
    Ok(serde_json::to_string_pretty(&genesis)?)
}

/// Adds the gate to the genesis in `dir`, and returns the new hash of block 0.
pub(crate) fn add_gate(dir: &Path, l1_chain_id: u64) -> Result<B256> {
    let link = BridgeLink { l1_chain_id, bridge: BridgeContracts::local()?.bridge };
    let text = with_gate(&fs::read_to_string(genesis_file(dir))?, link)?;
    fs::write(genesis_file(dir), &text)?;
    Ok(EvmGenesis::from_json(&text)?.hash())
}

/// Deploys the contracts that the genesis in `dir` names, with the bank as guardian. The bank's
/// nonce shows which steps an earlier run completed.
pub(crate) async fn deploy_bridge(dir: &Path, bank: &Account, consensus: Address) -> Result<()> {
    if BridgeContracts::of(dir)?.is_none() {
        return Ok(());
    }
    let (provider, done) = (bank.provider(), bank.nonce().await?);
    if done <= STEPS {
        let attesters = AndeBridge::Committee {
            keys: vec![bank.address()],
            endpoints: vec!["http://127.0.0.1".to_owned()],
            threshold: alloy::primitives::U256::from(1),
        };
        AndeBridge::deploy(provider, consensus, DELAY, wei(1), attesters, Address::ZERO)
            .await
            .wrap_err("deploy AndeBridge")?;
    }
    if done <= STEPS + 1 {
        AndeRewards::deploy(provider, consensus).await.wrap_err("deploy AndeRewards")?;
    }
    if done <= STEPS + 2 {
        let consensus = AndeConsensus::new(consensus, provider);
        bank.send("setGuardian", consensus.setGuardian(bank.address()).into_transaction_request())
            .await?;
    }
    Ok(())
}
