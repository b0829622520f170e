//! `blob_to_kzg_commitment` and `compute_blob_kzg_proof` of Ethereum's consensus specification, over a [`SetupTable`].

use std::sync::LazyLock;

use eip4844::constants::FIELD_ELEMENTS_PER_BLOB;
use ekzg_bls12_381::{Scalar, reduce_bytes_to_scalar_bias};
use sha2::{Digest as _, Sha256};

use crate::{
    Blob, KzgError, Point, cells,
    polynomial::{SETUP, coefficients},
    setup_table::SetupTable,
};

/// 7.5 MiB.
static TABLE: LazyLock<SetupTable<13>> =
    LazyLock::new(|| SetupTable::of(SETUP.iter().map(Into::into)));

/// What is sent along with a blob.
#[derive(Debug, PartialEq, Eq)]
pub struct Proved {
    /// Its hash names the blob.
    pub commitment: Point,
    /// For [`verify`](crate::verify).
    pub proof: Point,
    /// The proofs of all cells, as transactions of EIP-7594 carry them.
    pub cells: Vec<Point>,
}

/// Makes the tables of [`commit_and_prove`] now, unless they are there.
pub fn make_tables(with_cells: bool) {
    LazyLock::force(&TABLE);
    if with_cells {
        LazyLock::force(&cells::WEIGHTS);
    }
}

/// Commitment of a blob.
///
/// # Errors
/// [`KzgError::Malformed`] when an element of the blob is none.
pub fn commit(blob: &Blob) -> Result<Point, KzgError> {
    Ok(commit_to(&coefficients(blob)?))
}

/// Commitment of a blob and its proof, and if asked for those of its cells.
///
/// # Errors
/// As [`commit`].
pub fn commit_and_prove(blob: &Blob, with_cells: bool) -> Result<Proved, KzgError> {
    let mut coefficients = coefficients(blob)?;
    let (commitment, cells) = match with_cells {
        true => cells::commit_and_prove(&coefficients),
        false => (commit_to(&coefficients), Vec::new()),
    };
    // Divided by `x - z`, the first is the remainder and the others are the quotient.
    let z = challenge(blob, &commitment);
    for place in (1..coefficients.len()).rev() {
        let carry = coefficients[place] * z;
        coefficients[place - 1] += carry;
    }
    Ok(Proved { commitment, proof: commit_to(&coefficients[1..]), cells })
}

fn commit_to(coefficients: &[Scalar]) -> Point {
    TABLE.sums(&[coefficients.iter().copied().enumerate().collect()])[0].to_compressed().into()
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
    use rust_eth_kzg::DASContext;

    use super::*;
    use crate::BLOBS;

    #[test]
    fn commitments_and_proofs_are_those_of_the_library() {
        let any = |place: u64| reduce_bytes_to_scalar_bias(keccak256(place.to_be_bytes()).0);
        let kinds: [&dyn Fn(u64) -> Scalar; 7] = [
            &any,
            &|_| Scalar::from(0),
            &|_| -Scalar::from(1),
            // All coefficients are equal, so few buckets get all points.
            &|place| Scalar::from(u64::from(place == 0)),
            &|place| any(place % 2),
            &|place| any(place / 64),
            &|place| any(place.min(100)),
        ];
        let library = DASContext::default();
        for element in kinds {
            let mut blob = Blob::ZERO;
            for (place, bytes) in (0..).zip(blob.0.as_chunks_mut().0) {
                *bytes = element(place).to_bytes_be();
            }
            let commitment = BLOBS.blob_to_kzg_commitment(&blob.0).unwrap();
            let proof = BLOBS.compute_blob_kzg_proof(&blob.0, &commitment).unwrap();
            let (commitment, proof) = (commitment.into(), proof.into());
            let (_, cells) = library.compute_cells_and_kzg_proofs(&blob.0).unwrap();
            for (with_cells, cells) in [(false, vec![]), (true, cells.map(Point::from).to_vec())] {
                assert_eq!(
                    commit_and_prove(&blob, with_cells),
                    Ok(Proved { commitment, proof, cells })
                );
            }
        }
    }
}
