//! Posts the chain's blocks to the settlement chain (L1) in batches, and reads them back.
//!
//! [`Batcher`] is the service. It has no special key: any validator can post any batch, and the
//! coordinator contract accepts each batch number once, in order.
//!
//! # Life of a batch
//!
//! 1. **Cutting.** The [`Ledger`] ends a batch after a time interval, at a size limit or at the end
//!    of an epoch. These [`CutRules`] are a pure function of the chain, so validators with equal
//!    settings cut identical batches without communicating.
//! 2. **Posting turn.** An epoch has up to 60 turns, and the proposer of a turn's first window posts
//!    the batches that end in it. If a batch is not accepted in time, the next validators in the
//!    schedule take over, one after the other.
//! 3. **Data availability.** The poster chooses calldata, EIP-4844 blobs or a DA layer
//!    ([`DataChoice`], [`DaCost`]). Blobs that do not fit into one L1 transaction are staged ahead
//!    of the batch.
//! 4. **Checkpoint.** The poster first asks which validators cut the same batch, and then collects
//!    a quorum of signatures over a *checkpoint*: the hashes of the header and the data pointer,
//!    with number, parent and attempt. Each validator's [`CheckpointService`] checks the batch
//!    against its own chain before signing. The same batch with different data needs a new
//!    *attempt*.
//! 5. **Submission.** The poster sends the batch with its quorum certificate, and may queue later
//!    batches behind it.
//! 6. **Tracking.** Every node reconciles its stored batches with the contract. An accepted batch
//!    advances the `safe` head, and a batch in a final L1 block advances `finalized`. A batch that
//!    an L1 reorg removes is posted again.
//!
//! # Invariants
//!
//! * A crash neither loses nor repeats a batch. The batch is stored before signatures are
//!   requested, the certificate before submission, and the L1 transaction before broadcast.
//! * A validator signs only one content for a batch number and parent.
//! * Data is on the DA layer, and has been read back, before its pointer is signed.
//! * If L1 accepts a batch that contradicts this node's chain, the node stops with
//!   [`BatcherError::Diverged`].
//!
//! # Fee reports
//!
//! On a chain with fees, [`ReportReader`] computes from final L1 blocks what posting costs and what
//! the fee fund owes each validator.
//!
//! # Derivation
//!
//! [`L1Derivation`] reads the accepted batches from a [`DerivationSource`] and verifies their
//! certificates, without contacting any ANDE node. `ande restore` and `ande verify-l1` rebuild the
//! chain from its output. State sync starts from one batch instead, with [`read_final_batch`] and
//! [`begin_after`]. An attester compares the posted data with its own blocks through [`PostedData`].

mod accepted;
pub mod attempt;
mod background;
mod batch_tracker;
mod batcher;
mod blobs;
#[cfg(feature = "celestia")]
pub mod celestia;
mod certify;
mod checkpoint;
mod config;
mod cut;
mod da_cost;
mod data_layer;
mod derivation;
mod error;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod ledger;
mod paid;
mod poster;
mod prepare;
mod recut;
mod report;
mod seen_checkpoints;
mod steps;
mod submission;
mod submit;
mod turn;

pub use batcher::{Batcher, BatcherParts};
pub use checkpoint::CheckpointService;
pub use config::{BatcherConfig, DataChoice, MAX_CALLDATA_BYTES, MAX_IN_FLIGHT};
pub use cut::{CutRules, OpenBatch};
pub use da_cost::DaCost;
pub use derivation::{
    DerivationSource, L1Derivation, PostedBlocks, PostedData, ProvenBatch, begin_after,
    read_final_batch,
};
pub use error::BatcherError;
pub use ledger::Ledger;
pub use paid::Fees;
pub use recut::follow_cut_rules;
pub use report::ReportReader;
pub use turn::posting_rank;
