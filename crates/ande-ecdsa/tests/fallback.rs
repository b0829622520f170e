//! Callers get the right signers although the SIMD code computes wrong ones.
//!
//! The switch belongs to the process, so these tests need nextest. They also need a CPU with AVX2.
#![cfg(target_arch = "x86_64")]
#![allow(clippy::unwrap_used)]

use alloy_primitives::{Address, keccak256};
use ande_ecdsa::{Hint, Signed, backend, confirm_all, recover_all, recover_with_hints};
use ande_simd::{Backend, mismatches};
use k256::ecdsa::SigningKey;

/// Lists of this length always have a sampled signer.
const SAMPLED: u8 = 64;

fn signatures(count: u8) -> (Vec<Signed>, Vec<Address>) {
    let sign = |seed: u8| {
        let digest = keccak256([seed]);
        let key = SigningKey::from_slice(keccak256(digest).as_slice()).unwrap();
        let signature = key.sign_prehash_recoverable(digest.as_slice()).unwrap().into();
        (Signed { digest, signature }, Address::from_private_key(&key))
    };
    (0..count).map(sign).unzip()
}

fn with_hints(signed: &[Signed]) -> Vec<(Signed, Hint)> {
    let found = signed.iter().zip(recover_with_hints(signed));
    found.filter_map(|(signed, found)| Some((*signed, found?.1?))).collect()
}

fn break_simd() {
    ande_failpoint::arm("simd-ecdsa", "corrupt");
}

fn break_simd_after_the_self_test() {
    assert_ne!(backend(), Backend::Scalar);
    break_simd();
}

#[test]
fn healthy_simd_stays_in_use_after_wrong_hints() {
    let (signed, signers) = signatures(SAMPLED);
    let mut hinted = with_hints(&signed);
    assert_eq!(confirm_all(&hinted).as_ref(), Some(&signers));
    hinted[0].1 = hinted[1].1;
    assert_eq!(confirm_all(&hinted), None);
    assert!(Hint::is_supported());
    assert_eq!(mismatches(), 0);
}

#[test]
fn disabled_simd_does_not_run() {
    let (signed, signers) = signatures(SAMPLED);
    let hinted = with_hints(&signed);
    break_simd();
    ande_simd::disable();
    assert_eq!(
        recover_with_hints(&signed),
        Vec::from_iter(signers.iter().map(|it| Some((*it, None))))
    );
    assert_eq!(confirm_all(&hinted), None);
    assert_eq!((backend(), Hint::is_supported(), mismatches()), (Backend::Scalar, false, 0));
}

#[test]
fn the_self_test_finds_a_fault_before_the_first_recovery() {
    break_simd();
    assert_eq!((backend(), mismatches()), (Backend::Scalar, 1));
    let (signed, signers) = signatures(8);
    assert_eq!(recover_all(&signed), Vec::from_iter(signers.into_iter().map(Some)));
}

#[test]
fn the_sample_finds_a_wrong_recovery_and_the_whole_list_is_recovered_again() {
    let (signed, signers) = signatures(SAMPLED);
    break_simd_after_the_self_test();
    let right =
        recover_all(&signed).into_iter().zip(signers).filter(|(found, it)| *found == Some(*it));
    assert_eq!((right.count(), backend(), mismatches()), (SAMPLED.into(), Backend::Scalar, 1));
}

#[test]
fn the_sample_finds_a_wrong_confirmation() {
    let hinted = with_hints(&signatures(SAMPLED).0);
    break_simd_after_the_self_test();
    let is_confirmed = confirm_all(&hinted).is_some();
    assert_eq!((is_confirmed, backend(), mismatches()), (false, Backend::Scalar, 1));
}
