//! The sign guard.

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
