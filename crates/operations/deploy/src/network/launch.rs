//! Everything that follows from `network.toml`: addresses, genesis, transactions and code.

use std::collections::BTreeMap;

use alloy::primitives::{Address, Bytes};
use ande_config::{NetworkContracts, NetworkFile};
use ande_contracts::AndeConsensus::{self, ConsensusConfig};
use eyre::Result;
use serde_json::value::RawValue;

use super::{
    genesis::Genesis,
    predeploys::Accounts,
    rehearsal::Rehearsal,
    spec::Spec,
    steps::{self, Addresses},
};
use crate::step::{Contract, Step};

/// The name of the admin among the contracts of `network.json`.
pub(super) const ADMIN_KEY: &str = "admin";

/// A rehearsed deployment.
#[derive(Debug)]
pub(super) struct Launch {
    pub(super) spec: Spec,
    pub(super) at: Addresses,
    pub(super) genesis: Genesis,
    pub(super) config: ConsensusConfig,
    pub(super) steps: Vec<Step>,
    /// The code of every contract that the steps create, including those that only store data.
    pub(super) code: BTreeMap<Address, Bytes>,
}

impl Launch {
    /// Builds and rehearses the deployment. `is_amsterdam` affects only the gas.
    pub(super) fn new(spec: Spec, predeploys: &Accounts, is_amsterdam: bool) -> Result<Self> {
        let at = Addresses::new(&spec);
        let genesis = Genesis::new(&spec, &at, predeploys)?;
        let mut rehearsal = Rehearsal::new(&spec, is_amsterdam)?;
        let mut steps = steps::up_to_consensus(&spec, &at);
        rehearsal.run(&mut steps)?;
        let profile = rehearsal.read(at.core.consensus, &AndeConsensus::configCall {})?;
        let config = steps::config(&spec, profile, genesis.hash);
        let mut later = steps::after_consensus(&spec, &at, &config);
        rehearsal.run(&mut later)?;
        steps.extend(later);
        Ok(Self { spec, at, genesis, config, steps, code: rehearsal.code() })
    }

    /// Returns the contracts that have Solidity source.
    pub(super) fn contracts(&self) -> impl Iterator<Item = &Contract> {
        self.steps.iter().flat_map(|step| &step.contracts)
    }

    /// Returns `network.json` for a deployment that started in this L1 block.
    pub(super) fn network_file(&self, l1_deployment_block: u64) -> Result<NetworkFile> {
        let (spec, at) = (&self.spec, &self.at);
        let others = self.contracts().filter_map(|contract| {
            let name = match contract.name {
                "AndeAdmin" => ADMIN_KEY,
                "AndeTokenFactory" => "token_factory",
                "AndeSurplus" => "surplus",
                "AndeSponsor" => "sponsor",
                "AndePoolFactory" => "pool_factory",
                _ => return None,
            };
            Some((name.to_owned(), contract.address))
        });
        let exit = spec.bridge.as_ref().map(|_| ("exit".to_owned(), at.exit));
        Ok(NetworkFile {
            format: NetworkFile::FORMAT,
            name: spec.name.clone(),
            l2_chain_id: spec.chain_id,
            l1_chain_id: spec.l1_chain_id,
            l1_deployment_block,
            genesis_hash: self.genesis.hash,
            contracts: NetworkContracts {
                consensus: at.core.consensus,
                coordinator: at.core.coordinator,
                stake_token: at.core.token,
                timelock: Some(at.core.timelock),
                bridge: spec.bridge.as_ref().map(|_| at.bridge),
                attesters: spec.bridge.as_ref().map(|_| at.attesters),
                rewards: Some(at.rewards),
                forks: Some(at.forks),
                others: others.chain(exit).collect(),
            },
            settings: spec.settings.clone(),
            genesis: RawValue::from_string(self.genesis.text.clone())?,
        })
    }
}
