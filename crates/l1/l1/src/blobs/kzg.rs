//! KZG commitments and proofs, computed and verified by rust-eth-kzg.
//!
//! Every function blocks, so none may run on an async thread. A process loads each of the library's
//! contexts once, at its first use.

use std::sync::LazyLock;

use alloy::{eips::eip4844::Blob, primitives::FixedBytes};
use eip4844::{Context, VerifierError};
use rust_eth_kzg::DASContext;

/// A compressed curve point: a commitment or a proof.
pub(super) type Point = FixedBytes<48>;

/// The context for commitments and blob proofs (EIP-4844).
static BLOB_CONTEXT: LazyLock<Context> = LazyLock::new(Context::default);
/// The context for cell proofs (EIP-7594). Its precomputation takes seconds, and only a node that
/// posts blobs needs it.
static CELL_CONTEXT: LazyLock<DASContext> = LazyLock::new(DASContext::default);

/// The reason why proving or verifying blobs failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KzgError {
    /// The caller cancelled the computation.
    #[error("the proof computation was cancelled")]
    Unwanted,
    /// A blob, commitment or proof is malformed.
    #[error("malformed blob, commitment or proof: {0}")]
    Malformed(String),
    /// The number of commitments and proofs differs from the number of blobs.
    #[error("{got} commitments and proofs for {blobs} blobs")]
    Count {
        /// The number of commitments and proofs.
        got: usize,
        /// The number of blobs.
        blobs: usize,
    },
    /// The proof does not hold.
    #[error("the commitments do not match the blobs")]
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

/// Loads the context of [`commit`], [`prove`] and [`verify`] ahead of its first use.
pub(super) fn load_blob_context() {
    LazyLock::force(&BLOB_CONTEXT);
}

/// Loads the context of [`prove_cells`] ahead of its first use.
pub(super) fn load_cell_context() {
    LazyLock::force(&CELL_CONTEXT);
}

/// Computes the commitment of a blob.
pub(super) fn commit(blob: &Blob) -> Result<Point, KzgError> {
    Ok(BLOB_CONTEXT.blob_to_kzg_commitment(&blob.0)?.into())
}

/// Computes the proof that `commitment` belongs to the blob.
pub(super) fn prove(blob: &Blob, commitment: &Point) -> Result<Point, KzgError> {
    Ok(BLOB_CONTEXT.compute_blob_kzg_proof(&blob.0, &commitment.0)?.into())
}

/// Computes the proofs of all cells of a blob.
pub(super) fn prove_cells(blob: &Blob) -> Result<Vec<Point>, KzgError> {
    let (_, proofs) = CELL_CONTEXT
        .compute_cells_and_kzg_proofs(&blob.0)
        .map_err(|error| KzgError::Malformed(format!("{error:?}")))?;
    Ok(proofs.map(Point::from).into())
}

/// Verifies one commitment and proof for each blob, as a batch.
pub(super) fn verify<'a>(
    blobs: &[Blob],
    claims: impl ExactSizeIterator<Item = (&'a Point, &'a Point)>,
) -> Result<(), KzgError> {
    if claims.len() != blobs.len() {
        return Err(KzgError::Count { got: claims.len(), blobs: blobs.len() });
    }
    let blobs = blobs.iter().map(|blob| &blob.0).collect();
    let (commitments, proofs) = claims.map(|(commitment, proof)| (&commitment.0, &proof.0)).unzip();
    Ok(BLOB_CONTEXT.verify_blob_kzg_proof_batch(blobs, commitments, proofs)?)
}

#[cfg(test)]
mod tests {
    use alloy::primitives::keccak256;

    use super::*;

    /// Ethereum's clients verify blobs with c-kzg.
    #[test]
    fn commitments_and_proofs_equal_those_of_c_kzg() {
        let mut blob = Blob::ZERO;
        for (index, element) in (0_u16..).zip(blob.0.as_chunks_mut::<32>().0) {
            element[1..].copy_from_slice(&keccak256(index.to_be_bytes())[1..]);
        }
        let (c_kzg, c_blob) = (c_kzg::ethereum_kzg_settings(0), c_kzg::Blob::new(blob.0));

        let commitment = c_kzg.blob_to_kzg_commitment(&c_blob).unwrap().to_bytes();
        assert_eq!(commit(&blob).unwrap().0, *commitment);

        let proof = c_kzg.compute_blob_kzg_proof(&c_blob, &commitment).unwrap().to_bytes();
        assert_eq!(prove(&blob, &Point::new(*commitment)).unwrap().0, *proof);

        let (_, cells) = c_kzg.compute_cells_and_kzg_proofs(&c_blob).unwrap();
        let cells = cells.iter().map(|proof| Point::new(proof.to_bytes().into_inner()));
        assert_eq!(prove_cells(&blob).unwrap(), cells.collect::<Vec<_>>());
    }
}
