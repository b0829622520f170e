//! The embedded EVM: Cancun, Prague and Osaka, Ethereum's blocks to the bit.
//!
//! A block is run on an immutable view of the state ([`block`]); what it changed becomes a new trie
//! beside the others ([`block_state`]), and its header and receipts a record ([`record`]).
//! [`EmbeddedExecutor`] keeps the candidates of one number until one is committed ([`rivals`]); [`EvmReader`]
//! answers questions on any state that is still kept.

mod access_list;
mod block;
mod block_state;
mod call;
mod chain;
mod chain_config;
mod database;
mod embedded;
mod error;
mod estimate;
mod forced;
mod forks;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod gate;
mod genesis;
mod genesis_file;
mod import;
mod overlay;
mod plain_transfer;
mod processor;
mod reader;
mod receipts;
mod record;
mod request;
mod rivals;
mod senders;
mod simulate;
mod spec;
mod trace;
mod trace_budget;
mod transfers;
mod words;

pub use chain::EvmConfig;
pub use embedded::EmbeddedExecutor;
pub use error::{CallError, ReadError, SimulationError};
pub use forks::system_contracts;
pub use gate::{BridgeLink, COURIER, COURIER_BYTES, COURIER_GAS, GATE};
pub use genesis::{EvmGenesis, GenesisError, MAX_GENESIS_BYTES};
pub use import::{ImportError, finish_import};
pub use reader::EvmReader;
pub use receipts::{BlockReceipts, ExecutedReceipt};
pub use request::CallRequest;
pub use senders::{NoSenders, SenderSource};
pub use simulate::{SimulatedBlock, code as simulation_code};
