//! The state of the chain: flat tables on disk, and in memory the part of the trie that is in use.
//!
//! A state is a persistent (copy-on-write) Merkle Patricia trie whose leaves hold the accounts and
//! their storage tries. Rival candidates and the last blocks are just other roots that share all
//! unchanged nodes. On disk are flat tables: the accounts and slots of the newest durable block,
//! what every block replaced (so that old blocks can be read), code, receipts and block numbers.
//!
//! Beside the entries the tables have hashes of [`parts`] of the tries. A change reads the nodes it
//! needs from both and compares their hash. So nothing has to be in memory, and [`StateStore::open`]
//! reads one hash. When the nodes in memory are too many, those that are on disk are
//! [forgotten](release). A state holds the tables as they were before newer blocks, and reads there
//! what it has forgotten.
//!
//! The disk follows a few blocks behind; a crash loses only blocks that the chain can replay.
//! Keys on disk are the hashed keys of the trie, every value carries a checksum.

mod build;
mod codec;
mod codes;
mod delta;
mod disk;
mod error;
mod export;
mod import;
mod nibbles;
mod node;
mod options;
mod parallel;
mod parts;
mod prefetch;
mod proof;
mod release;
mod rewind;
mod shared;
mod store;
mod stored;
mod transfer;
mod trie;
#[cfg(test)]
mod trie_tests;
mod types;
mod view;
mod world;
#[cfg(test)]
mod world_tests;
mod writer;

pub use delta::Prepared;
pub use error::{Damage, StateError};
pub use export::StateExport;
pub use import::StateImport;
pub use options::StateOptions;
pub use proof::{AccountProof, StorageProof};
pub use store::StateStore;
pub use transfer::{BadChunk, ChunkAccount, ChunkSlot, StateChunk, StateWant, WantedPart};
pub use types::{
    Account, AccountChange, BLOCK_HASHES, BlockChanges, BlockMeta, StateRead, state_root,
};
pub use view::StateView;
