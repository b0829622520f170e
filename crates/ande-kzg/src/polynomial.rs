//! The polynomial of a blob, and the points that stand for its powers.

use std::sync::LazyLock;

use eip4844::{TrustedSetup, constants::FIELD_ELEMENTS_PER_BLOB};
use ekzg_bls12_381::Scalar;
use ekzg_polynomial::domain::Domain;
use ekzg_serialization::deserialize_blob_to_scalars;

use crate::{Blob, KzgError};

/// Ethereum's public setup, lowest power first.
pub(crate) static SETUP: LazyLock<TrustedSetup> = LazyLock::new(TrustedSetup::default);
static ROOTS: LazyLock<Domain> = LazyLock::new(|| Domain::new(FIELD_ELEMENTS_PER_BLOB));

/// Lowest first. A blob has the values at the roots of one.
pub(crate) fn coefficients(blob: &Blob) -> Result<Vec<Scalar>, KzgError> {
    let values = deserialize_blob_to_scalars(&blob.0).map_err(eip4844::Error::from)?;
    Ok(ROOTS.ifft_scalars(bit_reversed(&values).copied().collect()).0)
}

/// Between the order of the roots and that of Ethereum's specification.
pub(crate) fn bit_reversed<T>(all: &[T]) -> impl Iterator<Item = &T> {
    let unused_bits = usize::BITS - all.len().ilog2();
    (0..all.len()).map(move |place| &all[place.reverse_bits() >> unused_bits])
}
