//! The node's durable storage: the chain database and the transaction journal. The EVM state belongs
//! to `ande-execution`, and the consensus WAL to `ande-consensus-bft`.
//!
//! # The chain database
//!
//! [`Store`] owns one SQLite database in WAL mode, with `synchronous=FULL` and a single writer. It
//! holds blocks with their certificates, undecided proposals, validator sets, forced transactions,
//! batches, this node's L1 transactions, equivocation evidence and peer addresses. Consensus and
//! RPC clients read through separate connections ([`Store::for_consensus`],
//! [`Store::for_clients`]), so clients cannot delay a vote. [`ChainReader`] reads the database from
//! another process, beside a running node. [`Store::prune`] removes old finalized blocks.
//!
//! The transaction journal is in the same database. It holds acknowledged transactions that are in
//! no block yet, and refills the mempool after a restart. It uses group commit: all requests that
//! arrive during one disk sync share the next one.
//!
//! The transaction index maps a hash to its block. It lives in a separate [`KvStore`], the *hot
//! store*, which is an LSM tree ([`FjallStore`]). The index is derived data: it is written one
//! block behind the chain, and is caught up or rebuilt at startup.
//!
//! # Invariants
//!
//! * [`Store::commit`] stores a block and its certificate in one database transaction, and only if
//!   the block extends the tip.
//! * [`Store::heads`] announces a head only after its block can be read.
//! * One process at a time opens a data directory as a [`Store`], and the directory is bound to one
//!   [`ChainIdentity`].
//! * Stored values are verified when they are read. Corruption gives a [`StoreError`] that names
//!   the table and says what to do.

mod batch_row;
mod batches;
mod blocks;
mod candidates;
mod chain;
mod checkpoints;
mod checksum;
mod contract_start;
mod eras;
mod error;
mod evidence;
mod fjall_store;
mod forced;
mod identity;
mod index;
mod journal;
mod kv;
mod l1_transactions;
mod lock;
mod log_copier;
mod meta;
mod peers;
mod prune;
mod reader;
mod recent;
mod role;
mod schema;
mod sets;
mod sql;
mod sqlite_version;
mod store;

pub use batch_row::{BatchRow, BatchState, BatchSummary, DataSize};
pub use contract_start::{ContractStart, begin_contract, end_contract};
pub use eras::EraStart;
pub use error::StoreError;
pub use fjall_store::FjallStore;
pub use forced::ForcedStart;
pub use identity::ChainIdentity;
pub use journal::{MAX_JOURNAL_BYTES, MAX_JOURNAL_GROUP_BYTES};
pub use kv::{KvBatch, KvError, KvStore, KvWrite, MemoryStore, Space};
pub use l1_transactions::{L1TxRow, L1TxState};
pub use lock::lock_holder;
pub use meta::{L1Cursor, STORAGE_VERSION};
pub use reader::ChainReader;
pub use sqlite_version::sqlite_version;
pub use store::{Store, StoreOptions};

/// Maximum memory of a store's transaction index and of its cache of recent blocks, in bytes.
pub const STORE_MEMORY: usize = FjallStore::MEMORY + index::QUEUE_MEMORY + recent::MEMORY;
