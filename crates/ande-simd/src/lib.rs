//! The switch between ANDE's own SIMD cryptography and the reference libraries.
//!
//! `ande-ecdsa`, `ande-keccak` and `ande-kzg` share one switch for the whole process, because a CPU
//! or a compiler that miscomputes one primitive cannot be trusted with the others. The switch only
//! goes from on to off.
//!
//! Each primitive runs a known-answer [`SelfTest`] before its first use, and calls
//! [`report_mismatch`] when a result differs from its reference library. Both turn the switch off
//! on a wrong result. [`disable`] turns it off for the setting `crypto.simd = false`. [`Backend`]
//! names the instruction set that a primitive uses.

use std::{
    panic::catch_unwind,
    sync::{
        Once,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
};

static ENABLED: AtomicBool = AtomicBool::new(true);
static MISMATCHES: AtomicU64 = AtomicU64::new(0);

/// The instructions that a primitive uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Backend {
    /// None of ANDE's SIMD code.
    Scalar,
    /// AVX2 with FMA.
    Avx2,
    /// AVX-512.
    Avx512,
    /// AVX-512 with 52-bit integer multiplication.
    Avx512Ifma,
}

impl Backend {
    /// Every backend.
    pub const ALL: [Self; 4] = [Self::Scalar, Self::Avx2, Self::Avx512, Self::Avx512Ifma];

    /// The name in logs and metrics.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Scalar => "scalar",
            Self::Avx2 => "avx2",
            Self::Avx512 => "avx512",
            Self::Avx512Ifma => "avx512-ifma",
        }
    }
}

/// Whether the switch is still on.
#[must_use]
pub fn is_enabled() -> bool {
    ENABLED.load(Relaxed)
}

/// Makes every primitive use its reference library until the process exits.
pub fn disable() {
    ENABLED.store(false, Relaxed);
}

/// Counts and logs a wrong result of `primitive`, and [disables](disable) all SIMD code.
pub fn report_mismatch(primitive: &str) {
    disable();
    MISMATCHES.fetch_add(1, Relaxed);
    tracing::error!(
        primitive,
        "optimized cryptography gave a wrong result, falling back to the reference libraries; \
         restart the node with crypto.simd = false and report this"
    );
}

/// Number of wrong results since the process started.
#[must_use]
pub fn mismatches() -> u64 {
    MISMATCHES.load(Relaxed)
}

/// A known-answer test that must pass before the first use of a primitive's SIMD code.
#[derive(Debug)]
pub struct SelfTest {
    primitive: &'static str,
    passes: fn() -> bool,
    once: Once,
}

impl SelfTest {
    /// `passes` must call the SIMD code directly, not through [`allows_simd`](Self::allows_simd).
    #[must_use]
    pub const fn new(primitive: &'static str, passes: fn() -> bool) -> Self {
        Self { primitive, passes, once: Once::new() }
    }

    /// Whether the SIMD code may run. The first call runs the test, unless the switch is already off.
    /// A test that fails or panics is [reported](report_mismatch).
    #[must_use]
    pub fn allows_simd(&self) -> bool {
        if is_enabled() {
            self.once.call_once(|| {
                if !catch_unwind(self.passes).unwrap_or(false) {
                    report_mismatch(self.primitive);
                }
            });
        }
        is_enabled()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_self_test_runs_once_and_its_panic_disables_every_primitive() {
        static RUNS: AtomicU64 = AtomicU64::new(0);
        let passes = || RUNS.fetch_add(1, Relaxed) == 0;
        let healthy = SelfTest::new("healthy", passes);
        assert!(healthy.allows_simd() && healthy.allows_simd());

        assert!(!SelfTest::new("broken", || panic!("division by zero")).allows_simd());
        assert!(!healthy.allows_simd());
        assert!(!SelfTest::new("late", passes).allows_simd());
        assert_eq!((RUNS.load(Relaxed), mismatches()), (1, 1));
    }
}
