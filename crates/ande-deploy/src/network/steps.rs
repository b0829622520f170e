//! The deployer's transactions, and the addresses that follow from their nonces.

use alloy::{
    primitives::{Address, B256, Bytes, aliases::U96},
    sol_types::{SolCall as _, SolValue as _},
};
use ande_contracts::{
    AndeBridge,
    AndeConsensus::{self, ConsensusConfig},
    AndeExit, AndeForks, AndePoolFactory, AndeRewards, AndeSequencerCoordinator, AndeSponsor,
    AndeSurplus, AndeTokenFactory, CREATE2_FACTORY,
};
use eyre::Result;

use super::{
    contracts::{AndeTimelock, CONSENSUS, DUTIES, EXTENSION, STAKE_TOKEN, TIMELOCK},
    spec::{Bridge, DAY, Spec, Token},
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
    /// This address and the next two mean nothing on a network without a bridge.
    pub(super) bridge: Address,
    pub(super) attesters: Address,
    pub(super) token_factory: Address,
    pub(super) rewards: Address,
    pub(super) surplus: Address,
    pub(super) forks: Address,
    pub(super) sponsor: Address,
}

impl Addresses {
    pub(super) fn of(spec: &Spec) -> Self {
        let (token, first) = match spec.token {
            Token::Existing(address) => (address, 0),
            Token::New { .. } => (spec.deployer.create(0), 1),
        };
        let at = |step: u64| spec.deployer.create(first + step);
        let after_bridge = if spec.bridge.is_some() { 10 } else { 7 };
        Self {
            token,
            timelock: at(0),
            consensus: at(2),
            coordinator: at(5),
            bridge: at(8),
            attesters: at(8).create(1),
            token_factory: at(9),
            rewards: at(after_bridge),
            surplus: at(after_bridge + 1),
            forks: at(after_bridge + 2),
            sponsor: at(after_bridge + 3),
        }
    }
}

/// A contract with the arguments of its constructor.
#[derive(Clone, Debug)]
pub(super) struct Contract {
    /// The name in Solidity.
    pub(super) name: &'static str,
    pub(super) address: Address,
    pub(super) arguments: Bytes,
}

/// One transaction. Its nonce is its position among all steps.
#[derive(Debug)]
pub(super) struct Step {
    pub(super) title: String,
    /// `None` creates a contract.
    pub(super) to: Option<Address>,
    pub(super) input: Bytes,
    /// The contract that the step deploys, followed by those that its constructor creates.
    pub(super) contracts: Vec<Contract>,
}

impl Step {
    /// Returns the address of the step's contract if anyone can deploy it there. The deterministic
    /// deployer derives that address from the creation code, so the sender makes no difference.
    pub(super) fn shared(&self) -> Option<Address> {
        self.contracts.first().filter(|_| self.to == Some(CREATE2_FACTORY)).map(|it| it.address)
    }

    pub(super) fn create(
        name: &'static str,
        address: Address,
        code: &[u8],
        arguments: Vec<u8>,
    ) -> Self {
        Self {
            title: format!("deploy {name}"),
            to: None,
            input: [code, &arguments].concat().into(),
            contracts: vec![Contract { name, address, arguments: arguments.into() }],
        }
    }

    /// Deploys a contract through the deterministic deployer. Under Amsterdam's gas rules, a part
    /// of a large contract does not fit into the transaction of that contract.
    fn create_shared(name: &'static str, code: &[u8], arguments: Vec<u8>) -> Self {
        let address = CREATE2_FACTORY.create2_from_code(B256::ZERO, [code, &arguments].concat());
        let step = Self::create(name, address, code, arguments);
        let input = [B256::ZERO.as_slice(), &step.input].concat().into();
        Self { to: Some(CREATE2_FACTORY), input, ..step }
    }

    /// Names the first contract that the step's constructor creates.
    fn with_inner(mut self, name: &'static str, arguments: Vec<u8>) -> Self {
        let address = self.contracts[0].address.create(1);
        self.contracts.push(Contract { name, address, arguments: arguments.into() });
        self
    }

