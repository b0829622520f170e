//! The nouns of the sequencer: heights, blocks, certificates, committees, batches; their canonical
//! bytes and EIP-712 digests; validator and node keys; quorum arithmetic and the proposer schedule;
//! errors in one line.
//!
//! Pure by rule: no I/O, no clock, no randomness, nothing asynchronous.

mod batch;
mod block;
mod causes;
mod certificate;
mod codec;
mod commit;
mod committee;
mod epoch_set;
mod forced;
mod ids;
mod keys;
mod lineage;
mod merkle;
mod quorum_certificate;
mod schedule;
mod signature;
mod transactions;
mod typed_data;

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
    ForcedOutcome, ForcedPosition, ForcedTransaction, MAX_FORCED_BYTES, MAX_FORCED_PER_BATCH,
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
