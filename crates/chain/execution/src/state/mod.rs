//! The state database: flat state on disk, and the hot nodes of the state trie in memory.
//!
//! A state is a persistent (copy-on-write) Merkle Patricia trie whose leaves hold the accounts and
//! their storage tries. Competing proposals and unwritten blocks are further roots that share all
//! unchanged nodes. The database (fjall, an LSM tree) stores no trie nodes. It has flat keyspaces,
//! which the code calls tables: the accounts and slots of the newest durable block, the values that
//! each block replaced (for historical reads and rewinds), code, receipts and block metadata.
//!
//! The database also stores the hashes of subtries (`subtries.rs`). To change a key that is not in
//! memory, the trie rebuilds the nodes on its path from the flat entries and the subtrie hashes,
//! and verifies them against the hash in their parent. No node has to be in memory, so
//! [`StateStore::open`] reads only the root hash. When memory holds too many nodes, persisted nodes
//! are evicted (`eviction.rs`). Each state keeps a database snapshot from before any newer block,
//! and reloads evicted nodes from that snapshot.
//!
//! A writer thread persists each block in one atomic batch, a few blocks behind the head, and
//! prunes old history and receipts (`writer.rs`). A crash loses only blocks that the node can
//! replay. Keys on disk are the hashed keys of the trie, and every value carries a CRC-32 checksum.
//!
//! For state sync, [`StateExport`] serves a state in chunks and [`StateImport`] verifies and stores
//! the chunks (`sync.rs`). [`load_genesis`] fills a new database from a sorted stream of
//! [`StateEntry`] values, for a genesis that continues the state of another chain.
//!
//! The files of this module import each other without cycles. From the bottom up, the layers are:
//! types and errors; trie nodes and the trie; leaves, encodings and the database; `World`, which is
//! one whole state; the writer; and [`StateStore`] with its views.

mod build;
mod codec;
mod codes;
mod delta;
mod disk;
mod entries;
mod error;
mod eviction;
mod export;
mod format;
mod historic_trie;
mod import;
mod leaves;
mod load;
#[cfg(test)]
mod memory_tests;
mod migrate;
mod nibbles;
mod node;
mod options;
mod parallel;
mod prefetch;
mod prepared;
mod proof;
mod receipt_retention;
mod rewind;
mod shared;
mod store;
mod stored;
mod subtrie_diff;
mod subtries;
mod sync;
mod trie;
mod trie_eviction;
#[cfg(test)]
mod trie_tests;
mod types;
mod view;
mod witness;
mod world;
#[cfg(test)]
mod world_tests;
mod writer;

pub use entries::{BadEntry, StateEntry, StateHasher, StateSummary};
pub use error::{BadChunk, Damage, StateError};
pub use export::StateExport;
pub use historic_trie::AccessedKeys;
pub use import::StateImport;
pub use load::load_genesis;
pub use options::{Retention, StateOptions};
pub use prepared::Prepared;
pub use proof::{AccountProof, StorageProof};
pub use store::StateStore;
pub use sync::{ChunkAccount, ChunkSlot, StateChunk, StateWant, WantedPart};
pub use types::{Account, AccountChange, BLOCK_HASHES, BlockChanges, BlockMeta};
pub use view::{StateRead, StateView};
pub use world::state_root;
