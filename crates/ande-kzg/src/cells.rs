//! The proofs of all cells of a blob (EIP-7594).
//!
//! A cell has the values of the blob's polynomial where `x^64` is one root of one, `z`. Write the polynomial as the sum of
//! `x^i · f_i(x^64)`, and let `w_i(y)` be the sum of the setup's points `64t + i`, each divided by `y^(t + 1)`. The proof is the
//! value at `z` of the sum of all `f_i(y) · w_i(y)`, without its negative powers. The coefficient of `1/y` is the commitment.

use std::sync::LazyLock;

use eip4844::constants::FIELD_ELEMENTS_PER_BLOB;
use ekzg_bls12_381::{G1Projective, Scalar, g1_batch_normalize, traits::Group as _};
use ekzg_polynomial::domain::Domain;
use ekzg_serialization::constants::{
    CELLS_PER_EXT_BLOB as CELLS, FIELD_ELEMENTS_PER_CELL as PARTS,
};
use pulp::Arch;

use crate::{
    Point,
    polynomial::{SETUP, bit_reversed},
    setup_table::SetupTable,
};

/// Coefficients of an `f_i`.
const POWERS: usize = FIELD_ELEMENTS_PER_BLOB / PARTS;

static ROOTS: LazyLock<Domain> = LazyLock::new(|| Domain::new(CELLS));
/// Each `w_i` at each root: 20 MiB.
pub(crate) static WEIGHTS: LazyLock<SetupTable<10>> = LazyLock::new(|| {
    SetupTable::of((0..PARTS).flat_map(|part| {
        let mut powers = vec![G1Projective::identity(); CELLS - POWERS];
        powers
            .extend(SETUP.g1_monomial[part..].iter().step_by(PARTS).rev().map(G1Projective::from));
        ROOTS.fft_g1(powers)
    }))
});

/// The commitment of a polynomial, and the proofs of its cells.
pub(crate) fn commit_and_prove(arch: Arch, coefficients: &[Scalar]) -> (Point, Vec<Point>) {
    let mut terms = vec![Vec::new(); CELLS];
    for part in 0..PARTS {
        // The values at the inverse roots, divided by their number. So the plain transformation gives coefficients, and no
        // point is divided.
        let values =
            ROOTS.ifft_scalars(coefficients[part..].iter().step_by(PARTS).copied().collect());
        for (root, value) in values.iter().enumerate() {
            terms[root].push((part * CELLS + (CELLS - root) % CELLS, *value));
        }
    }
    let powers = ROOTS.fft_g1(WEIGHTS.sums(arch, &terms));
    let proofs = g1_batch_normalize(&ROOTS.fft_g1(powers[..POWERS].to_vec()));
    let proofs = bit_reversed(&proofs).map(|proof| proof.to_compressed().into());
    (powers[CELLS - 1].to_compressed().into(), proofs.collect())
}
