//! Tests the SIMD cryptography at start, and exports which implementations are in use.

use ande_simd::Backend;
use ande_telemetry::{CryptoBackendLabels, Metrics};
use tracing::info;

/// Runs the known-answer tests of ECDSA and Keccak and logs the outcome. KZG tests itself at its
/// first use.
pub(super) fn self_test() {
    let [ecdsa, keccak, kzg] = backends().map(|(_, backend)| backend.name());
    info!(ecdsa, keccak, kzg, mismatches = ande_simd::mismatches(), "cryptographic backends");
}

/// Updates the metrics: a mismatch changes the backends while the node runs.
pub(super) fn export(metrics: &Metrics) {
    metrics.crypto_mismatches.raise_to(ande_simd::mismatches());
    for (primitive, in_use) in backends() {
        let labels = |backend: Backend| CryptoBackendLabels::new(primitive, backend.name());
        metrics.crypto_backend.set(&labels(in_use), 1);
        for unused in Backend::ALL.into_iter().filter(|backend| *backend != in_use) {
            metrics.crypto_backend.remove(&labels(unused));
        }
    }
}

fn backends() -> [(&'static str, Backend); 3] {
    let all = [
        ("ecdsa", ande_ecdsa::backend()),
        ("keccak", ande_keccak::backend()),
        ("kzg", ande_kzg::backend()),
    ];
    // A failed test also switches off the primitives that were asked before it.
    if ande_simd::is_enabled() { all } else { all.map(|(name, _)| (name, Backend::Scalar)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mismatch_replaces_the_exported_backends() {
        let metrics = Metrics::new();
        export(&metrics);
        let before =
            backends().map(|(name, backend)| CryptoBackendLabels::new(name, backend.name()));
        assert!(before.iter().all(|labels| metrics.crypto_backend.get(labels) == 1));
        assert_eq!(metrics.crypto_mismatches.get(), 0);

        ande_ecdsa::report_mismatch();
        export(&metrics);
        for primitive in ["ecdsa", "keccak", "kzg"] {
            let exported = Backend::ALL.map(|backend| {
                metrics.crypto_backend.get(&CryptoBackendLabels::new(primitive, backend.name()))
            });
            assert_eq!(exported, [1, 0, 0, 0], "{primitive}");
        }
        assert_eq!(metrics.crypto_mismatches.get(), 1);
    }
}
