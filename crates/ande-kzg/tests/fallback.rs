//! Callers get the right commitments and proofs although ANDE's prover computes wrong ones.
//!
//! The switch belongs to the process, so these tests need nextest.

use ande_kzg::{Blob, backend, commit, commit_and_prove, verify};
use ande_simd::{Backend, mismatches};

fn blob() -> Blob {
    let mut blob = Blob::ZERO;
    blob[1..9].copy_from_slice(b"any data");
    blob
}

fn break_prover() {
    ande_failpoint::arm("simd-kzg", "corrupt");
}

#[test]
fn a_wrong_proof_is_replaced_by_that_of_the_reference_prover() {
    let right = commit_and_prove(&blob(), true).unwrap();
    assert_eq!(mismatches(), 0);
    break_prover();
    let proved = commit_and_prove(&blob(), true).unwrap();
    assert_eq!(verify(&[blob()], &[proved.commitment], &[proved.proof]), Ok(()));
    assert_eq!((proved, backend(), mismatches()), (right, Backend::Scalar, 1));
}

#[test]
fn the_self_test_finds_a_fault_before_the_first_commitment() {
    break_prover();
    let commitment = commit(&blob()).unwrap();
    assert_eq!((backend(), mismatches()), (Backend::Scalar, 1));
    let proof = commit_and_prove(&blob(), false).unwrap().proof;
    assert_eq!(verify(&[blob()], &[commitment], &[proof]), Ok(()));
}

#[test]
fn a_disabled_prover_does_not_run() {
    break_prover();
    ande_simd::disable();
    let proof = commit_and_prove(&blob(), false).unwrap().proof;
    assert_eq!(verify(&[blob()], &[commit(&blob()).unwrap()], &[proof]), Ok(()));
    assert_eq!((backend(), mismatches()), (Backend::Scalar, 0));
}
