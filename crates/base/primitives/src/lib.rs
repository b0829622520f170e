//! The consensus types that all other crates share, with their encodings, signatures and rules.
//!
//! * **Blocks.** A [`Block`] wraps an Ethereum block in a consensus [`Header`], whose hash
//!   validators vote on. A [`Commit`] is a block with its [`Certificate`]: the precommits of a
//!   quorum.
//! * **Validator sets.** A [`Committee`] is a weighted validator set. An [`EpochSet`] adds
//!   everything else that an epoch needs, including the [`ScheduleRules`] that name each height's
//!   proposer.
//! * **Batches.** [`BatchHeader`], [`DaPointer`] and [`QuorumCertificate`] are what the L1
//!   contracts see of a batch. [`inclusion_root`] is a position-binding binary Merkle tree over its
//!   transactions.
//! * **Forced inclusion.** A [`ForcedTransaction`] is queued on L1, and its block records a
//!   [`ForcedOutcome`] for it. An [`Acceptance`] is a receipt for a pending transaction.
//! * **Signatures.** A [`ValidatorKey`] (secp256k1) signs each [`Vote`] and [`Checkpoint`] as
//!   EIP-712 typed data under a [`Domain`]. A [`NodeKey`] (Ed25519) identifies a peer.
//! * **Counters.** [`Height`], [`Round`], [`Epoch`] and [`Era`] are distinct types, so one cannot
//!   be passed for another.
//!
//! # Invariants
//!
//! * The crate is pure: no I/O, no clock, no randomness and nothing asynchronous.
//! * A [`Canonical`] value has exactly one encoding, of bounded size: a version byte, then strict
//!   RLP.
//! * The digests, the Merkle tree and the schedule must equal their Solidity counterparts. Shared
//!   test vectors check this.

mod acceptance;
mod batch;
mod block;
mod causes;
mod certificate;
mod codec;
mod commit;
mod committee;
mod epoch_set;
pub mod fees;
mod forced;
pub mod forks;
mod ids;
mod keys;
mod lineage;
mod merkle;
mod quorum_certificate;
mod schedule;
mod signature;
mod transactions;
mod typed_data;

pub use acceptance::{Acceptance, SignedAcceptance};
pub use batch::{
    BATCH_HEADER_VERSION, BatchHeader, DaKind, DaPointer, MAX_SKIP_RECORDS, SkipRecord,
    SkipRecordError, blob_commitment, decode_skip_records, encode_skip_records, genesis_batch_hash,
};
pub use block::{
    Block, BlockError, CLOCK_AHEAD_MS, EARLIEST_AHEAD_FACTOR, Header, MAX_BLOCK_BYTES,
    MAX_BLOCK_TRANSACTIONS, MAX_EXECUTION_HEADER_BYTES, MAX_TRANSACTION_BYTES,
};
pub use causes::{root_cause, with_causes};
pub use certificate::{Certificate, CertificateError, CommitSignature};
pub use codec::{Canonical, DecodeError};
pub use commit::{Commit, CommitError};
pub use committee::{
    Committee, CommitteeError, MAX_COMMITTEE, MAX_TOTAL_WEIGHT, Member, QuorumFraction,
};
pub use epoch_set::EpochSet;
pub use forced::{
    ForcedOutcome, ForcedPosition, ForcedTransaction, GATE, MAX_FORCED_BYTES, MAX_FORCED_PER_BATCH,
    forced_accumulator,
};
pub use ids::{Epoch, Era, Height, Round, Skip, Term, Window};
pub use keys::{KeyError, NodeId, NodeKey, NodeSignature, ValidatorKey};
pub use lineage::{Lineage, MAX_BATCH_BLOCKS, MAX_BATCH_TRANSACTIONS};
pub use merkle::{inclusion_proof, inclusion_proofs, inclusion_root, verify_inclusion};
pub use quorum_certificate::{QuorumCertificate, QuorumCertificateError};
pub use schedule::{RulesError, ScheduleMode, ScheduleRules};
pub use signature::{Signature, SignatureError};
pub use transactions::Transactions;
pub use typed_data::{Checkpoint, Domain, OpenTerm, SignerKey, Vote, VoteKind};
