//! Block execution: turns ordered transactions into Ethereum blocks, and stores the state.
//!
//! # Executors
//!
//! The chain calls an [`Executor`], which follows the Engine API: propose a payload, validate a
//! payload, commit it as the new head, and recover after a restart. A [`Payload`] is a bit-exact
//! Ethereum header with its transactions. There are three executors:
//!
//! * [`EmbeddedExecutor`] runs the EVM (revm) in this process, on its own state database.
//!   [`EvmReader`] serves the reads of JSON-RPC from it: calls, gas estimates, traces, receipts and
//!   proofs.
//! * [`ExecutionClientExecutor`] wraps the embedded executor. An external execution client also
//!   validates every block over the Engine API, and can build blocks. While that client is down or
//!   disagrees, the node does not vote, but still follows certified blocks.
//! * [`NoneExecutor`] orders transactions without running them.
//!
//! # The life of a block
//!
//! 1. The proposer calls [`Executor::propose_within`], and the other validators call
//!    [`Executor::validate_forced`]. A block that is already certified goes to [`Executor::adopt`].
//! 2. Senders come from the mempool's cache ([`SenderSource`]) or are recovered on all cores.
//!    Forced transactions run first. A deposit from L1 becomes a transaction from the bridge system
//!    account ([`COURIER`]) to the gate contract ([`GATE`]): see `evm/bridge_deposits.rs`.
//! 3. revm runs the transactions in order on an immutable view of the head's state. With fees on,
//!    the block ends with a call to the fee fund: see `evm/fees.rs`.
//! 4. The changes produce a new state root. The result is cached by block hash beside the results
//!    of competing blocks, and nothing is written yet.
//! 5. After the caller has stored the certified block, [`Executor::commit`] makes the result the
//!    head.
//!
//! # State
//!
//! The [`state`] module keeps the hot part of a copy-on-write Merkle Patricia trie in memory, and
//! flat state with reverse diffs in an LSM tree on disk. It also prunes old state and receipts, and
//! implements state sync in chunks that act as range proofs.
//!
//! # Invariants
//!
//! * Execution is deterministic. The same head, attributes and transactions give the same bytes on
//!   every node.
//! * Only blocks on the head are executed, and each height is committed once, in order.
//! * The state on disk may lag behind the chain. After a crash, [`Executor::recover`] tells the
//!   caller from which block to replay.
//! * Errors of calls and gas estimates use geth's texts, because client libraries match on them.
//! * The public interface uses alloy's types. No revm type leaves this crate.

mod cancellation;
mod engine_api;
mod error;
mod evm;
mod executor;
mod header;
mod none;
mod payload;
pub mod state;

pub use cancellation::{CancelOnDrop, Cancellation};
pub use engine_api::{
    BlockBuilder, ClientBlock, ClientHealth, ClientStatus, ClientTimeouts, ExecutionClient,
    ExecutionClientConfig, ExecutionClientError, ExecutionClientExecutor, ExecutionClientVerdict,
    JwtSecret, MIN_CLIENT_BLOCK_TIME, PayloadSource, check_client_block_time,
};
pub use error::{ExecutionError, PayloadError};
#[cfg(feature = "fuzzing")]
pub use evm::fuzzing;
pub use evm::{
    BlockOverrides, BlockReceipts, BlockRequest, BridgeLink, COURIER, COURIER_BYTES, COURIER_GAS,
    Call, CallError, CallRequest, Collision, EmbeddedExecutor, EvmConfig, EvmGenesis, EvmReader,
    ExecutedReceipt, GATE, GasLimits, GenesisEntries, GenesisError, ImportError, ImportedState,
    IndexedReceipts, MAX_GENESIS_BYTES, NextFees, NoSenders, Position, PrecompileOverrides,
    ReadError, ReceiptView, Resolution, SenderSource, SimulatedBlock, SimulationError,
    SimulationRequest, StateOverrides, StoredReceipts, TRACER_MEMORY, Trace, TraceTypes,
    TracedTransaction, Tracer, TransactionTrace, Witness, call_memory, finish_import,
    simulation_code, system_contracts,
};
pub use executor::{
    Attributes, BlockTerms, Effects, ExecHead, Executor, FeeReport, ForcedInput, InclusionIndex,
    Listed, PayloadStatus, Recovery, TimeLimit, is_full,
};
pub use none::{DEFAULT_GAS_LIMIT, NoneExecutor, NoneGenesis};
use payload::forced_included;
pub use payload::{MAX_PAYLOAD_BYTES, Payload, transaction_hash};
