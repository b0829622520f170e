//! Polynomial commitments of blobs.
//!
//! The public setup of Ethereum is loaded with the first use, which takes 0.1 s of a core. What proofs
//! of cells need besides takes two seconds more, so it is loaded with the first of those. Everything
//! here computes for a long time: call it where blocking is allowed.

use std::sync::LazyLock;

use alloy::{
    eips::eip4844::{Blob, kzg_to_versioned_hash},
    primitives::{B256, FixedBytes},
};
use eip4844::{Context, VerifierError};
use rust_eth_kzg::{DASContext, TrustedSetup, UsePrecomp};

static BLOBS: LazyLock<Context> = LazyLock::new(Context::default);
/// Tables of this width take 12 MiB and save a quarter of the time; those of width 8 would take 96 and save half.
static CELLS: LazyLock<DASContext> =
    LazyLock::new(|| DASContext::new(&TrustedSetup::default(), UsePrecomp::Yes { width: 5 }));

/// Why blobs have no commitment, or another than claimed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KzgError {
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

/// What a transaction and the contract know a blob by.
#[must_use]
pub fn versioned_hash(commitment: &FixedBytes<48>) -> B256 {
    kzg_to_versioned_hash(commitment.as_slice())
}

/// Commitment of a blob.
pub(super) fn commit(blob: &Blob) -> Result<FixedBytes<48>, KzgError> {
    Ok(BLOBS.blob_to_kzg_commitment(&blob.0)?.into())
}

/// Commitment of a blob and its proof.
pub(super) fn commit_and_prove(blob: &Blob) -> Result<(FixedBytes<48>, FixedBytes<48>), KzgError> {
    let commitment = commit(blob)?;
    let proof = BLOBS.compute_blob_kzg_proof(&blob.0, &commitment.0)?;
    Ok((commitment, proof.into()))
}

/// Checks the proofs of several blobs at once.
pub(super) fn verify(
    blobs: &[Blob],
    commitments: &[FixedBytes<48>],
    proofs: &[FixedBytes<48>],
) -> Result<(), KzgError> {
    if commitments.len() != blobs.len() || proofs.len() != blobs.len() {
        let got = commitments.len().max(proofs.len());
        return Err(KzgError::Count { got, blobs: blobs.len() });
    }
    let blobs = blobs.iter().map(|blob| &blob.0).collect();
    let commitments = commitments.iter().map(|commitment| &commitment.0).collect();
    let proofs = proofs.iter().map(|proof| &proof.0).collect();
    Ok(BLOBS.verify_blob_kzg_proof_batch(blobs, commitments, proofs)?)
}

/// Proofs of all cells of a blob, as EIP-7594 transactions carry them.
pub(super) fn cell_proofs(blob: &Blob) -> Result<Vec<FixedBytes<48>>, KzgError> {
    let proved = CELLS.compute_cells_and_kzg_proofs(&blob.0);
    let (_, proofs) = proved.map_err(|error| KzgError::Malformed(format!("{error:?}")))?;
    Ok(proofs.into_iter().map(Into::into).collect())
}