    /// Calls the consensus contract as its owner, during the timelock's set-up phase.
    fn set_up(
        title: &str,
        (timelock, consensus): (Address, Address),
        calls: Vec<Vec<u8>>,
        is_last: bool,
    ) -> Self {
        let calls = calls.into_iter().map(Bytes::from).collect();
        let call = AndeTimelock::runSetUpCall { target: consensus, calls, isLast: is_last };
        let input = call.abi_encode().into();
        Self { title: title.to_owned(), to: Some(timelock), input, contracts: Vec::new() }
    }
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
pub(super) fn token_timelock_consensus(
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
        slashSink: validators.slash_sink.unwrap_or(profile.slashSink),
        ..profile
    }
}

/// Returns the steps that follow [`up_to_consensus`].
pub(super) fn after_consensus(
    spec: &Spec,
    at: &Addresses,
    config: &ConsensusConfig,
) -> Result<Vec<Step>> {
    let (owned, consensus) = ((at.timelock, at.consensus), || at.consensus.abi_encode());
    let coordinator = Step::create(
        "AndeSequencerCoordinator",
        at.coordinator,
        &AndeSequencerCoordinator::BYTECODE,
        consensus(),
    );
    let mut steps = Vec::from(configure_and_bind(owned, config, coordinator)?);
    steps.extend(spec.bridge.iter().flat_map(|bridge| of_bridge(spec, bridge, at)));
    steps.extend([
        Step::create("AndeRewards", at.rewards, &AndeRewards::BYTECODE, consensus()),
        Step::create(
            "AndeSurplus",
            at.surplus,
            &AndeSurplus::BYTECODE,
            (at.consensus, at.rewards).abi_encode_params(),
        ),
        Step::create(
            "AndeForks",
            at.forks,
            &AndeForks::BYTECODE,
            (at.consensus, spec.owner.fork_notice).abi_encode_params(),
        ),
        Step::create(
            "AndeSponsor",
            at.sponsor,
            &AndeSponsor::BYTECODE,
            (at.consensus, spec.sponsor.clone()).abi_encode_params(),
        ),
        Step::create_shared("AndePoolFactory", &AndePoolFactory::BYTECODE, Vec::new()),
        end_set_up(owned, spec.owner.guardian, &spec.validators.owners),
    ]);
    Ok(steps)
}

/// Returns the steps that set the parameters, and deploy and bind the coordinator. `owned` is the
/// timelock and its consensus contract.
pub(super) fn configure_and_bind(
    owned: (Address, Address),
    config: &ConsensusConfig,
    coordinator: Step,
) -> Result<[Step; 4]> {
    let configure = AndeConsensus::configureCall { config_: config.clone() }.abi_encode();
    let bind = AndeConsensus::setCoordinatorCall::new((coordinator.contracts[0].address,));
    Ok([
        Step::set_up("set the parameters and the genesis hash", owned, vec![configure], false),
        Step::create_shared(DUTIES.name, &DUTIES.bytes()?, Vec::new())
            .with_inner("ConsensusGovernance", Vec::new()),
        coordinator,
        Step::set_up("bind the coordinator", owned, vec![bind.abi_encode()], false),
    ])
}

/// Returns the last step. Nobody can register or pause before it, and it ends the deployer's power.
pub(super) fn end_set_up(owned: (Address, Address), guardian: Address, owners: &[Address]) -> Step {
    let mut open = vec![AndeConsensus::setGuardianCall::new((guardian,)).abi_encode()];
    open.extend(
        owners.iter().map(|it| AndeConsensus::setAllowedCall::new((*it, true)).abi_encode()),
    );
    Step::set_up("set the guardian, allow the validators, end the set-up", owned, open, true)
}

fn of_bridge(spec: &Spec, bridge: &Bridge, at: &Addresses) -> [Step; 3] {
    let (committee, cap) = (bridge.committee.clone(), spec.wei_per_token(bridge));
    let bridge = (at.consensus, bridge.delay, cap, committee.clone(), at.token_factory);
    [
        Step::create_shared(
            "AndeExit",
            &AndeExit::BYTECODE,
            (at.bridge, at.consensus).abi_encode_params(),
        ),
        Step::create("AndeBridge", at.bridge, &AndeBridge::BYTECODE, bridge.abi_encode_params())
            .with_inner("AndeAttesters", (committee,).abi_encode_params()),
        Step::create(
            "AndeTokenFactory",
            at.token_factory,
            &AndeTokenFactory::BYTECODE,
            at.bridge.abi_encode(),
        ),
    ]
}
