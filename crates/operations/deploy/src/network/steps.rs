//! The transactions of the production profile, and the addresses that follow from their nonces.

use alloy::{
    primitives::{Address, B256, Bytes, aliases::U96},
    sol_types::{SolCall as _, SolValue as _},
};
use ande_client::proposal::Part;
use ande_contracts::{
    AndeConsensus::{self, ConsensusConfig},
    AndeForks, AndePoolFactory,
};
use eyre::Result;

use super::{
    bridge,
    spec::{DAY, Spec, Token},
};
use crate::{
    contracts::{AndeTimelock, CONSENSUS, DUTIES, EXTENSION, STAKE_TOKEN, TIMELOCK},
    step::{self, Step},
};

/// `ConfigLib.mainnetFloors()`, with which the consensus contract looks for its extension.
const MAINNET_FLOORS: (u64, u64) = (7 * DAY, 7 * DAY);

/// The addresses of a network's own contracts. The rehearsal checks them against the steps.
#[derive(Clone, Copy, Debug)]
pub(super) struct Addresses {
    pub(super) token: Address,
    pub(super) timelock: Address,
    pub(super) consensus: Address,
    pub(super) coordinator: Address,
    /// This address and the next four mean nothing on a network without a bridge.
    pub(super) bridge: Address,
    pub(super) admin: Address,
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
        let at = |step: u64| spec.deployer.create(first + step);
        let after_bridge = if spec.bridge.is_some() { 13 } else { 7 };
        Self {
            token,
            timelock: at(0),
            consensus: at(2),
            coordinator: at(5),
            bridge: at(11),
            admin: at(11).create(1),
            attesters: at(11).create(1).create(1),
            exit: at(11).create(2),
            token_factory: at(12),
            rewards: at(after_bridge),
            surplus: at(after_bridge + 1),
            forks: at(after_bridge + 2),
            sponsor: at(after_bridge + 3),
        }
    }

    /// Returns the proxy or the beacon that names a part's implementation.
    pub(super) fn of(&self, part: Part) -> Address {
        match part {
            Part::Bridge => self.bridge,
            Part::Attesters => self.attesters,
            Part::Exit => self.exit,
            Part::TokenBridge => self.token_factory.create(1),
        }
    }
}

/// Calls a contract as the owner, during the timelock's set-up phase.
pub(super) fn set_up(
    title: &str,
    (timelock, target): (Address, Address),
    calls: Vec<Vec<u8>>,
    is_last: bool,
) -> Step {
    let calls = calls.into_iter().map(Bytes::from).collect();
    let call = AndeTimelock::runSetUpCall { target, calls, isLast: is_last };
    Step::call(title, timelock, call.abi_encode())
}

/// Returns the accounts with the timelock's executor role. The zero address stands for anyone.
pub(super) fn executors(spec: &Spec) -> Vec<Address> {
    let listed = &spec.owner.executors;
    if listed.is_empty() { vec![Address::ZERO] } else { listed.clone() }
}

/// Returns the steps up to the consensus contract, whose profile the later steps need.
pub(super) fn up_to_consensus(spec: &Spec, at: &Addresses) -> Result<Vec<Step>> {
    let roles = (spec.owner.delay, spec.owner.proposers.clone(), executors(spec));
    token_timelock_consensus(&spec.token, roles, [at.token, at.timelock, at.consensus])
}

/// Returns the steps that deploy these three contracts. `roles` are the timelock's delay, proposers
/// and executors.
pub(crate) fn token_timelock_consensus(
    stake_token: &Token,
    roles: (u64, Vec<Address>, Vec<Address>),
    [token, timelock, consensus]: [Address; 3],
) -> Result<Vec<Step>> {
    let mut steps = Vec::new();
    if let Token::New { name, symbol, grants } = stake_token {
        let arguments = (name.clone(), symbol.clone(), grants.clone()).abi_encode_params();
        steps.push(Step::create(STAKE_TOKEN.name, token, &STAKE_TOKEN.bytes()?, arguments));
    }
    let token_and_owner = (token, timelock).abi_encode_params();
    steps.extend([
        Step::create(TIMELOCK.name, timelock, &TIMELOCK.bytes()?, roles.abi_encode_params()),
        Step::create_shared(EXTENSION.name, &EXTENSION.bytes()?, MAINNET_FLOORS.abi_encode()),
        Step::create(CONSENSUS.name, consensus, &CONSENSUS.bytes()?, token_and_owner)
            .with_inner("EcdsaQuorumVerifier", Vec::new()),
    ]);
    Ok(steps)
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
pub(super) fn after_consensus(
    spec: &Spec,
    at: &Addresses,
    config: &ConsensusConfig,
) -> Result<Vec<Step>> {
    let owned = (at.timelock, at.consensus);
    let coordinator = step::coordinator(at.coordinator, at.consensus);
    let mut steps = Vec::from(configure_and_bind(owned, config, coordinator)?);
    steps.extend(spec.bridge.iter().flat_map(|it| bridge::deploy(it, at)));
    let forks = (at.consensus, spec.owner.fork_notice).abi_encode_params();
    steps.extend([
        step::rewards(at.rewards, at.consensus),
        step::surplus(at.surplus, at.consensus, at.rewards),
        Step::create("AndeForks", at.forks, &AndeForks::BYTECODE, forks),
    ]);
    steps.extend(spec.sponsor.clone().map(|terms| step::sponsor(at.sponsor, at.consensus, terms)));
    if spec.has_pool_factory {
        steps.push(Step::create_shared("AndePoolFactory", &AndePoolFactory::BYTECODE, Vec::new()));
    }
    steps.extend(spec.bridge.as_ref().and_then(|it| bridge::cap_tokens(it, at)));
    steps.push(end_set_up(owned, spec.owner.guardian, &spec.validators.owners));
    Ok(steps)
}

/// Returns the steps that set the parameters, and deploy and bind the coordinator. `owned` is the
/// timelock and its consensus contract.
pub(crate) fn configure_and_bind(
    owned: (Address, Address),
    config: &ConsensusConfig,
    coordinator: Step,
) -> Result<[Step; 4]> {
    let configure = AndeConsensus::configureCall { config_: config.clone() }.abi_encode();
    let bind = AndeConsensus::setCoordinatorCall::new((coordinator.contracts[0].address,));
    Ok([
        set_up("set the parameters and the genesis hash", owned, vec![configure], false),
        Step::create_shared(DUTIES.name, &DUTIES.bytes()?, Vec::new())
            .with_inner("ConsensusGovernance", Vec::new()),
        coordinator,
        set_up("bind the coordinator", owned, vec![bind.abi_encode()], false),
    ])
}

/// Returns the last step. Nobody can register or pause before it, and it ends the deployer's power.
pub(crate) fn end_set_up(owned: (Address, Address), guardian: Address, owners: &[Address]) -> Step {
    let mut open = vec![AndeConsensus::setGuardianCall::new((guardian,)).abi_encode()];
    open.extend(
        owners.iter().map(|it| AndeConsensus::setAllowedCall::new((*it, true)).abi_encode()),
    );
    set_up("set the guardian, allow the validators, end the set-up", owned, open, true)
}
