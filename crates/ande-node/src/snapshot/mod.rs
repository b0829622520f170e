//! The chain from elsewhere, for a node that has nothing: every block with the certificate that made it part
//! of the chain, as a file, or the state after a certified block, as a file or from another node. Nobody
//! need trust where it came from.

mod copy;
mod error;
mod export;
mod export_state;
mod fetch;
mod format;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod import;
mod links;
mod new_file;
mod parts;
mod remote;
#[cfg(test)]
pub(crate) mod sample;
mod state;
mod state_file;

pub use error::{Refusal, SnapshotError};
pub use export::{Exported, export_snapshot};
pub use export_state::export_state;
pub use fetch::fetch_snapshot;
pub use import::{Imported, import_snapshot};
pub use parts::FormatError;
