//! Cuts, certifies, posts and follows batches.
//!
//! Where a batch ends is a pure function of the chain ([`CutRules`]), so every validator holds the
//! same batches without talking about them ([`Ledger`]), signs exactly these
//! ([`CheckpointService`]) and can post any of them ([`Batcher`]). Whoever posts, the contract takes
//! each number once; every node then follows the contract: its rows go from created over submitted
//! and included to finalized, and the `safe` and `finalized` heads move.
//!
//! Nothing is lost or repeated by a crash: a batch is stored before signatures are asked for, the
//! certificate before anything is sent, the transaction before it is broadcast. Data that goes onto a
//! data layer is there, and read back, before anybody is asked to sign the pointer to it.

mod accepted;
mod attempt;
mod background;
mod batcher;
mod blobs;
mod certify;
mod checkpoint;
mod config;
mod cut;
mod da_cost;
mod data_layer;
mod equivocation;
mod error;
mod follower;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod history;
mod keeper;
mod ledger;
mod poster;
mod prepare;
mod recut;
mod steps;
mod submission;
mod submit;
mod turn;

pub use batcher::{Batcher, BatcherParts};
pub use checkpoint::CheckpointService;
pub use config::{BatcherConfig, DataChoice, MAX_CALLDATA_BYTES, MAX_IN_FLIGHT};
pub use cut::{CutRules, OpenBatch};
pub use da_cost::DaCost;
pub use error::BatcherError;
pub use history::{
    History, HistorySource, PostedBlocks, ProvenBatch, begin_after, read_final_batch,
};
pub use ledger::Ledger;
pub use recut::follow_cut_rules;
