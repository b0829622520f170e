//! Protection against server-side request forgery through registered endpoints and consensus addresses.
//!
//! Anyone can register an endpoint that points into another operator's network. Requests to private, loopback and
//! link-local addresses are therefore allowed only when the chain itself runs on a private network.

use std::{
    net::{IpAddr, SocketAddr},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use alloy_primitives::U256;
use futures::future::join_all;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use url::{Host, Url};

use crate::{
    http_client::is_public,
    peer::{PeerError, resolver::Resolver},
};

/// Timeout of a DNS lookup that only classifies an endpoint.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Decides whether private addresses may be contacted. Clones share the decision. The default allows every address.
#[derive(Clone, Debug, Default)]
pub struct EndpointPolicy {
    public_only: Arc<AtomicBool>,
    resolver: Resolver,
}

impl EndpointPolicy {
    /// Allows only public addresses, until [`Self::adapt`] finds a private network.
    pub fn restrict(&self) {
        self.public_only.store(true, Ordering::Relaxed);
    }

    /// Allows private addresses if this node's `own` endpoint is private, or the endpoints of `validators` with more
    /// than a third of their stake are. The second rule serves followers and tools, which register no endpoint.
    pub async fn adapt(&self, own: Option<&Url>, validators: &[(Url, U256)]) {
        let is_private = match own {
            Some(own) if self.is_private(own).await => true,
            _ => {
                let private = join_all(validators.iter().map(|(url, _)| self.is_private(url)));
                let stakes = validators.iter().map(|(_, stake)| *stake);
                let private = stakes.clone().zip(private.await).filter(|(_, private)| *private);
                private.map(|(stake, _)| stake).sum::<U256>() > stakes.sum::<U256>() / U256::from(3)
            }
        };
        self.public_only.store(!is_private, Ordering::Relaxed);
    }

    /// Checks an endpoint whose host is an IP address. A [client](Self::http_client) checks host names when it resolves
    /// them.
    ///
    /// # Errors
    /// [`PeerError::PrivateEndpoint`].
    pub fn check(&self, url: &Url) -> Result<(), PeerError> {
        match ip_of(url) {
            Some(ip) if !self.allows(ip) => Err(PeerError::PrivateEndpoint(ip.to_string())),
            _ => Ok(()),
        }
    }

    /// The allowed addresses of an endpoint; empty when its name does not resolve.
    ///
    /// # Errors
    /// [`PeerError::PrivateEndpoint`] when it has only forbidden addresses.
    pub async fn addresses(&self, url: &Url) -> Result<Vec<SocketAddr>, PeerError> {
        self.filter(url.host_str().unwrap_or_default(), self.look_up(url).await)
    }

    /// The allowed addresses of a host name or an IP address, with port 0. The caller must connect to
    /// exactly these addresses.
    ///
    /// # Errors
    /// The name does not resolve, or has only forbidden addresses.
    pub async fn resolve_host(self, host: String) -> Result<Vec<SocketAddr>, String> {
        let found = self.resolver.clone().look_up(host.clone()).await?;
        self.filter(&host, found).map_err(|error| error.to_string())
    }

    /// An HTTP client for node endpoints that resolves names to allowed addresses only. `connect` is the connect timeout.
    ///
    /// # Errors
    /// [`PeerError::Setup`] when the system gives no randomness or certificates.
    pub fn http_client(&self, connect: Duration) -> Result<reqwest::Client, PeerError> {
        crate::http_client::base()
            // Nodes do not compress responses, so no peer can make this node decompress any.
            .no_gzip()
            .connect_timeout(connect)
            .dns_resolver(self.clone())
            .tcp_nodelay(true)
            // Below the idle limit of common proxies, so that a request meets no closing socket.
            .pool_idle_timeout(Duration::from_secs(20))
            // A node is the named endpoint and nothing else.
            .redirect(reqwest::redirect::Policy::none())
            .no_proxy()
            .build()
            .map_err(PeerError::Setup)
    }

    fn allows(&self, ip: IpAddr) -> bool {
        is_public(ip) || !self.public_only.load(Ordering::Relaxed)
    }

    fn filter(&self, host: &str, found: Vec<SocketAddr>) -> Result<Vec<SocketAddr>, PeerError> {
        let allowed: Vec<_> = found.iter().copied().filter(|it| self.allows(it.ip())).collect();
        if allowed.is_empty() && !found.is_empty() {
            return Err(PeerError::PrivateEndpoint(host.to_owned()));
        }
        Ok(allowed)
    }

    async fn is_private(&self, url: &Url) -> bool {
        let found = self.look_up(url).await;
        !found.is_empty() && found.iter().all(|address| !is_public(address.ip()))
    }

    async fn look_up(&self, url: &Url) -> Vec<SocketAddr> {
        if let Some(ip) = ip_of(url) {
            return vec![(ip, 0).into()];
        }
        let Some(name) = url.domain() else { return Vec::new() };
        let found = self.resolver.clone().look_up(name.to_owned());
        let found = tokio::time::timeout(LOOKUP_TIMEOUT, found).await;
        found.ok().and_then(Result::ok).unwrap_or_default()
    }
}

/// The connection uses exactly the addresses that were checked, so DNS rebinding gains nothing.
impl Resolve for EndpointPolicy {
    fn resolve(&self, name: Name) -> Resolving {
        let policy = self.clone();
        Box::pin(async move {
            let found = policy.resolver.clone().look_up(name.as_str().to_owned()).await?;
            Ok(Box::new(policy.filter(name.as_str(), found)?.into_iter()) as Addrs)
        })
    }
}

fn ip_of(url: &Url) -> Option<IpAddr> {
    match url.host()? {
        Host::Ipv4(ip) => Some(ip.into()),
        Host::Ipv6(ip) => Some(ip.into()),
        Host::Domain(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A documentation address. These tests only classify addresses and open no connection.
    const PUBLIC: &str = "http://192.0.2.1";
    const LOOPBACK: &str = "http://127.0.0.1";

    fn url(text: &str) -> Url {
        text.parse().unwrap()
    }

    #[test]
    fn a_restricted_policy_rejects_every_kind_of_private_address() {
        let policy = EndpointPolicy::default();
        assert!(policy.check(&url(LOOPBACK)).is_ok());
        policy.restrict();
        for host in ["127.0.0.1", "0x7f.1", "10.0.0.1", "[fe80::1]", "[::ffff:192.168.0.1]"] {
            assert!(policy.check(&url(&format!("http://{host}"))).is_err(), "{host}");
        }
        assert!(policy.check(&url(PUBLIC)).is_ok());
        let [public, private] = ["192.0.2.1:0", "10.0.0.1:0"].map(|it| it.parse().unwrap());
        assert_eq!(policy.filter("mixed", vec![private, public]).unwrap(), [public]);
    }

    #[tokio::test]
    async fn the_own_endpoint_or_more_than_a_third_of_the_stake_makes_a_network_private() {
        let policy = EndpointPolicy::default();
        for (own, private_stake, is_private) in [
            (Some(PUBLIC), 0, false),
            (Some(LOOPBACK), 0, true),
            (Some("http://localhost"), 0, true),
            (None, 10, false),
            (None, 11, true),
        ] {
            let stakes = [(LOOPBACK, private_stake), (PUBLIC, 30 - private_stake)];
            let stakes = stakes.map(|(endpoint, stake)| (url(endpoint), U256::from(stake)));
            policy.adapt(own.map(url).as_ref(), &stakes).await;
            assert_eq!(policy.check(&url(LOOPBACK)).is_ok(), is_private, "{own:?} {private_stake}");
        }
    }
}
