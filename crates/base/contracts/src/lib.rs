//! Rust bindings of ANDE's contracts on L1 and on the rollup.
//!
//! [`AndeConsensus`] holds the validator registry and the validator sets.
//! [`AndeSequencerCoordinator`] accepts batches and queues forced transactions. [`AndeBridge`] and
//! [`AndeGate`] are the L1 and rollup ends of the bridge.
//!
//! `cargo xtask gen` writes the files in `abi/` and `code/` from `contracts/src`, and CI checks that they are
//! current, so building this crate needs no Solidity compiler.
//!
//! Functions such as [`batch_header_to_sol`] convert between the contracts' structs and the types
//! of `ande-primitives`. [`Reverted`] decodes revert data into a readable [`ContractError`].

mod bindings;
mod convert;
mod create2;
mod error;
mod proxy;
pub mod rollup;

pub use bindings::{
    admin::AndeAdmin,
    attesters::AndeAttesters,
    bridge::AndeBridge,
    bridge_proxy::AndeBridgeProxy,
    code,
    consensus::{self, AndeConsensus},
    coordinator::{self, AndeSequencerCoordinator},
    exit::AndeExit,
    forks::{self, AndeForks},
    gate::AndeGate,
    payloads::{self, PayloadLog},
    pool::AndePool,
    pool_factory::AndePoolFactory,
    rewards::AndeRewards,
    running_chain::{self, RunningChainCoordinator},
    sponsor::AndeSponsor,
    surplus::AndeSurplus,
    token::{self, AndeToken},
    token_bridge::AndeTokenBridge,
    token_factory::AndeTokenFactory,
    token_gate::AndeTokenGate,
    verifier::{self, EcdsaQuorumVerifier},
};
pub use convert::{
    ConvertError, batch_header_from_sol, batch_header_to_sol, checkpoint_to_sol, committee,
    da_pointer_from_sol, da_pointer_to_sol, member, quorum_certificate_from_sol,
    quorum_certificate_to_sol, quorum_fraction, schedule_rules, vote_to_sol,
};
pub use create2::{CREATE2_FACTORY, CREATE2_FACTORY_CODE};
pub use error::{ContractError, Reverted};
pub use proxy::{ADMIN_SLOT, IMPLEMENTATION_SLOT};
