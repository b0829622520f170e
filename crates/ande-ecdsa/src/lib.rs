//! Recovers the signers of secp256k1 ECDSA signatures, eight at a time with SIMD.
//!
//! A recovery takes tens of microseconds, more than everything else that a node does with a simple
//! transaction. With AVX2 this crate needs half the time per signature, and less with AVX-512.
//!
//! * [`Signed::recover`] recovers one signer with libsecp256k1, the reference implementation.
//! * [`recover_all`] recovers a list with one signature in each SIMD lane. It uses a precomputed
//!   table for the generator, the GLV endomorphism with Joye-Tunstall regular recoding for the
//!   other scalar multiplication, and Montgomery's batch inversion.
//! * [`recover_with_hints`] also returns a [`Hint`] for each signature, which a node can gossip
//!   with the transaction. [`confirm_all`] checks a list of hints by batch verification, which is
//!   faster than recovery: it tests a random linear combination with 128-bit weights in one
//!   multi-scalar multiplication (Pippenger's method). Hints need not be trusted.
//!
//! # Invariants
//!
//! Results must equal those of libsecp256k1, and signatures with a high `s` are rejected (EIP-2).
//! The SIMD code must pass a known-answer test before its first use. libsecp256k1 recovers every
//! signature for which the SIMD code finds no signer, and checks a random sample of the others.
//! After a mismatch, or when [`ande_simd`] is switched off, libsecp256k1 does all the work.

#[cfg_attr(not(target_arch = "x86_64"), path = "no_lanes.rs")]
mod lanes;
mod self_test;

use alloy_primitives::{Address, B256, Signature, U256, uint};
use ande_simd::{Backend, SelfTest};
use secp256k1::{
    Message, SECP256K1,
    ecdsa::{RecoverableSignature, RecoveryId},
};

/// Number of signatures that the SIMD code processes at the same time.
pub const LANES: usize = 8;
/// Number of signatures that are recovered together and share their inversions. The points of more
/// signatures would not fit in the CPU cache.
pub const AT_ONCE: usize = 64;

/// libsecp256k1 checks one in this many of the signers that the SIMD code recovers or confirms.
const SAMPLE_INTERVAL: usize = 64;
/// The name of this crate's primitive in logs.
const PRIMITIVE: &str = "ecdsa";
static SELF_TEST: SelfTest = SelfTest::new(PRIMITIVE, self_test::passes);

/// The largest `s` that is not malleable (EIP-2).
const HALF_ORDER: U256 =
    uint!(0x7fffffffffffffffffffffffffffffff5d576e7357a4501ddfe92f46681b20a0_U256);

/// A signature with the digest that it signs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Signed {
    /// 32 bytes that were signed.
    pub digest: B256,
    /// `r`, `s` and the parity of the point that `r` stands for.
    pub signature: Signature,
}

impl Signed {
    /// Recovers the signer. Returns `None` if the signature is invalid or `s` is in the upper half
    /// of the group order.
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

/// Returns the result of [`Signed::recover`] for each signature, in order. Lists are fastest when
/// their length is a multiple of [`LANES`].
#[must_use]
pub fn recover_all(signed: &[Signed]) -> Vec<Option<Address>> {
    recover_with_hints(signed).into_iter().map(|found| found.map(|(signer, _)| signer)).collect()
}

/// The intermediate results of a recovery: `x` and `y` of the public key, and `y` of the point `R`,
/// 32 bytes each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hint(pub [u8; Self::BYTES]);

impl Hint {
    /// The length of a hint.
    pub const BYTES: usize = 96;
    /// Minimum list length for batch verification. Shorter lists are recovered about as fast.
    pub const FEWEST: usize = 32;

    /// Whether this process makes and confirms hints.
    #[must_use]
    pub fn is_supported() -> bool {
        backend() != Backend::Scalar
    }
}

/// Works like [`recover_all`], and adds a hint for each signer that the SIMD code recovered.
#[must_use]
pub fn recover_with_hints(signed: &[Signed]) -> Vec<Option<(Address, Option<Hint>)>> {
    let by_simd = SELF_TEST.allows_simd().then(|| lanes::recover_all(signed)).filter(|found| {
        let signers = signed.iter().zip(found);
        passes_spot_check(signers.filter_map(|(signed, found)| Some((signed, (*found)?.0))))
    });
    let found = signed.iter().zip(by_simd.unwrap_or_else(|| vec![None; signed.len()]));
    let found = found.map(|(signed, found)| match found {
        Some((signer, hint)) => Some((signer, Some(hint))),
        // The signature is a rare edge case or invalid, or SIMD is off.
        None => Some((signed.recover()?, None)),
    });
    found.collect()
}

/// Returns the signers by batch verification, if all hints are correct. Hints may come from anyone:
/// a wrong one passes with a probability of 2⁻¹²⁸.
///
/// `None` says nothing about the signatures, which must then be recovered. It means that a hint is
/// wrong, the list is too short, SIMD is unavailable or switched off, or keys or nonces in the list
/// are related.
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
