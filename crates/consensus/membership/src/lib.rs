//! Determines who the validators of a chain are, and moves a node from one source of validator
//! sets to the next.
//!
//! A chain goes through up to three *phases*:
//!
//! | Phase | Source of the validator sets | Entered by |
//! |---|---|---|
//! | Cluster | the `[[cluster]]` sections of `node.toml` | the genesis |
//! | Contract | contracts on the settlement chain (L1) | the genesis, or [`begin_contract_phase`] |
//! | Fallback | a `[[cluster]]` signed by the owner and a quorum | [`begin_fallback`] |
//!
//! [`present`] returns the configuration of the phase that a data directory is in. In the contract
//! phase `ande-l1` reads and stores the validator sets. In the other phases
//! [`store_cluster_sets`] stores them in the same form, so consensus, catching up and snapshots
//! work alike in every phase.
//!
//! A cluster is reconfigured through the chain itself, as in state machine replication: a member
//! signs a [`ClusterChange`] and sends it as a transaction, and [`Members`] applies it on every
//! node when the block is certified. A fallback needs neither L1 nor a running chain: see
//! [`propose_fallback`], [`sign_fallback`] and [`agreement`].
//!
//! A node restarts when its phase or its role changes. The watchers ([`watch_era`],
//! [`watch_height`], [`watch_others`], [`watch_departure`], [`Members::run`] and
//! [`LeftBehind::watch`]) return when that is due, and `ande-node` does the restart.
//!
//! # Invariants
//!
//! * Every cluster and every phase begins a higher era, so a vote of one never counts in another.
//! * A cluster that has produced blocks cannot be edited. Only a further cluster can follow it.
//! * The changes in a block are applied at most once, even if the node crashes meanwhile.
//! * A fallback never reorgs a finalized block.
//! * The slashing protection file of an earlier phase is kept, and [`switch_guard`] restores it if
//!   the node goes through that phase again.

mod cluster;
mod contract_start;
mod departure;
mod eras;
mod error;
mod fallback;
mod phases;
#[cfg(any(test, feature = "test-support"))]
pub mod test_support;

pub use cluster::{
    CLUSTER_ADDRESS, ClusterChange, LeftBehind, Members, known_clusters, load_clusters,
    store_cluster_sets,
};
pub use contract_start::{begin_contract_phase, begin_contract_phase_offline};
pub use departure::{has_departed, watch_departure};
pub use eras::watch_era;
pub use error::MembershipError;
pub use fallback::{
    Agreement, FallbackFault, agreement, begin_fallback, check_fallback, has_fallback,
    last_named_height, propose_fallback, sign_fallback,
};
pub use phases::{
    ERA_ROOM, GuardPaths, chain_identity, present, switch_guard, watch_height, watch_others,
};
