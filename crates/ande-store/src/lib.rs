//! Everything durable but the engines' own logs.
//!
//! * [`Store`]: one SQLite database (WAL, `synchronous=FULL`, one writer) with the chain, undecided
//!   blocks, validator sets, the transaction journal, batches, settlement transactions, evidence
//!   and peers; and beside it a hot store with the transaction index, written one block behind and
//!   replayed at the start.
//! * [`GuardedSigner`]: the validator's key behind a guard file that is durable before a signature
//!   is released.
//!
//! Every stored value is checked when it is read: damaged data gives an error that names the table
//! and says what to do.

mod batch_row;
mod batches;
mod blocks;
mod candidates;
mod chain;
mod checkpoints;
mod checksum;
mod contract_start;
mod durable;
mod eras;
mod error;
mod evidence;
mod fjall_store;
mod forced;
mod guard;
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
mod sets;
mod sql;
mod store;

pub use batch_row::{BatchRow, BatchState, BatchSummary, DataSize};
pub use contract_start::{ContractStart, begin_contract, end_contract};
pub use durable::sync_parent;
pub use eras::EraStart;
pub use error::StoreError;
pub use fjall_store::FjallStore;
pub use forced::ForcedStart;
#[cfg(feature = "fuzzing")]
pub use guard::fuzzing;
pub use guard::{GUARDED_BATCHES, GuardError, GuardedSigner, HighWater, check_guard};
pub use identity::ChainIdentity;
pub use journal::{MAX_JOURNAL_BYTES, MAX_JOURNAL_GROUP_BYTES};
pub use kv::{KvBatch, KvError, KvStore, KvWrite, MemoryStore, Space};
pub use l1_transactions::{L1TxRow, L1TxState};
pub use meta::{L1Cursor, STORAGE_VERSION};
pub use reader::ChainReader;
pub use store::{Store, StoreOptions};
