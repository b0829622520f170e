//! Callers get the right hashes although the SIMD code computes wrong ones.
//!
//! The switch belongs to the process, so these tests need nextest. They also need a CPU with AVX2.
#![cfg(target_arch = "x86_64")]

use alloy_primitives::keccak256;
use ande_keccak::{backend, hash_all};
use ande_simd::{Backend, mismatches};

fn hashes_are_right() -> bool {
    hash_all([&b"input"[..]; 8]) == [keccak256("input"); 8]
}

#[test]
fn the_self_test_finds_a_fault_before_the_first_hash() {
    ande_failpoint::arm("simd-keccak", "corrupt");
    assert!(hashes_are_right());
    assert_eq!((backend(), mismatches()), (Backend::Scalar, 1));
}

#[test]
fn disabled_simd_does_not_run() {
    assert_ne!(backend(), Backend::Scalar);
    ande_failpoint::arm("simd-keccak", "corrupt");
    assert!(!hashes_are_right(), "SIMD is in use");
    ande_simd::disable();
    assert!(hashes_are_right());
    assert_eq!((backend(), mismatches()), (Backend::Scalar, 0));
}
