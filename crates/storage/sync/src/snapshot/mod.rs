//! Snapshot files, from which a node can start without trusting their origin.
//!
//! A *chain snapshot* (`format.rs`) holds every block with its certificate. A *state snapshot*
//! (`state_file.rs`) holds the state after one certified block, and is imported by the code of
//! [state sync](crate::state_sync). Both use the container format in `parts.rs`.

mod export;
mod export_state;
mod format;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod import;
pub(crate) mod new_file;
pub(crate) mod parts;
mod state_file;

pub use export::{Exported, export_snapshot};
pub use export_state::export_state;
pub use import::import_snapshot;
