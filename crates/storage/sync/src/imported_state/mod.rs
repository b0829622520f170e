//! Starts a chain from the state of another chain.
//!
//! 1. [`import_dump`] reads a dump of geth, reth or anvil (`dump.rs`, `json.rs`), sorts its entries
//!    on disk (`sort.rs`), verifies the state root, and writes a state file (`file.rs`).
//! 2. [`add_imported_state`] makes a genesis name that state (`genesis.rs`).
//! 3. A node without a state loads the file from the directory of its genesis (`load.rs`).
//!
//! Every step streams, so its memory does not depend on the size of the state.

mod convert;
mod dump;
mod error;
mod file;
#[cfg(feature = "fuzzing")]
pub(crate) mod fuzzing;
mod genesis;
mod json;
mod load;
mod record;
mod slots;
mod sort;
#[cfg(test)]
mod tests;

pub use convert::{DumpProgress, import_dump};
pub use error::{DumpError, StateFileError};
pub use genesis::{ImportedGenesis, add_imported_state};
pub use load::GenesisStateFile;
