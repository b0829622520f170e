//! Slashing protection: keeps the validator key from double signing, also across crashes.
//!
//! [`GuardedSigner`] checks each vote and checkpoint against what the key has signed before
//! ([`rules`]), and makes a record durable ([`mod@file`]) before it releases the signature. The
//! code calls the slashing protection file the *guard*, after its configuration key `keys.guard`.

mod error;
mod file;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod rules;
mod signer;

pub use error::GuardError;
pub use file::check_guard;
pub use rules::{GUARDED_BATCHES, HighWater};
pub use signer::GuardedSigner;
