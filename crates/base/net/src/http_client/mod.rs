//! Shared setup of ANDE's outgoing HTTP clients: TLS, proxies, timeouts and response size limits.
//!
//! Every client starts from [`base`]. It sends a `User-Agent` header, accepts gzip, and never sends
//! a `Referer` header, because endpoint URLs often contain API keys. [`builder`], [`within`] and
//! [`for_rpc`] add the settings for endpoints that the operator names. [`body()`] and [`json_body`]
//! are the only readers of responses: they stop at a limit of decompressed bytes, and `clippy.toml`
//! forbids the alternatives. [`json_rpc`] calls methods on top of them, and [`response_limit`] has
//! each method's limit. [`is_loopback`] and [`is_public`] classify the address of a server.

mod body;
pub mod json_rpc;
mod limits;

use std::{net::IpAddr, sync::Once, time::Duration};

use reqwest::{Client, ClientBuilder};
use url::Url;

pub use self::{
    body::{BodyError, TooLarge, body, json_body, parsed_size},
    limits::{MAX_REPORT_BYTES, MAX_SCALAR_BYTES, response_limit},
};

/// Timeout of a command's request to an Ethereum JSON-RPC endpoint.
pub const RPC_ANSWER: Duration = Duration::from_secs(60);

/// The firewalls of providers and of file hosts reject requests without this header.
const USER_AGENT: &str = concat!("ande/", env!("CARGO_PKG_VERSION"));

/// Installs `ring` as the TLS provider, because the default provider would add a second C library.
/// Call this before creating a client. Further calls do nothing.
pub fn install_tls() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        // This fails only if another provider is already installed, which works as well.
        #[expect(
            deprecated,
            reason = "ring has no post-quantum key exchange, but needs no second C library"
        )]
        let _ = rustls::crypto::ring::default_provider().install_default();
    });
}

/// Starts a client with the settings that all of ANDE's clients share.
pub fn base() -> ClientBuilder {
    install_tls();
    // After a redirect, a `Referer` header would leak an API key in the URL path.
    Client::builder().user_agent(USER_AGENT).referer(false)
}

/// Starts a client for endpoints that the operator names. The client uses the environment's proxy
/// unless all `urls` are loopback addresses. The addresses of one host name share the `connect`
/// timeout.
pub fn builder<'a>(urls: impl IntoIterator<Item = &'a Url>, connect: Duration) -> ClientBuilder {
    let builder = base().connect_timeout(connect);
    if urls.into_iter().all(|url| url.host_str().is_some_and(is_loopback)) {
        builder.no_proxy()
    } else {
        builder
    }
}

/// Like [`builder`], with a timeout for each whole request.
pub fn within<'a>(urls: impl IntoIterator<Item = &'a Url>, answer: Duration) -> ClientBuilder {
    builder(urls, answer).timeout(answer)
}

/// Creates a client for a command's JSON-RPC provider, which by default has no timeout.
///
/// # Errors
/// The system provides no randomness or no root certificates.
pub fn for_rpc(url: &Url) -> reqwest::Result<Client> {
    builder([url], RPC_ANSWER / 2).timeout(RPC_ANSWER).build()
}

/// Whether a host is this machine itself.
#[must_use]
pub fn is_loopback(host: &str) -> bool {
    let bare = host.trim_start_matches('[').trim_end_matches(']');
    bare == "localhost" || bare.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

/// Whether an address can be that of another operator's machine.
#[must_use]
pub fn is_public(ip: IpAddr) -> bool {
    match ip.to_canonical() {
        IpAddr::V4(ip) => {
            let shared = ip.octets()[0] == 100 && ip.octets()[1] & 0xc0 == 64;
            !(ip.is_unspecified()
                || ip.octets()[0] == 0
                || ip.is_loopback()
                || ip.is_private()
                || shared
                || ip.is_link_local()
                || ip.is_multicast()
                || ip.is_broadcast())
        }
        IpAddr::V6(ip) => {
            !(ip.is_unspecified()
                || ip.is_loopback()
                || ip.is_unique_local()
                || ip.is_unicast_link_local()
                || ip.is_multicast())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_this_machine_is_loopback() {
        let is = |url: &str| is_loopback(url.parse::<Url>().unwrap().host_str().unwrap());
        assert!(is("http://127.0.0.2:8545") && is("http://[::1]") && is("http://LOCALHOST:1"));
        assert!(!is("http://10.0.0.1") && !is("https://localhost.example"));
    }
}
