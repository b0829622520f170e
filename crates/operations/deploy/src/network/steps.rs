//! The transactions of the production profile, and the addresses that follow from their nonces.

use alloy::{
    primitives::{Address, B256, aliases::U96},
    sol_types::SolValue as _,
};
use ande_client::proposal::Part;
use ande_contracts::{AndeConsensus::ConsensusConfig, AndeForks, AndePoolFactory};

use super::{
    bridge,
    core_contracts::{self, Core},
    spec::{Spec, Token},
};
use crate::step::{self, Step};

/// The addresses of a network's own contracts. The rehearsal checks them against the steps.
#[derive(Clone, Copy, Debug)]
pub(super) struct Addresses {
    pub(super) core: Core,
    /// This address and the next three mean nothing on a network without a bridge.
    pub(super) bridge: Address,
    pub(super) attesters: Address,
    pub(super) exit: Address,
    pub(super) token_factory: Address,
    pub(super) rewards: Address,
    pub(super) surplus: Address,
    pub(super) forks: Address,
    /// This address means nothing on a network without a sponsor.
    pub(super) sponsor: Address,
}

impl Addresses {
    pub(super) fn new(spec: &Spec) -> Self {
        let (token, first) = match spec.token {
            Token::Existing(address) => (address, 0),
            Token::New { .. } => (spec.deployer.create(0), 1),
        };
        let at = |step: u64| spec.deployer.create(first + core_contracts::STEPS + step);
        let (bridge, has_bridge) = (at(4), spec.bridge.is_some());
        let after_bridge = if has_bridge { 6 } else { 1 };
        Self {
            core: Core::new(spec.deployer, first, token, has_bridge.then_some(bridge)),
            bridge,
            attesters: bridge.create(1).create(1),
            exit: bridge.create(2),
            token_factory: at(5),
            rewards: at(after_bridge),
            surplus: at(after_bridge + 1),
            forks: at(after_bridge + 2),
            sponsor: at(after_bridge + 3),
        }
    }

    /// Returns each part on L1 with the proxy or the beacon that names its implementation.
    pub(super) fn parts(&self, spec: &Spec) -> Vec<(Part, Address)> {
        let Core { consensus, coordinator, .. } = self.core;
        let mut parts = vec![
            (Part::Consensus, consensus),
            (Part::Duties, consensus),
            (Part::Coordinator { consensus, start: None }, coordinator),
        ];
        if spec.bridge.is_some() {
            let beacon = self.token_factory.create(1);
            parts.extend(Part::BRIDGE.into_iter().zip([
                self.bridge,
                self.attesters,
                self.exit,
                beacon,
            ]));
        }
        parts
    }
}

/// Returns the accounts with the timelock's executor role. The zero address stands for anyone.
pub(super) fn executors(spec: &Spec) -> Vec<Address> {
    let listed = &spec.owner.executors;
    if listed.is_empty() { vec![Address::ZERO] } else { listed.clone() }
}

/// Returns the steps up to the consensus contract, whose profile the later steps need.
pub(super) fn up_to_consensus(spec: &Spec, at: &Addresses) -> Vec<Step> {
    let roles = (spec.owner.delay, spec.owner.proposers.clone(), executors(spec));
    at.core.up_to_consensus(&spec.token, roles)
}

/// Returns the parameters of the consensus contract: those of the file on top of its `profile`.
pub(super) fn config(spec: &Spec, profile: ConsensusConfig, genesis_hash: B256) -> ConsensusConfig {
    let (validators, listed) = (&spec.validators, spec.validators.owners.len() as u16);
    ConsensusConfig {
        l2ChainId: spec.chain_id,
        l2GenesisHash: genesis_hash,
        rotationInterval: spec.rotation_interval,
        windowsPerEpoch: spec.windows_per_epoch,
        // The last listed validator launches the chain, so all of them are in the first set.
        minValidators: listed,
        autoLaunch: true,
        maxValidators: validators.max.unwrap_or(profile.maxValidators.max(listed)),
        minStake: U96::saturating_from(validators.min_stake),
        ..profile
    }
}

/// Returns the steps that follow [`up_to_consensus`].
pub(super) fn after_consensus(spec: &Spec, at: &Addresses, config: &ConsensusConfig) -> Vec<Step> {
    let (core, consensus) = (&at.core, at.core.consensus);
    let coordinator = Part::Coordinator { consensus, start: None };
    let mut steps = Vec::from(core.configure_and_bind(config, coordinator));
    match &spec.bridge {
        Some(it) => steps.extend(bridge::deploy(it, at)),
        None => steps.push(core.admin_without_bridge()),
    }
    let forks = (consensus, spec.owner.fork_notice).abi_encode_params();
    steps.extend([
        step::rewards(at.rewards, consensus),
        step::surplus(at.surplus, consensus, at.rewards),
        Step::create("AndeForks", at.forks, &AndeForks::BYTECODE, forks),
    ]);
    steps.extend(spec.sponsor.clone().map(|terms| step::sponsor(at.sponsor, consensus, terms)));
    if spec.has_pool_factory {
        steps.push(Step::create_shared("AndePoolFactory", &AndePoolFactory::BYTECODE, Vec::new()));
    }
    steps.extend(spec.bridge.as_ref().and_then(|it| bridge::cap_tokens(it, at)));
    steps.push(core.end_set_up(spec.owner.guardian, &spec.validators.owners));
    steps
}
