//! Who signed what with ECDSA on secp256k1.
//!
//! To find that out takes tens of microseconds, more than all else that a node does with a simple
//! transaction. Processors with AVX2 do it for eight signatures at once in half of the time each,
//! those with AVX-512 in less: see [`recover_all`]. Who is given the [`Hint`]s of that work needs still less: see [`confirm_all`].
//!
//! libsecp256k1 is the reference. It recovers every signature that the SIMD code finds no signer for, and checks a random
//! sample of the others. After a mismatch, or when [`ande_simd`] is switched off, it does all the work.

#[cfg_attr(not(target_arch = "x86_64"), path = "no_lanes.rs")]
mod lanes;
mod self_test;

use alloy_primitives::{Address, B256, Signature, U256, uint};
use ande_simd::{Backend, SelfTest};
use secp256k1::{
    Message, SECP256K1,
    ecdsa::{RecoverableSignature, RecoveryId},
};

/// Signatures that are worked on at the same time.
pub const LANES: usize = 8;
/// Signatures that are recovered together and share their inversions. The points of more would not stay in the processor's cache.
pub const AT_ONCE: usize = 64;

/// libsecp256k1 checks one in so many signers that the SIMD code recovers or confirms.
const SAMPLE_INTERVAL: usize = 64;
/// The name of this crate's primitive in logs.
const PRIMITIVE: &str = "ecdsa";
static SELF_TEST: SelfTest = SelfTest::new(PRIMITIVE, self_test::passes);

/// The largest `s` that is not malleable (EIP-2).
const HALF_ORDER: U256 =
    uint!(0x7fffffffffffffffffffffffffffffff5d576e7357a4501ddfe92f46681b20a0_U256);

/// A signature and what it is over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Signed {
    /// 32 bytes that were signed.
    pub digest: B256,
    /// `r`, `s` and the parity of the point that `r` stands for.
    pub signature: Signature,
}

impl Signed {
    /// The account that signed. None when nobody can have made this signature, or `s` is in the
    /// upper half.
    #[must_use]
    pub fn recover(&self) -> Option<Address> {
        if self.signature.s() > HALF_ORDER {
            return None;
        }
        let parity = if self.signature.v() { RecoveryId::One } else { RecoveryId::Zero };
        let bytes = self.signature.as_bytes();
        let signature = RecoverableSignature::from_compact(&bytes[..64], parity).ok()?;
        let key = SECP256K1.recover_ecdsa(&Message::from_digest(self.digest.0), &signature).ok()?;
        Some(Address::from_raw_public_key(&key.serialize_uncompressed()[1..]))
    }
}

/// What [`Signed::recover`] says of each, in order. Lists of a multiple of [`LANES`] are best.
#[must_use]
pub fn recover_all(signed: &[Signed]) -> Vec<Option<Address>> {
    recover_with_hints(signed).into_iter().map(|found| found.map(|(signer, _)| signer)).collect()
}

/// What a recovery finds: `x` and `y` of the signer's key, and `y` of the point that `r` stands for, 32 bytes each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hint(pub [u8; Self::BYTES]);

impl Hint {
    /// Its length.
    pub const BYTES: usize = 96;
    /// Fewer signers than this are recovered in about the time in which they are confirmed.
    pub const FEWEST: usize = 32;

    /// Whether this process makes and confirms hints.
    #[must_use]
    pub fn is_supported() -> bool {
        backend() != Backend::Scalar
    }
}

/// As [`recover_all`], with the hints of those that were recovered eight at once.
#[must_use]
pub fn recover_with_hints(signed: &[Signed]) -> Vec<Option<(Address, Option<Hint>)>> {
    let by_simd = SELF_TEST.allows_simd().then(|| lanes::recover_all(signed)).filter(|found| {
        let signers = signed.iter().zip(found);
        passes_spot_check(signers.filter_map(|(signed, found)| Some((signed, (*found)?.0))))
    });
    let found = signed.iter().zip(by_simd.unwrap_or_else(|| vec![None; signed.len()]));
    let found = found.map(|(signed, found)| match found {
        Some((signer, hint)) => Some((signer, Some(hint))),
        // That is rare, or wrong, or left to this.
        None => Some((signed.recover()?, None)),
    });
    found.collect()
}

/// What [`recover_all`] would say, if all hints are right. They may be anybody's: a wrong one passes with a chance of 2⁻¹²⁸.
///
/// None says nothing about the signatures, which must then be recovered: a hint is wrong, they are too few, SIMD is
/// unavailable or switched off, or keys or nonces in the list are related.
#[must_use]
pub fn confirm_all(hinted: &[(Signed, Hint)]) -> Option<Vec<Address>> {
    if hinted.len() < Hint::FEWEST || !SELF_TEST.allows_simd() {
        return None;
    }
    let signers = lanes::confirm_all(hinted)?;
    let signed = hinted.iter().map(|(signed, _)| signed);
    passes_spot_check(signed.zip(signers.iter().copied())).then_some(signers)
}

/// The backend in use. Runs the known-answer test if it has not run yet.
#[must_use]
pub fn backend() -> Backend {
    if SELF_TEST.allows_simd() { lanes::backend() } else { Backend::Scalar }
}

/// Reports a signer from this crate that differs from [`Signed::recover`]: counts and logs the mismatch, and switches all
/// SIMD code off.
pub fn report_mismatch() {
    ande_simd::report_mismatch(PRIMITIVE);
}

/// Systematic sampling from a secret random offset: no sender can choose a position that escapes the check.
fn sample<T>(items: impl Iterator<Item = T>) -> impl Iterator<Item = T> {
    items.skip(rand::random_range(0..SAMPLE_INTERVAL)).step_by(SAMPLE_INTERVAL)
}

/// Whether libsecp256k1 recovers the same signers for a [`sample`]. Reports a mismatch if not.
fn passes_spot_check<'a>(signers: impl Iterator<Item = (&'a Signed, Address)>) -> bool {
    let matches = sample(signers).all(|(signed, signer)| signed.recover() == Some(signer));
    if !matches {
        report_mismatch();
    }
    matches
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::{SAMPLE_INTERVAL, sample};

    /// A position is missed with a probability of less than 2⁻¹⁸⁰.
    #[test]
    fn the_sample_has_a_fixed_rate_and_reaches_every_position() {
        let (length, mut sampled) = (3 * SAMPLE_INTERVAL, BTreeSet::new());
        for _ in 0..8_192 {
            let positions: Vec<usize> = sample(0..length).collect();
            assert_eq!(positions.len(), 3);
            sampled.extend(positions);
        }
        assert_eq!(sampled.len(), length);
    }

    /// The reason stands beside the setting, in the `Cargo.toml` of the workspace.
    #[test]
    fn development_builds_have_no_debug_assertions_here() {
        assert!(!std::hint::black_box(cfg!(debug_assertions)));
    }
}
