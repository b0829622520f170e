//! Adds the rollup's end of the bridge to the genesis of a new chain.

use alloy::primitives::Bytes;
use ande_contracts::{CREATE2_FACTORY, CREATE2_FACTORY_CODE, rollup::gate_accounts};
use ande_execution::BridgeLink;
use eyre::{ContextCompat as _, Result};
use serde_json::{Map, Value, json};

use crate::{fees::Fees, genesis::editable};

/// Completes the text of a genesis file with the gate of `link` and with a fee policy. `schedule`
/// becomes `config.fees` under [`Fees::L1`].
///
/// # Errors
/// See [`with_gate`] and [`Fees::apply`].
pub fn with_gate_and_fees(
    genesis: &str,
    link: Option<BridgeLink>,
    fees: Option<Fees>,
    schedule: &Value,
) -> Result<String> {
    let genesis = link.map_or_else(|| Ok(genesis.to_owned()), |link| with_gate(genesis, link))?;
    match fees {
        Some(fees) => fees.apply(&genesis, schedule),
        None => Ok(genesis),
    }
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
    for (address, account) in link.accounts(gate_accounts()) {
        eyre::ensure!(
            alloc.keys().all(|key| key.parse() != Ok(address)),
            "the genesis has an account at {address}, which the bridge needs; remove it"
        );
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

#[cfg(test)]
mod tests {
    use std::fs;

    use alloy::primitives::Address;

    use super::*;
    use crate::genesis::{Executor, genesis_file, write_genesis};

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
