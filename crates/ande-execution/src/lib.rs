//! Executors behind one trait, in the words of the Engine API.
//!
//! [`Executor`] is what the chain asks of whatever turns transactions into blocks: make a payload,
//! judge a payload, make it the head. [`Payload`] is the currency: a bit-exact Ethereum header with
//! its transactions. [`EmbeddedExecutor`] runs the EVM in this process on a state of its own, read
//! through [`EvmReader`]; [`ExecutionClientExecutor`] has each block judged by an external execution client as
//! well, and built by it if told so; [`NoneExecutor`] orders opaque transactions without running them.
//!
//! No type of the EVM library leaves this crate: interfaces speak alloy's types.

mod engine_api;
mod error;
mod evm;
mod executor;
mod header;
mod none;
mod payload;
pub mod state;

pub use engine_api::{
    BlockBuilder, ClientBlock, ClientHealth, ClientStatus, ClientTimeouts, ExecutionClient,
    ExecutionClientConfig, ExecutionClientError, ExecutionClientExecutor, ExecutionClientVerdict,
    JwtSecret, MIN_CLIENT_BLOCK_TIME, PayloadSource, check_client_block_time,
};
pub use error::{ExecutionError, PayloadError};
#[cfg(feature = "fuzzing")]
pub use evm::fuzzing;
pub use evm::{
    BlockReceipts, BridgeLink, COURIER, COURIER_BYTES, COURIER_GAS, CallError, CallRequest,
    EmbeddedExecutor, EvmConfig, EvmGenesis, EvmReader, ExecutedReceipt, GATE, GenesisError,
    ImportError, MAX_GENESIS_BYTES, NoSenders, ReadError, SenderSource, SimulatedBlock,
    SimulationError, finish_import, simulation_code, system_contracts,
};
pub use executor::{
    Attributes, ExecHead, Executor, ForcedInput, InclusionIndex, PayloadStatus, Recovery,
};
pub use none::{DEFAULT_GAS_LIMIT, NoneExecutor, NoneGenesis};
use payload::forced_included;
pub use payload::{MAX_PAYLOAD_BYTES, Payload, transaction_hash};
