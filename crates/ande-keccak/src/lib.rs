//! Computes Keccak-256 of many inputs at once with SIMD.
//!
//! A transaction is hashed many times on its way into a block: for its hash, its signature and
//! three tries. This crate runs one Keccak sponge in each SIMD lane (multi-buffer hashing): eight
//! with AVX-512 and four with AVX2. A lane that finishes takes the next input.
//!
//! * [`hash_all`] and [`hash_encoded`] hash the items of a list.
//! * [`ordered_root`] computes the Merkle Patricia trie root of a list, such as a block's
//!   transactions or receipts, by hashing one trie level at a time.
//!
//! The SIMD code must pass a known-answer test before its first use. On other CPUs, and when
//! [`ande_simd`] is switched off, every function uses alloy's Keccak on one input at a time.

#[cfg(target_arch = "x86_64")]
mod lanes;
mod list;
mod ordered_trie;
#[cfg(target_arch = "x86_64")]
mod simd;

use ande_simd::Backend;
pub use list::{hash_all, hash_encoded};
pub use ordered_trie::ordered_root;

/// The backend in use. Runs the known-answer test if it has not run yet.
#[must_use]
pub fn backend() -> Backend {
    #[cfg(target_arch = "x86_64")]
    return lanes::backend();
    #[cfg(not(target_arch = "x86_64"))]
    Backend::Scalar
}

#[cfg(test)]
mod tests {
    /// The reason stands beside the setting, in the `Cargo.toml` of the workspace.
    #[test]
    fn development_builds_have_no_debug_assertions_here() {
        assert!(!std::hint::black_box(cfg!(debug_assertions)));
    }
}
