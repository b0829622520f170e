//! What the HTTP clients share: TLS, proxies, time limits, answers of bounded size.

use std::{sync::Once, time::Duration};

use reqwest::{Client, ClientBuilder, Response};
use url::{Host, Url};

/// Longest wait of a command for an endpoint of Ethereum's JSON-RPC.
pub const RPC_ANSWER: Duration = Duration::from_secs(60);

/// Makes clients that speak TLS possible, with ring: the usual provider is a second library in C. Whoever makes a client
/// calls this first; again it does nothing.
pub fn install_tls() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        // Fails only when another part of the process chose one before, which serves as well.
        let _ = rustls::crypto::ring::default_provider().install_default();
    });
}

/// A client for endpoints that the operator names. It goes through the proxy of the environment, unless all are on this
/// machine. The addresses of a name share the time to `connect`.
pub fn builder<'a>(urls: impl IntoIterator<Item = &'a Url>, connect: Duration) -> ClientBuilder {
    install_tls();
    // After a redirect it would tell the key that is in the path.
    let builder = Client::builder().connect_timeout(connect).referer(false);
    if urls.into_iter().all(is_loopback) { builder.no_proxy() } else { builder }
}

/// The same with a time limit for each answer.
pub fn within<'a>(urls: impl IntoIterator<Item = &'a Url>, answer: Duration) -> ClientBuilder {
    builder(urls, answer).timeout(answer)
}

/// A client for the provider of a command, which by default would wait for ever.
///
/// # Errors
/// The system gives no randomness or certificates.
pub fn for_rpc(url: &Url) -> reqwest::Result<Client> {
    builder([url], RPC_ANSWER / 2).timeout(RPC_ANSWER).build()
}

/// The body of an answer; none when it has more than `limit` bytes.
///
/// # Errors
/// It breaks off, or comes too late.
pub async fn body(mut response: Response, limit: usize) -> reqwest::Result<Option<Vec<u8>>> {
    let mut bytes = Vec::new();
    while let Some(part) = response.chunk().await? {
        if bytes.len() + part.len() > limit {
            return Ok(None);
        }
        bytes.extend_from_slice(&part);
    }
    Ok(Some(bytes))
}

fn is_loopback(url: &Url) -> bool {
    match url.host() {
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        Some(Host::Domain(name)) => name == "localhost",
        None => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_this_machine_is_loopback() {
        let is = |url: &str| is_loopback(&url.parse().unwrap());
        assert!(is("http://127.0.0.2:8545") && is("http://[::1]") && is("http://LOCALHOST:1"));
        assert!(!is("http://10.0.0.1") && !is("https://localhost.example"));
    }
}
