//! Everything that ANDE knows about the contracts of earlier releases.
//!
//! A chain is bound to immutable contracts, so a node must work with those of every release. Only
//! this module names versions. Other code asks what a deployment can do.
//!
//! | Release | Consensus contract | Coordinator | Bridge |
//! |---|---|---|---|
//! | v0.1.0 | 0.1 | Emits no `BatchRelayed`, and has no recovery. | None. |
//! | v0.2.0 | 0.2 or 0.3 | Has no recovery. | Has no verifier and no exit either. |
//! | v0.3.0 | 0.4, which has no removals | Has no recovery. | Has no admin and no exit recipients. |
//!
//! The bridges of v0.2.0 and v0.3.0 also have the functions of [`LimitedBridge`].

mod bridge;
mod consensus;
mod coordinator;
mod forks;

pub use bridge::{BridgeCapabilities, LimitedBridge, token_bridge_queues_debts};
pub use consensus::ConsensusCapabilities;
pub(crate) use consensus::check_version;
pub use coordinator::{recovery_end, trace_submissions};
pub(crate) use forks::parameter_changes;
