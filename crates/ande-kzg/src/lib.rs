//! Polynomial commitments of blobs.
//!
//! Checking, committing and proving cells each make their tables of Ethereum's public setup with the first use, which takes up
//! to seconds. Everything here computes for a long time: call it where blocking is allowed.

mod buckets;
mod cells;
mod field;
mod pairs;
mod polynomial;
mod prover;
mod setup_table;

use std::sync::LazyLock;

use alloy_primitives::FixedBytes;
use eip4844::{Context, VerifierError, constants::BYTES_PER_BLOB};

pub use self::prover::{Proved, commit, commit_and_prove, make_tables};

/// 4,096 elements of 32 bytes.
pub type Blob = FixedBytes<BYTES_PER_BLOB>;
/// A commitment or a proof.
pub type Point = FixedBytes<48>;

static BLOBS: LazyLock<Context> = LazyLock::new(Context::default);

/// Why blobs have no commitment, or another than claimed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KzgError {
    /// Who asked for the proofs has given them up.
    #[error("the proofs are no longer wanted")]
    Unwanted,
    /// Not a blob or not a point.
    #[error("malformed blob, commitment or proof: {0}")]
    Malformed(String),
    /// Another number of commitments or proofs than blobs.
    #[error("{got} commitments and proofs for {blobs} blobs")]
    Count {
        /// Given.
        got: usize,
        /// Blobs.
        blobs: usize,
    },
    /// The proof does not hold.
    #[error("the commitments are not those of the blobs")]
    WrongProof,
}

impl From<eip4844::Error> for KzgError {
    fn from(error: eip4844::Error) -> Self {
        match error {
            eip4844::Error::Verifier(VerifierError::InvalidProof) => Self::WrongProof,
            other => Self::Malformed(format!("{other:?}")),
        }
    }
}

/// Makes the tables of [`verify`] now, unless they are there.
pub fn make_tables_to_verify() {
    LazyLock::force(&BLOBS);
}

/// Checks the proofs of several blobs at once.
///
/// # Errors
/// When a commitment is not that of its blob.
pub fn verify(blobs: &[Blob], commitments: &[Point], proofs: &[Point]) -> Result<(), KzgError> {
    if commitments.len() != blobs.len() || proofs.len() != blobs.len() {
        let got = commitments.len().max(proofs.len());
        return Err(KzgError::Count { got, blobs: blobs.len() });
    }
    let blobs = blobs.iter().map(|blob| &blob.0).collect();
    let commitments = commitments.iter().map(|commitment| &commitment.0).collect();
    let proofs = proofs.iter().map(|proof| &proof.0).collect();
    Ok(BLOBS.verify_blob_kzg_proof_batch(blobs, commitments, proofs)?)
}
