//! Creates, repairs and prunes the data directory of a node.
//!
//! | Task | Entry point | Source of the data |
//! |---|---|---|
//! | State sync | [`fetch_snapshot`] | the latest state of another node |
//! | Snapshots | [`export_snapshot`], [`export_state`], [`import_snapshot`] | a file |
//! | Start from another chain's state | [`import_dump`], [`add_imported_state`] | a dump of geth or reth |
//! | Restore | [`restore()`] | the batches on the settlement chain (L1) |
//! | Verify against L1 | [`rebuild`] | the batches and the forced queue on L1 |
//! | Rebuild the state | [`rebuild_state()`] | the node's own blocks |
//! | Reorg in a new era | [`open_store`] | the node's own state history |
//! | Rewind after bridge fraud | [`rewind()`] | the node's own state history |
//! | Exit from an ended bridge | [`ExitState`], [`rebuild_up_to`] | the node's own state history, or L1 |
//! | Pruning | [`pruner::run`] | |
//!
//! Most of these execute blocks, so the crate also opens the executor ([`execution::open`]) with
//! the node's hard fork schedule ([`Forks`]). A running node opens its executor in the same way,
//! and then keeps the schedule current with [`follow_fork_contract`] and [`ForkWatch`].
//!
//! State sync resembles Ethereum's snap sync, without a healing phase: the source pins one state,
//! and the node downloads its Merkle trie top-down in chunks. The node verifies each chunk against
//! a hash that it already has, beginning with the state root of a certified block. Restore is what
//! other rollups call derivation: the node reads every final batch from L1 and executes its blocks.
//!
//! # Invariants
//!
//! * A snapshot file or a source node need not be trusted. Blocks are verified against the
//!   validator sets from L1 or from the configuration, and state against the state root.
//! * A new data directory is built under a temporary name and renamed when it is complete. State
//!   sync and restore resume after an interruption. An import starts again.
//! * A rewind rolls back the state and removes the consensus WAL before it drops blocks, so an
//!   interrupted rewind can be repeated.
//! * Pruning keeps every state since the last finalized block, because a new era can reorg the
//!   chain back to that block. On a chain with a bridge it also keeps every state since the last
//!   ready record, and every withdrawal ([`ande_bridge::ExitRetention`]).
//! * Nothing in this crate touches the slashing protection file.

pub mod data_dir;
mod draft_dir;
mod eras;
mod error;
pub mod execution;
mod exit_state;
pub mod follower;
mod fork_watch;
mod forks;
mod imported_state;
mod last_failure;
mod links;
#[cfg(test)]
mod model_tests;
pub mod pruner;
mod rebuild_state;
mod restore;
mod rewind;
mod snapshot;
mod state_sync;
mod validator_sets;

pub use draft_dir::DataDirError;
pub use eras::open_store;
pub use error::{FormatError, Refusal, SnapshotError, SyncError};
pub use exit_state::{ExitState, ExitStateError};
pub use fork_watch::{ForkWatch, follow_fork_contract};
pub use forks::Forks;
pub use imported_state::{
    DumpError, DumpProgress, GenesisStateFile, ImportedGenesis, StateFileError, add_imported_state,
    import_dump,
};
pub use last_failure::LastFailure;
pub use rebuild_state::rebuild_state;
pub use restore::{Progress, Rebuilt, Restored, rebuild, rebuild_up_to, restore};
pub use rewind::rewind;
#[cfg(feature = "fuzzing")]
pub use snapshot::fuzzing;
pub use snapshot::{Exported, export_snapshot, export_state, import_snapshot};
pub use state_sync::{fetch::fetch_snapshot, install::Imported};
