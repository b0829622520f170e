//! The self-signed TLS certificate of a testnet's load balancer.

use std::time::{Duration, SystemTime};

use eyre::Result;
use rcgen::{CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair};

const DAY: Duration = Duration::from_secs(86_400);
/// Apple's clients reject a certificate that is valid for more than 825 days.
const VALID_DAYS: u32 = 800;
/// The names of this machine and of the load balancer's container.
const HOSTS: [&str; 4] = ["localhost", "127.0.0.1", "::1", "haproxy"];

/// A certificate and its private key, both as PEM.
pub(super) struct Certificate {
    pub(super) public: String,
    pub(super) key: String,
}

/// Creates a certificate for [`HOSTS`]. It is no certificate authority, so a client that trusts it
/// does not trust its key for any other host.
pub(super) fn self_signed() -> Result<Certificate> {
    let mut params = CertificateParams::new(HOSTS.map(String::from))?;
    params.distinguished_name.push(DnType::CommonName, "ANDE testnet");
    params.is_ca = IsCa::ExplicitNoCa;
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    // The certificate is also valid for a client whose clock is behind.
    let start = SystemTime::now() - DAY;
    (params.not_before, params.not_after) = (start.into(), (start + DAY * VALID_DAYS).into());
    let key = KeyPair::generate()?;
    Ok(Certificate { public: params.self_signed(&key)?.pem(), key: key.serialize_pem() })
}
