//! The contracts that every chain with the production profile has, and their transactions.

use alloy::{
    primitives::{Address, Bytes, U256},
    sol_types::{SolCall as _, SolValue as _},
};
use ande_client::proposal::Part;
use ande_contracts::{
    AndeAdmin,
    AndeAttesters::Committee,
    AndeConsensus::{self, ConsensusConfig},
    AndeSequencerCoordinator::initializeCall,
    code,
};

use super::spec::Token;
use crate::{
    contracts::AndeTimelock,
    implementations,
    step::{self, Step},
};

/// The number of steps from the timelock to the binding of the coordinator.
pub(super) const STEPS: u64 = 9;

/// The addresses of these contracts.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Core {
    pub(crate) token: Address,
    pub(crate) timelock: Address,
    pub(crate) consensus: Address,
    /// The coordinator's first implementation.
    pub(crate) coordinator_code: Address,
    pub(crate) coordinator: Address,
    pub(crate) admin: Address,
}

impl Core {
    /// `first` is the timelock's nonce. A bridge creates the admin, which otherwise follows the core.
    pub(crate) fn new(
        deployer: Address,
        first: u64,
        token: Address,
        bridge: Option<Address>,
    ) -> Self {
        let at = |step: u64| deployer.create(first + step);
        Self {
            token,
            timelock: at(0),
            consensus: at(4),
            coordinator_code: at(6),
            coordinator: at(7),
            admin: bridge.map_or_else(|| at(STEPS), |it| it.create(1)),
        }
    }

    /// Returns the steps up to the consensus contract, whose profile the later steps need. `roles` are
    /// the timelock's delay, proposers and executors.
    pub(crate) fn up_to_consensus(
        &self,
        stake_token: &Token,
        roles: (u64, Vec<Address>, Vec<Address>),
    ) -> Vec<Step> {
        let mut steps = Vec::new();
        if let Token::New { name, symbol, grants } = stake_token {
            let arguments = (name.clone(), symbol.clone(), grants.clone()).abi_encode_params();
            let bytecode = &code::AndeStakeToken::BYTECODE;
            steps.push(Step::create("AndeStakeToken", self.token, bytecode, arguments));
        }
        let (bytecode, roles) = (&code::AndeTimelock::BYTECODE, roles.abi_encode_params());
        steps.push(Step::create("AndeTimelock", self.timelock, bytecode, roles));
        let parts = [Part::Consensus, Part::Duties];
        steps.extend(parts.into_iter().flat_map(implementations::steps));
        let [implementation, duties] = parts.map(Part::release_address);
        let arguments =
            (self.token, self.timelock, self.admin, implementation, duties).abi_encode_params();
        let bytecode = &code::AndeConsensusMainnet::BYTECODE;
        let consensus = Step::create("AndeConsensusMainnet", self.consensus, bytecode, arguments);
        steps.push(consensus.with_inner("EcdsaQuorumVerifier", Vec::new()));
        steps
    }

    /// Returns the steps that set the parameters, and deploy and bind the coordinator.
    pub(crate) fn configure_and_bind(
        &self,
        config: &ConsensusConfig,
        coordinator: Part,
    ) -> [Step; 4] {
        let configure = AndeConsensus::configureCall { config_: config.clone() }.abi_encode();
        let initializer = Bytes::from(initializeCall {}.abi_encode());
        let arguments = (self.admin, self.coordinator_code, initializer).abi_encode_params();
        let bind = AndeConsensus::setCoordinatorCall::new((self.coordinator,)).abi_encode();
        let name = coordinator.code().name;
        [
            self.set_up(
                "set the parameters and the genesis hash",
                self.consensus,
                vec![configure],
                false,
            ),
            // The code depends on the parameters. Through the deterministic deployer, a stranger
            // could create it before they are set.
            step::code(self.coordinator_code, coordinator)
                .labelled(&format!("{name} (implementation)")),
            Step::create("AndeProxy", self.coordinator, &code::AndeProxy::BYTECODE, arguments)
                .labelled(&format!("{name} (proxy)")),
            self.set_up("bind the coordinator", self.consensus, vec![bind], false),
        ]
    }

    /// Returns the step that follows [`Self::configure_and_bind`] on a chain without a bridge.
    pub(crate) fn admin_without_bridge(&self) -> Step {
        let nobody = Committee { keys: Vec::new(), endpoints: Vec::new(), threshold: U256::ZERO };
        let arguments = (self.consensus, Address::ZERO, nobody).abi_encode_params();
        Step::create("AndeAdmin", self.admin, &AndeAdmin::BYTECODE, arguments)
    }

    /// Returns the last step. Nobody can register or pause before it, and it ends the deployer's power.
    pub(crate) fn end_set_up(&self, guardian: Address, owners: &[Address]) -> Step {
        let mut open = vec![AndeConsensus::setGuardianCall::new((guardian,)).abi_encode()];
        open.extend(
            owners.iter().map(|it| AndeConsensus::setAllowedCall::new((*it, true)).abi_encode()),
        );
        self.set_up(
            "set the guardian, allow the validators, end the set-up",
            self.consensus,
            open,
            true,
        )
    }

    /// Calls a contract as the owner, during the timelock's set-up phase.
    pub(super) fn set_up(
        &self,
        title: &str,
        target: Address,
        calls: Vec<Vec<u8>>,
        is_last: bool,
    ) -> Step {
        let calls = calls.into_iter().map(Bytes::from).collect();
        let call = AndeTimelock::runSetUpCall { target, calls, isLast: is_last };
        Step::call(title, self.timelock, call.abi_encode())
    }
}
