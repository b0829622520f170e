//! One transaction of a deployment, and the steps that both profiles have.

use alloy::{
    primitives::{Address, B256, Bytes, U256},
    sol_types::SolValue as _,
};
use ande_client::proposal::Part;
use ande_contracts::{
    AndeBridgeProxy::{self, BridgeCode, BridgeTerms, Committee},
    AndeRewards,
    AndeSponsor::{self, SponsorTerms},
    AndeSurplus, AndeTokenFactory, CREATE2_FACTORY,
};

/// A contract with the arguments of its constructor.
#[derive(Clone, Debug)]
pub(crate) struct Contract {
    /// The name in Solidity.
    pub(crate) name: &'static str,
    /// The name for people, which tells a proxy from its implementation.
    pub(crate) label: String,
    pub(crate) address: Address,
    pub(crate) arguments: Bytes,
}

impl Contract {
    pub(crate) fn new(name: &'static str, address: Address, arguments: Vec<u8>) -> Self {
        Self { name, label: name.to_owned(), address, arguments: arguments.into() }
    }
}

/// One transaction. Its nonce is its position among all steps.
#[derive(Debug)]
pub(crate) struct Step {
    pub(crate) title: String,
    /// `None` creates a contract.
    pub(crate) to: Option<Address>,
    pub(crate) input: Bytes,
    /// Wei that the transaction transfers.
    pub(crate) value: U256,
    /// The gas that the step used in a rehearsal, or 0.
    pub(crate) gas: u64,
    /// The contract that the step deploys, followed by those that its constructor creates.
    pub(crate) contracts: Vec<Contract>,
}

impl Step {
    /// Returns the address of the step's contract if anyone can deploy it there. The deterministic
    /// deployer derives that address from the creation code, so the sender makes no difference.
    pub(crate) fn shared(&self) -> Option<Address> {
        self.contracts.first().filter(|_| self.to == Some(CREATE2_FACTORY)).map(|it| it.address)
    }

    pub(crate) fn create(
        name: &'static str,
        address: Address,
        code: &[u8],
        arguments: Vec<u8>,
    ) -> Self {
        let call = Self::call(&format!("deploy {name}"), address, [code, &arguments].concat());
        Self { to: None, contracts: vec![Contract::new(name, address, arguments)], ..call }
    }

    pub(crate) fn call(title: &str, to: Address, input: Vec<u8>) -> Self {
        let (title, input) = (title.to_owned(), input.into());
        Self { title, to: Some(to), input, value: U256::ZERO, gas: 0, contracts: Vec::new() }
    }

    pub(crate) fn send_ether(to: Address, value: U256) -> Self {
        Self { value, ..Self::call("send ether", to, Vec::new()) }
    }

    /// Deploys a contract through the deterministic deployer. Under Amsterdam's gas rules, a part
    /// of a large contract does not fit into the transaction of that contract.
    pub(crate) fn create_shared(name: &'static str, code: &[u8], arguments: Vec<u8>) -> Self {
        let address = CREATE2_FACTORY.create2_from_code(B256::ZERO, [code, &arguments].concat());
        let step = Self::create(name, address, code, arguments);
        let input = [B256::ZERO.as_slice(), &step.input].concat().into();
        Self { to: Some(CREATE2_FACTORY), input, ..step }
    }

    /// Gives the step's contract a name for people.
    pub(crate) fn labelled(mut self, label: &str) -> Self {
        label.clone_into(&mut self.contracts[0].label);
        Self { title: format!("deploy {label}"), ..self }
    }

    /// Names the first contract that the step's constructor creates.
    pub(crate) fn with_inner(mut self, name: &'static str, arguments: Vec<u8>) -> Self {
        let address = self.contracts[0].address.create(1);
        self.contracts.push(Contract::new(name, address, arguments));
        self
    }
}

/// Deploys a part's code at an address that follows from the deployer's nonce.
pub(crate) fn code(at: Address, part: Part) -> Step {
    let code = part.code();
    Step::create(code.name, at, code.bytecode, code.arguments)
}

/// L1 must have the implementations of [`Part::BRIDGE`] before this step and the next.
pub(crate) fn bridge(at: Address, terms: BridgeTerms, committee: Committee) -> Step {
    let [bridge, attesters, exit] =
        [Part::Bridge, Part::Attesters, Part::Exit].map(Part::release_address);
    let arguments = (BridgeCode { bridge, attesters, exit }, terms, committee).abi_encode_params();
    Step::create("AndeBridgeProxy", at, &AndeBridgeProxy::BYTECODE, arguments)
        .labelled("AndeBridge (proxy)")
}

pub(crate) fn token_factory(at: Address, bridge: Address) -> Step {
    let arguments = (bridge, Part::TokenBridge.release_address()).abi_encode_params();
    Step::create("AndeTokenFactory", at, &AndeTokenFactory::BYTECODE, arguments)
}

pub(crate) fn rewards(at: Address, consensus: Address) -> Step {
    Step::create("AndeRewards", at, &AndeRewards::BYTECODE, consensus.abi_encode())
}

pub(crate) fn surplus(at: Address, consensus: Address, rewards: Address) -> Step {
    let arguments = (consensus, rewards).abi_encode_params();
    Step::create("AndeSurplus", at, &AndeSurplus::BYTECODE, arguments)
}

pub(crate) fn sponsor(at: Address, consensus: Address, terms: SponsorTerms) -> Step {
    Step::create("AndeSponsor", at, &AndeSponsor::BYTECODE, (consensus, terms).abi_encode_params())
}
