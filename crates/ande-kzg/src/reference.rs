//! rust-eth-kzg as the verifier of ANDE's prover, and as its fallback.

use std::sync::LazyLock;

use eip4844::Context;
use ekzg_bls12_381::Scalar;
use ekzg_multi_open::{Verifier, verification_key::VerificationKey};
use ekzg_polynomial::{domain::Domain, poly_coeff::PolyCoeff};
use ekzg_serialization::{
    constants::{
        CELLS_PER_EXT_BLOB as CELLS, FIELD_ELEMENTS_PER_BLOB, FIELD_ELEMENTS_PER_CELL,
        FIELD_ELEMENTS_PER_EXT_BLOB,
    },
    deserialize_compressed_g1, deserialize_compressed_g1_points,
};
use rust_eth_kzg::{DASContext, UsePrecomp};

use crate::{
    Blob, KzgError, Point, Proved,
    polynomial::{SETUP, bit_reversed, coefficients},
};

/// Commits to blobs, and proves and verifies them (EIP-4844).
pub(crate) static BLOBS: LazyLock<Context> = LazyLock::new(|| Context::new(&SETUP));
/// Proves cells (EIP-7594).
static CELL_PROVER: LazyLock<DASContext> =
    LazyLock::new(|| DASContext::new(&SETUP, UsePrecomp::No));
/// The verifier of a [`DASContext`] alone: the prover in that context takes seconds to set up.
static CELL_VERIFIER: LazyLock<Verifier> = LazyLock::new(|| {
    let g2 = SETUP.g2_monomial.clone();
    let g1 = SETUP.g1_monomial[..g2.len()].to_vec();
    let key = VerificationKey::new(g1, g2, FIELD_ELEMENTS_PER_CELL, FIELD_ELEMENTS_PER_BLOB);
    Verifier::new(key, FIELD_ELEMENTS_PER_EXT_BLOB, CELLS)
});
static EXTENDED_DOMAIN: LazyLock<Domain> =
    LazyLock::new(|| Domain::new(FIELD_ELEMENTS_PER_EXT_BLOB));

/// Precomputes what [`accepts`] needs.
pub(crate) fn make_verifier_tables(with_cells: bool) {
    LazyLock::force(&BLOBS);
    if with_cells {
        LazyLock::force(&CELL_VERIFIER);
        LazyLock::force(&EXTENDED_DOMAIN);
    }
}

/// Precomputes what [`commit_and_prove`] needs.
pub(crate) fn make_prover_tables(with_cells: bool) {
    LazyLock::force(&BLOBS);
    if with_cells {
        LazyLock::force(&CELL_PROVER);
    }
}

/// Whether the commitment, the proof and every cell proof belong to the blob.
pub(crate) fn accepts(blob: &Blob, Proved { commitment, proof, cells }: &Proved) -> bool {
    BLOBS.verify_blob_kzg_proof(&blob.0, &commitment.0, &proof.0).is_ok()
        && (cells.is_empty() || verify_cells(blob, commitment, cells).is_some())
}

/// `verify_cell_kzg_proof_batch` of the consensus specification, for all cells of one blob.
fn verify_cells(blob: &Blob, commitment: &Point, proofs: &[Point]) -> Option<()> {
    if proofs.len() != CELLS {
        return None;
    }
    let commitment = deserialize_compressed_g1(&commitment.0).ok()?;
    let proofs = deserialize_compressed_g1_points(proofs.iter().map(|it| &it.0).collect()).ok()?;
    let extended = EXTENDED_DOMAIN.fft_scalars(PolyCoeff(coefficients(blob).ok()?));
    let extended: Vec<Scalar> = bit_reversed(&extended).copied().collect();
    let cells: Vec<_> = extended.chunks(FIELD_ELEMENTS_PER_CELL).map(<[_]>::to_vec).collect();
    let indices: Vec<u64> = (0..).take(CELLS).collect();
    CELL_VERIFIER.verify_multi_opening(&[commitment], &[0; CELLS], &indices, &cells, &proofs).ok()
}

pub(crate) fn commit(blob: &Blob) -> Result<Point, KzgError> {
    Ok(BLOBS.blob_to_kzg_commitment(&blob.0)?.into())
}

pub(crate) fn commit_and_prove(blob: &Blob, with_cells: bool) -> Result<Proved, KzgError> {
    let commitment = commit(blob)?;
    let proof = BLOBS.compute_blob_kzg_proof(&blob.0, &commitment.0)?.into();
    let mut cells = Vec::new();
    if with_cells {
        let (_, proofs) = CELL_PROVER
            .compute_cells_and_kzg_proofs(&blob.0)
            .map_err(|error| KzgError::Malformed(format!("{error:?}")))?;
        cells.extend(proofs.map(Point::from));
    }
    Ok(Proved { commitment, proof, cells })
}
