//! `blob_to_kzg_commitment` and `compute_blob_kzg_proof` of Ethereum's consensus specification, over a [`SetupTable`].

use std::sync::LazyLock;

use eip4844::{TrustedSetup, constants::FIELD_ELEMENTS_PER_BLOB};
use ekzg_bls12_381::{Scalar, reduce_bytes_to_scalar_bias};
use ekzg_polynomial::domain::Domain;
use ekzg_serialization::deserialize_blob_to_scalars;
use sha2::{Digest as _, Sha256};

use crate::{Blob, KzgError, Point, setup_table::SetupTable};

static TABLE: LazyLock<SetupTable> =
    LazyLock::new(|| SetupTable::of(&TrustedSetup::default().g1_monomial));
static DOMAIN: LazyLock<Domain> = LazyLock::new(|| Domain::new(FIELD_ELEMENTS_PER_BLOB));

/// Commitment of a blob.
///
/// # Errors
/// [`KzgError::Malformed`] when an element of the blob is none.
pub fn commit(blob: &Blob) -> Result<Point, KzgError> {
    Ok(commit_to(&polynomial(blob)?))
}

/// Commitment of a blob and its proof.
///
/// # Errors
/// As [`commit`].
pub fn commit_and_prove(blob: &Blob) -> Result<(Point, Point), KzgError> {
    let mut coefficients = polynomial(blob)?;
    let commitment = commit_to(&coefficients);
    // Divided by `x - z`, the first is the remainder and the others are the quotient.
    let z = challenge(blob, &commitment);
    for place in (1..coefficients.len()).rev() {
        let carry = coefficients[place] * z;
        coefficients[place - 1] += carry;
    }
    Ok((commitment, commit_to(&coefficients[1..])))
}

fn commit_to(coefficients: &[Scalar]) -> Point {
    TABLE.sum(coefficients).to_compressed().into()
}

/// Its coefficients, lowest first. A blob has the values at the roots of one, with the bits of their numbers reversed.
fn polynomial(blob: &Blob) -> Result<Vec<Scalar>, KzgError> {
    let values = deserialize_blob_to_scalars(&blob.0).map_err(eip4844::Error::from)?;
    let unused_bits = usize::BITS - FIELD_ELEMENTS_PER_BLOB.ilog2();
    let in_order = (0..values.len()).map(|root| values[root.reverse_bits() >> unused_bits]);
    Ok(DOMAIN.ifft_scalars(in_order.collect()).0)
}

fn challenge(blob: &Blob, commitment: &Point) -> Scalar {
    let hash = Sha256::new_with_prefix("FSBLOBVERIFY_V1_")
        .chain_update((FIELD_ELEMENTS_PER_BLOB as u128).to_be_bytes())
        .chain_update(blob)
        .chain_update(commitment);
    reduce_bytes_to_scalar_bias(hash.finalize().into())
}

#[cfg(test)]
mod tests {
    use alloy_primitives::keccak256;

    use super::*;
    use crate::BLOBS;

    #[test]
    fn commitments_and_proofs_are_those_of_the_library() {
        let any = |place: u64| reduce_bytes_to_scalar_bias(keccak256(place.to_be_bytes()).0);
        let kinds: [&dyn Fn(u64) -> Scalar; 6] = [
            &any,
            &|_| Scalar::from(0),
            &|_| -Scalar::from(1),
            // All coefficients are equal, so few buckets get all points.
            &|place| Scalar::from(u64::from(place == 0)),
            &|place| any(place % 2),
            &|place| any(place.min(100)),
        ];
        for element in kinds {
            let mut blob = Blob::ZERO;
            for (place, bytes) in (0..).zip(blob.0.as_chunks_mut().0) {
                *bytes = element(place).to_bytes_be();
            }
            let commitment = BLOBS.blob_to_kzg_commitment(&blob.0).unwrap();
            let proof = BLOBS.compute_blob_kzg_proof(&blob.0, &commitment).unwrap();
            assert_eq!(commit_and_prove(&blob), Ok((commitment.into(), proof.into())));
        }
    }
}
