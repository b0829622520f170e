//! Builds the genesis of a network from `network.toml` and the predeploys.

use alloy::primitives::B256;
use ande_execution::{BridgeLink, EvmGenesis};
use ande_primitives::forks::Fork;
use eyre::{Context as _, Result};
use serde::Deserialize;
use serde_json::{Value, json};

use super::{
    import::continue_state,
    predeploys::{self, Accounts},
    spec::Spec,
    steps::Addresses,
};
use crate::{
    fees::Fees,
    gate::with_gate_and_fees,
    genesis::{empty_genesis, enforce_inclusion_lists},
};

/// A network's genesis.
#[derive(Debug)]
pub(super) struct Genesis {
    /// The file in geth's format.
    pub(super) text: String,
    /// The hash of block 0.
    pub(super) hash: B256,
    /// Names of the predeploys in the genesis.
    pub(super) predeploys: Vec<&'static str>,
    /// Names of the predeploys that the genesis lacks, because L1 lacked them.
    pub(super) missing: Vec<&'static str>,
}

impl Genesis {
    /// Builds a genesis with the bridge's gate and the fee fund. It funds no account, because the
    /// holder could withdraw what others deposit. For the same reason, a genesis with an imported
    /// state has neither gate nor fund.
    pub(super) fn new(spec: &Spec, at: &Addresses, predeploys: &Accounts) -> Result<Self> {
        let mut genesis = empty_genesis(Fork::LATEST, spec.chain_id, spec.gas_limit);
        genesis["config"]["forkContractAddress"] = json!(at.forks);
        for (address, account) in predeploys {
            genesis["alloc"][address.to_string()] = serde_json::to_value(account)?;
        }
        let text = if let Some(file) = &spec.imported {
            continue_state(&mut genesis, file.path())?;
            format!("{genesis:#}")
        } else {
            let link = BridgeLink { l1_chain_id: spec.l1_chain_id, bridge: at.bridge };
            enforce_inclusion_lists(&mut genesis);
            let mut fees = Value::Object(spec.fees.clone());
            (fees["time"], fees["surplusTo"]) = (json!(0), json!(at.surplus));
            with_gate_and_fees(&genesis.to_string(), Some(link), Some(Fees::L1), &json!([fees]))?
        };
        let hash = EvmGenesis::of_new_chain(&text)?.hash();
        let checked = predeploys::check(predeploys, spec.chain_id);
        Ok(Self { text, hash, predeploys: checked.present, missing: checked.missing })
    }
}

/// Returns the accounts of a genesis file that are predeploys with their pinned code.
///
/// Anyone can deploy a missing predeploy on L1 later, so L1 does not tell which predeploys an
/// existing genesis should have.
pub(super) fn predeploys_in(text: &str, chain_id: u64) -> Result<Accounts> {
    #[derive(Deserialize)]
    struct File {
        alloc: Accounts,
    }
    let File { mut alloc } = serde_json::from_str(text).wrap_err("the genesis is invalid")?;
    alloc.retain(|address, account| {
        let alone = Accounts::from([(*address, account.clone())]);
        !predeploys::check(&alone, chain_id).present.is_empty()
    });
    Ok(alloc)
}

/// Names the predeploys that the genesis lacks.
pub fn missing_note(missing: &[&str]) -> String {
    format!("not in the genesis, because L1 had no code to copy: {}", missing.join(", "))
}
