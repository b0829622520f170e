//! The embedded EVM (revm). It produces bit-exact Ethereum blocks under Cancun, Prague and Osaka.
//!
//! A block runs on an immutable view of the state ([`block`]). Its changes become a new trie root
//! ([`block_state`]), and its header and receipts become a [`record`]. [`EmbeddedExecutor`] keeps
//! the results of competing blocks until one is committed ([`pending_blocks`]). [`EvmReader`]
//! serves calls, gas estimates and traces on every state that is not pruned. Deposits from L1
//! become transactions in [`bridge_deposits`], and [`fees`] adds the closing call.

mod access_list;
mod block;
mod block_state;
mod bridge_deposits;
mod build_timer;
mod call;
mod chain;
mod chain_config;
mod database;
mod embedded;
mod error;
mod estimate;
mod ether_transfer_logs;
mod fees;
mod forced;
mod forks;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod genesis;
mod genesis_error;
mod genesis_file;
mod geth_errors;
mod import;
mod imported_state;
mod memory;
mod new_block;
mod overlay;
mod pending_blocks;
mod precompiles;
mod processor;
mod reader;
mod receipts;
mod record;
mod request;
mod senders;
mod simulate;
mod spec;
mod stored_receipts;
mod trace;
mod witness;

pub use bridge_deposits::{BridgeLink, COURIER, COURIER_BYTES, COURIER_GAS, GATE};
pub use chain::EvmConfig;
pub use embedded::EmbeddedExecutor;
pub use error::{CallError, ReadError, SimulationError};
pub use fees::NextFees;
pub use forks::system_contracts;
pub use genesis::EvmGenesis;
pub use genesis_error::{GenesisError, MAX_GENESIS_BYTES};
pub use import::{ImportError, finish_import};
pub use imported_state::{Collision, GenesisEntries, ImportedState, Resolution};
pub use memory::{GasLimits, TRACER_MEMORY, call_memory};
pub use precompiles::PrecompileOverrides;
pub use reader::EvmReader;
pub use receipts::{BlockReceipts, ExecutedReceipt};
pub use request::{
    BlockOverrides, BlockRequest, Call, CallRequest, SimulationRequest, StateOverrides,
};
pub use senders::{NoSenders, SenderSource};
pub use simulate::{SimulatedBlock, code as simulation_code};
pub use stored_receipts::{IndexedReceipts, ReceiptView, StoredReceipts};
pub use trace::{Position, Trace, TraceTypes, TracedTransaction, Tracer, TransactionTrace};
pub use witness::Witness;
