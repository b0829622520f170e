//! Validates the `[celestia]` section and creates the client for the Celestia node.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use alloy_primitives::keccak256;
use ande_batcher::celestia::{BlobNamespace, CelestiaLayer, CelestiaOptions};
use ande_consensus_api::DataLayer;
use ande_primitives::Domain;
use ande_signing::keys::{KeyFileError, read_secret};
use tracing::info;
use zeroize::Zeroizing;

use super::OpenError;
use crate::{NodeConfig, celestia::RawCelestia, checker::Checker};

/// Validated settings for a Celestia node.
#[derive(Clone, Debug)]
pub struct CelestiaConfig {
    /// Connection settings, without the token.
    options: CelestiaOptions,
    /// The file with the auth token.
    token: Option<PathBuf>,
}

/// Validates the section. `domain` determines the default namespace.
pub(crate) fn check(
    checker: &mut Checker,
    raw: RawCelestia,
    domain: &Domain,
) -> Option<CelestiaConfig> {
    let namespace = match raw.namespace {
        None => namespace_of(domain),
        Some(text) => text.parse().unwrap_or_else(|error| {
            checker.problem(format!("celestia.namespace = \"{text}\": {error}"));
            namespace_of(domain)
        }),
    };
    if let Some(price) = raw.gas_price
        && !(price.is_finite() && price > 0.0)
    {
        checker.problem(format!("celestia.gas_price = {price} must be a number above 0"));
    }
    let request_timeout =
        checker.millis("celestia.request_timeout_ms", raw.request_timeout_ms, 100, 10_000);
    let submit_timeout =
        checker.millis("celestia.submit_timeout_ms", raw.submit_timeout_ms, 1_000, 600_000);
    let url = checker.required("celestia.url", raw.url);
    if url.is_empty() {
        return None;
    }
    let options = CelestiaOptions {
        url: checker.url("celestia.url", &url, "http://127.0.0.1:26658")?,
        token: None,
        namespace,
        gas_price: raw.gas_price,
        request_timeout,
        submit_timeout,
    };
    Some(CelestiaConfig { options, token: raw.token.map(|token| checker.path(token)) })
}

/// Derives the default namespace from the chain's signing domain, so that chains do not collide.
fn namespace_of(domain: &Domain) -> BlobNamespace {
    let name = [domain.separator().as_slice(), &domain.l2_chain_id().to_be_bytes()].concat();
    BlobNamespace::of_chain(keccak256(name))
}

/// Returns the effective namespace as text.
pub(crate) fn namespace(config: &CelestiaConfig) -> String {
    config.options.namespace.to_string()
}

/// Reads the auth token of the Celestia node, if a token file is configured.
///
/// # Errors
/// The token file cannot be used.
pub fn token(config: &NodeConfig) -> Result<Option<Zeroizing<String>>, KeyFileError> {
    let file = config.celestia.as_ref().and_then(|celestia| celestia.token.as_ref());
    file.map(|file| read_token(file)).transpose()
}

/// Creates the client for the configured DA layer, if any. Does not contact the Celestia node.
///
/// # Errors
/// No client can be built from the URL and the token.
pub fn open(
    config: &NodeConfig,
    token: Option<Zeroizing<String>>,
) -> Result<Option<Arc<dyn DataLayer>>, OpenError> {
    let Some(CelestiaConfig { options, .. }) = &config.celestia else { return Ok(None) };
    info!(
        namespace = %options.namespace,
        host = options.url.host_str(),
        "batches are read from Celestia"
    );
    let layer = CelestiaLayer::new(CelestiaOptions { token, ..options.clone() })
        .map_err(|error| OpenError(Box::new(error)))?;
    Ok(Some(Arc::new(layer)))
}

/// Reads the token of a Celestia node: printable characters without spaces.
///
/// # Errors
/// A [`KeyFileError`] that tells the operator what to fix.
fn read_token(path: &Path) -> Result<Zeroizing<String>, KeyFileError> {
    let text = read_secret(path)?;
    let token = text.trim();
    if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        let expected =
            "expected the token of the Celestia node, as `celestia light auth` prints it";
        return Err(KeyFileError::Format { path: path.into(), expected });
    }
    Ok(Zeroizing::new(token.to_owned()))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use alloy_primitives::Address;
    use ande_signing::keys::test_support::key_file;

    use super::*;
    use crate::checker::checked;

    #[test]
    fn a_token_is_one_word() {
        let (_dir, path) = key_file("eyJhbGciOi.secret\n", 0o600);
        assert_eq!(read_token(&path).unwrap().as_str(), "eyJhbGciOi.secret");
        for content in ["", "\n", "two words", "two\nlines"] {
            let (_dir, path) = key_file(content, 0o600);
            let error = read_token(&path).unwrap_err().to_string();
            assert!(error.contains("token of the Celestia node"), "{error}");
        }
        let (_dir, path) = key_file("token", 0o640);
        assert!(matches!(read_token(&path), Err(KeyFileError::Permissions { .. })));
    }

    #[test]
    fn celestia_needs_a_node_to_ask() {
        let domain = Domain::new(31_337, Address::repeat_byte(1), 6174);
        let check = |text: &str| {
            let raw = toml::from_str(text).unwrap();
            checked(None, |checker| check(checker, raw, &domain))
        };
        let url = "url = \"https://celestia.example:26658\"\n";
        let celestia = check(url).unwrap().unwrap();
        assert_eq!(celestia.token, None);
        assert_eq!(celestia.options.namespace, namespace_of(&domain));
        assert_eq!(celestia.options.submit_timeout, Duration::from_secs(60));
        let more =
            "token = \"celestia.token\"\nnamespace = \"00000000000000616e64\"\ngas_price = 0.004";
        let celestia = check(&format!("{url}{more}")).unwrap().unwrap();
        assert_eq!(celestia.token, Some(PathBuf::from("/etc/ande/celestia.token")));
        assert_eq!(celestia.options.namespace.to_string(), "00000000000000616e64");

        for (text, words) in [
            ("", "celestia.url is required"),
            ("url = \"ws://x\"", "not an http(s) URL such as http://127.0.0.1:26658"),
            ("url = \"http://x\"\nnamespace = \"04\"", "expected 20 hexadecimal digits"),
            ("url = \"http://x\"\ngas_price = 0.0", "celestia.gas_price"),
            ("url = \"http://x\"\nrequest_timeout_ms = 0", "celestia.request_timeout_ms"),
        ] {
            let problems = check(text).unwrap_err().to_string();
            assert!(problems.contains(words), "{words} not in {problems}");
        }
    }
}
