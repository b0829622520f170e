//! `blob_to_kzg_commitment` and `compute_blob_kzg_proof` of Ethereum's consensus specification, over a [`SetupTable`].

use std::sync::LazyLock;

use eip4844::constants::FIELD_ELEMENTS_PER_BLOB;
use ekzg_bls12_381::{Scalar, reduce_bytes_to_scalar_bias};
use pulp::Arch;
use sha2::{Digest as _, Sha256};

use crate::{
    Blob, KzgError, Point, Proved, cells,
    polynomial::{SETUP, coefficients},
    setup_table::SetupTable,
};

/// 7.5 MiB.
static TABLE: LazyLock<SetupTable<13>> =
    LazyLock::new(|| SetupTable::of(SETUP.g1_monomial.iter().map(Into::into)));

/// Makes the tables of [`commit_and_prove`] now, unless they are there.
pub(crate) fn make_tables(with_cells: bool) {
    LazyLock::force(&TABLE);
    if with_cells {
        LazyLock::force(&cells::WEIGHTS);
    }
}

pub(crate) fn commit(arch: Arch, blob: &Blob) -> Result<Point, KzgError> {
    Ok(commit_to(arch, &coefficients(blob)?))
}

/// Commitment of a blob and its proof, and if asked for those of its cells.
pub(crate) fn commit_and_prove(
    arch: Arch,
    blob: &Blob,
    with_cells: bool,
) -> Result<Proved, KzgError> {
    let mut coefficients = coefficients(blob)?;
    let (commitment, cells) = match with_cells {
        true => cells::commit_and_prove(arch, &coefficients),
        false => (commit_to(arch, &coefficients), Vec::new()),
    };
    // Divided by `x - z`, the first is the remainder and the others are the quotient.
    let z = challenge(blob, &commitment);
    for place in (1..coefficients.len()).rev() {
        let carry = coefficients[place] * z;
        coefficients[place - 1] += carry;
    }
    Ok(Proved { commitment, proof: commit_to(arch, &coefficients[1..]), cells })
}

fn commit_to(arch: Arch, coefficients: &[Scalar]) -> Point {
    let sum = TABLE.sums(arch, &[coefficients.iter().copied().enumerate().collect()])[0];
    let sum = if ande_failpoint::corrupts("simd-kzg") { -sum } else { sum };
    sum.to_compressed().into()
}

fn challenge(blob: &Blob, commitment: &Point) -> Scalar {
    let hash = Sha256::new_with_prefix("FSBLOBVERIFY_V1_")
        .chain_update((FIELD_ELEMENTS_PER_BLOB as u128).to_be_bytes())
        .chain_update(blob)
        .chain_update(commitment);
    reduce_bytes_to_scalar_bias(hash.finalize().into())
}

#[cfg(test)]
mod tests;
