//! The curve in vectors: eight numbers or points at once, one in each lane.

mod buckets;
mod confirmation;
mod curve;
mod equation;
mod factors;
mod field;
mod generator;
mod inversion;
mod multiples;
mod recovery;
mod simd;
#[cfg(test)]
mod test_support;
mod words;

use alloy_primitives::Address;
use ande_keccak::hash_all;
use ande_simd::Backend;
use pulp::x86::V3;

use self::simd::{Float, Ifma};
use crate::{Hint, LANES, Signed};

/// What a function gives with the best vectors of this processor, if it has any.
macro_rules! with_vectors {
    ($function:path, $list:expr) => {
        Ifma::try_new()
            .map(|simd| $function(simd, $list))
            .or_else(|| Float::try_new().map(|simd| $function(simd, $list)))
            .or_else(|| V3::try_new().map(|simd| $function(simd, $list)))
    };
}

/// The best backend of this CPU.
pub(crate) fn backend() -> Backend {
    if Ifma::is_available() {
        Backend::Avx512Ifma
    } else if Float::is_available() {
        Backend::Avx512
    } else if V3::is_available() {
        Backend::Avx2
    } else {
        Backend::Scalar
    }
}

/// The accounts that signed, in order, as far as they were found here: none on other processors, and
/// none of a few signatures at the end that are better recovered one by one.
pub(crate) fn recover_all(signed: &[Signed]) -> Vec<Option<(Address, Hint)>> {
    let found = with_vectors!(recovery::hints, signed).unwrap_or_else(|| vec![None; signed.len()]);
    let mut accounts = accounts(found.iter().flatten()).into_iter();
    found.into_iter().map(|hint| hint.and_then(|hint| Some((accounts.next()?, hint)))).collect()
}

/// See [`crate::confirm_all`].
pub(crate) fn confirm_all(hinted: &[(Signed, Hint)]) -> Option<Vec<Address>> {
    let are_right = with_vectors!(confirmation::are_right, hinted)?;
    are_right.then(|| accounts(hinted.iter().map(|(_, hint)| hint)))
}

fn accounts<'a>(hints: impl Iterator<Item = &'a Hint>) -> Vec<Address> {
    let mut hashes = hash_all(hints.map(|Hint(hint)| &hint[..64]));
    if ande_failpoint::corrupts("simd-ecdsa") {
        hashes.iter_mut().for_each(|hash| hash[31] ^= 1);
    }
    hashes.into_iter().map(Address::from_word).collect()
}
