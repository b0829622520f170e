//! The contracts whose code a proposal can replace, and this release's code for each.

use alloy::{
    primitives::{Address, B256, Bytes},
    providers::{DynProvider, Provider as _},
    rpc::types::{
        TransactionRequest,
        state::{AccountOverride, StateOverride},
    },
    sol_types::SolValue as _,
};
use ande_contracts::{
    AndeAttesters, AndeBridge, AndeExit, AndeGate, AndeSequencerCoordinator, AndeTokenBridge,
    AndeTokenGate, CREATE2_FACTORY, RunningChainCoordinator,
    code::{ConsensusDuties, ConsensusExtension, ConsensusImplementation},
    rollup,
};
use ande_primitives::fees::AndeFees;
use eyre::Result;

use crate::provider::unless_reverted;

/// The production profile's shortest evidence window, and the least time by which unbonding
/// outlasts that window, in seconds.
const PRODUCTION_FLOORS: (u64, u64) = (7 * 86_400, 7 * 86_400);

/// A contract whose code a proposal can replace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// `ConsensusImplementation`, which names its `ConsensusExtension`.
    Consensus,
    /// `ConsensusDuties`.
    Duties,
    /// The coordinator. Unlike the other parts, its code belongs to one chain.
    Coordinator {
        /// The chain's consensus contract.
        consensus: Address,
        /// The first height and era, if the chain ran before it had contracts.
        start: Option<(u64, u32)>,
    },
    /// `AndeBridge`.
    Bridge,
    /// `AndeAttesters`.
    Attesters,
    /// `AndeExit`.
    Exit,
    /// `AndeTokenBridge`, which all token pairs share on L1.
    TokenBridge,
    /// `AndeGate`.
    Gate,
    /// `AndeFees`.
    FeeFund,
    /// `AndeTokenGate`, which all token pairs share on the rollup.
    TokenGate,
}

/// A contract of this release with the arguments of its constructor.
#[derive(Clone, Debug)]
pub struct Code {
    /// The name in Solidity.
    pub name: &'static str,
    /// The creation code without the arguments.
    pub bytecode: &'static Bytes,
    /// The ABI-encoded arguments.
    pub arguments: Vec<u8>,
}

impl Code {
    /// Returns the production profile's `ConsensusExtension`.
    pub fn extension() -> Self {
        let (bytecode, arguments) = (&ConsensusExtension::BYTECODE, PRODUCTION_FLOORS.abi_encode());
        Self { name: "ConsensusExtension", bytecode, arguments }
    }

    /// Returns the creation code with the arguments.
    pub fn initcode(&self) -> Bytes {
        [&self.bytecode[..], &self.arguments].concat().into()
    }

    fn address(&self, salt: B256) -> Address {
        CREATE2_FACTORY.create2_from_code(salt, self.initcode())
    }
}

impl Part {
    /// The parts of the bridge on L1.
    pub const BRIDGE: [Self; 4] = [Self::Bridge, Self::Attesters, Self::Exit, Self::TokenBridge];

    /// Returns the part's name in a sentence.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Consensus => "the consensus contract",
            Self::Duties => "the consensus contract's duties",
            Self::Coordinator { .. } => "the coordinator",
            Self::Bridge => "the bridge",
            Self::Attesters => "the attester contract",
            Self::Exit => "the exit contract",
            Self::TokenBridge => "the token pairs",
            Self::Gate => "the gate on the rollup",
            Self::FeeFund => "the fee fund on the rollup",
            Self::TokenGate => "the tokens on the rollup",
        }
    }

    /// Returns whether the part is on the rollup, and not on L1.
    pub const fn is_on_rollup(self) -> bool {
        matches!(self, Self::Gate | Self::FeeFund | Self::TokenGate)
    }

    /// Returns whether an `UpgradeableBeacon` names the part's code.
    pub const fn has_beacon(self) -> bool {
        matches!(self, Self::TokenBridge | Self::TokenGate)
    }

    /// Returns this release's code.
    pub fn code(self) -> Code {
        let plain = |name, bytecode| Code { name, bytecode, arguments: Vec::new() };
        match self {
            Self::Consensus => Code {
                arguments: Code::extension().address(B256::ZERO).abi_encode(),
                ..plain("ConsensusImplementation", &ConsensusImplementation::BYTECODE)
            },
            Self::Duties => plain("ConsensusDuties", &ConsensusDuties::BYTECODE),
            Self::Coordinator { consensus, start: None } => Code {
                arguments: consensus.abi_encode(),
                ..plain("AndeSequencerCoordinator", &AndeSequencerCoordinator::BYTECODE)
            },
            Self::Coordinator { consensus, start: Some((height, era)) } => Code {
                arguments: (consensus, height, era).abi_encode_params(),
                ..plain("RunningChainCoordinator", &RunningChainCoordinator::BYTECODE)
            },
            Self::Bridge => plain("AndeBridge", &AndeBridge::BYTECODE),
            Self::Attesters => plain("AndeAttesters", &AndeAttesters::BYTECODE),
            Self::Exit => plain("AndeExit", &AndeExit::BYTECODE),
            Self::TokenBridge => plain("AndeTokenBridge", &AndeTokenBridge::BYTECODE),
            Self::Gate => plain("AndeGate", &AndeGate::BYTECODE),
            Self::FeeFund => plain("AndeFees", &AndeFees::BYTECODE),
            Self::TokenGate => plain("AndeTokenGate", &AndeTokenGate::BYTECODE),
        }
    }

    /// Returns the address at which the deterministic deployer creates this release's code.
    pub fn release_address(self) -> Address {
        self.code().address(if self.is_on_rollup() { rollup::SALT } else { B256::ZERO })
    }

    /// Returns whether the code at `implementation` is this release's.
    ///
    /// Immutables depend on the address, so L1 runs the creation code at that address, and the result
    /// must equal the deployed code in every byte. On the rollup only the address counts, so that no
    /// voter has to trust a node.
    pub async fn is_release_code(self, l1: &DynProvider, implementation: Address) -> Result<bool> {
        if self.is_on_rollup() {
            return Ok(implementation == self.release_address());
        }
        let deployed = l1.get_code_at(implementation).await?;
        if deployed.is_empty() {
            return Ok(false);
        }
        let account = AccountOverride { code: Some(self.code().initcode()), ..Default::default() };
        let overrides = StateOverride::from_iter([(implementation, account)]);
        // `Ownable` rejects the zero address as its first owner.
        let request =
            TransactionRequest::default().from(Address::repeat_byte(1)).to(implementation);
        let created = l1.call(request).latest().overrides(overrides).await;
        Ok(unless_reverted(created.map_err(Into::into))? == Some(deployed))
    }
}
