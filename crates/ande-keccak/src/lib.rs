//! Keccak-256 of many inputs.
//!
//! A transfer is hashed many times on its way into a block: for its hash, its signature and three tries.
//! Processors with AVX-512 do eight at once, those with AVX2 four. On others, and when [`ande_simd`] is switched off,
//! every function here calls alloy's, one input after the other.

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
