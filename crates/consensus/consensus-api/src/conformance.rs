//! What every ordering engine must do, whatever protocol it runs.
//!
//! A crate with an engine writes an [`EngineFactory`] and one test per scenario:
//!
//! ```ignore
//! #[tokio::test(flavor = "multi_thread")]
//! async fn orders_blocks() {
//!     conformance::orders_blocks(Arc::new(MyFactory)).await;
//! }
//! ```
//!
//! Scenarios run real engines over loopback against an in-memory chain that outlives them as a
//! disk would. They wait on observed state with a deadline and panic when a consensus API rule is
//! broken.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod chain;
mod cluster;
mod faults;
mod options;
mod scenarios;
mod signer;

pub use chain::{CommitFault, Judge, MemoryChain};
pub use cluster::{Cluster, EngineFactory, Member};
pub use faults::{
    abstains_when_the_signer_refuses, catches_up_among_many_who_are_behind,
    catches_up_past_forged_blocks, catches_up_what_it_could_not_judge,
    catches_up_with_a_paused_node, goes_on_with_a_majority, keeps_what_was_committed,
    passes_over_a_silent_proposer, reports_a_double_signer, stands_while_a_majority_is_paused,
    stops_when_a_commit_fails, stops_when_the_guard_fails,
    votes_for_a_late_block_that_is_proposed_again, waits_for_nobody_who_is_gone,
};
pub use options::Options;
pub use scenarios::{
    adds_peers_at_runtime, carries_large_blocks, changes_the_set_at_a_boundary, idles_without_work,
    orders_blocks, recovers_after_a_restart, restarts_as_a_whole, waits_for_the_set_at_a_boundary,
    wakes_without_its_proposer,
};
pub use signer::{MemorySigner, SignerMode};
