//! The HTTPS listener of a testnet's load balancer.

use std::{net::SocketAddr, path::Path};

use ande_haproxy::Tls;
use eyre::Result;

use super::{certificate::self_signed, parameters::SECRETS_DIR};
use crate::files::write_public;

/// File with the certificate chain and the private key, in [`SECRETS_DIR`].
pub(super) const KEY_FILE: &str = "tls.pem";
/// File with the generated certificate alone, for clients.
const CERTIFICATE_FILE: &str = "certificate.pem";

/// Returns the listener in the load balancer's container.
pub(super) fn listener() -> Tls {
    Tls { bind: SocketAddr::from(([0, 0, 0, 0], 8443)), certs: format!("/run/secrets/{KEY_FILE}") }
}

/// Creates a certificate unless the testnet has one, which may be the operator's own.
pub(super) fn create_certificate(dir: &Path) -> Result<()> {
    let file = dir.join(SECRETS_DIR).join(KEY_FILE);
    if file.try_exists()? {
        return Ok(());
    }
    let certificate = self_signed()?;
    // The key comes last, so that an interrupted run starts over.
    write_public(&dir.join(CERTIFICATE_FILE), &certificate.public)?;
    Ok(ande_signing::keys::write_secret(&file, &(certificate.public + &certificate.key))?)
}

/// Returns the lines of `compose.env` that turn HTTPS on.
pub(super) fn variables(dir: &Path) -> Result<String> {
    let file = dir.canonicalize()?.join(SECRETS_DIR).join(KEY_FILE);
    Ok(format!("ANDE_HTTPS_PORT=443\nANDE_TLS_FILE={}\n", file.display()))
}
