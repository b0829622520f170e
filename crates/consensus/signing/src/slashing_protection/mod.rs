//! Slashing protection: keeps a validator key from double signing, also across crashes.
//!
//! [`GuardedSigner`] checks each vote and checkpoint against what the key has signed before
//! (`rules.rs`), and appends a record to a file with hash-chained checksums (`file.rs`). A node
//! with a key file runs it in its own process. Otherwise `ande-signer` runs it. The code calls the
//! file the *guard*, after its configuration key `keys.guard`.
//!
//! The file may be an old copy, and another process may have the same key. So a node signs through
//! a [`GatedSigner`], which [`start_up`] opens after comparing the file with the peers and with L1.
//!
//! # Invariants
//!
//! * A vote or checkpoint signature is released only after its record is durable.
//! * One slot never gets two different signatures.
//! * One process at a time opens a file.

mod error;
#[cfg(feature = "failpoints")]
pub mod faults;
mod file;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod gate;
mod inspect;
mod key;
mod rules;
mod signer;
mod start_up;
mod storage;
mod wal_state;

pub use error::GuardError;
pub use file::check_guard;
pub use gate::GatedSigner;
pub use inspect::inspect_guard;
pub use key::DigestSigner;
pub use rules::GUARDED_BATCHES;
pub use signer::GuardedSigner;
pub use start_up::{
    Host, LastBlock, PeerReport, Posted, Wait, start_up, unknown_height, watch_key,
};
pub use storage::{RecordStorage, StoredRecord};
