//! In place of `lanes` on other processors than x86: all is left to libsecp256k1.

use alloy_primitives::Address;
use ande_simd::Backend;

use crate::{Hint, Signed};

pub(crate) fn backend() -> Backend {
    Backend::Scalar
}

pub(crate) fn recover_all(signed: &[Signed]) -> Vec<Option<(Address, Hint)>> {
    vec![None; signed.len()]
}

pub(crate) fn confirm_all(_: &[(Signed, Hint)]) -> Option<Vec<Address>> {
    None
}
