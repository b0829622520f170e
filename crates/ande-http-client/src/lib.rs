//! The cryptography of TLS, chosen once for the process: ring. HTTP clients are built without a provider
//! of their own, since the usual one is a second library in C.

use std::sync::Once;

/// Makes clients that speak TLS possible. Whoever makes one calls this first; again it does nothing.
pub fn install() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        // Fails only when another part of the process chose one before, which serves as well.
        let _ = rustls::crypto::ring::default_provider().install_default();
    });
}
