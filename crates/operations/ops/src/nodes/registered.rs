//! Asks the endpoints that validators registered. Their owners chose them, so they may point into the operator's network.

use std::{collections::BTreeSet, time::Duration};

use alloy::primitives::U256;
use ande_client::text::plain;
use ande_net::peer::EndpointPolicy;
use eyre::Result;
use futures::future::join_all;
use reqwest::redirect::Policy;
use url::Url;

use super::{
    ask::{Asked, ask_all},
    document::Validator,
};

/// Registered endpoints, and what shows whether the chain runs on a private network.
pub(super) struct Registered {
    wanted: BTreeSet<String>,
    /// The endpoint of the operator's own validator.
    own: Option<String>,
    stakes: Vec<(String, U256)>,
}

impl Registered {
    /// Every endpoint, given with its validator's stake.
    pub(super) fn all(stakes: Vec<(String, U256)>) -> Self {
        let wanted = stakes.iter().map(|(endpoint, _)| endpoint.clone()).collect();
        Self { wanted, own: None, stakes }
    }

    /// The validators that the first response names, and that have not responded themselves.
    pub(super) fn beside(asked: &[Asked]) -> Self {
        let answers = || asked.iter().filter_map(|asked| asked.answer.as_ref().ok());
        let validators = || answers().take(1).flat_map(|node| node.validators());
        let has_answered =
            |it: &&Validator| answers().any(|node| node.node.signer == Some(it.signer));
        let endpoint = |it: &Validator| it.endpoint.clone();
        Self {
            wanted: validators().filter(|it| !has_answered(it)).filter_map(endpoint).collect(),
            own: validators().find(has_answered).and_then(endpoint),
            stakes: validators()
                .filter_map(|it| Some((endpoint(it)?, U256::from(it.weight))))
                .collect(),
        }
    }

    /// Queries the endpoints that the [`EndpointPolicy`] allows. The others get the reason as their
    /// error.
    ///
    /// # Errors
    /// The HTTP client cannot be set up.
    pub(super) async fn ask(self, timeout: Duration) -> Result<Vec<Asked>> {
        let policy = EndpointPolicy::default();
        let stakes =
            self.stakes.iter().filter_map(|(url, stake)| Some((url.parse().ok()?, *stake)));
        let own = self.own.and_then(|own| own.parse().ok());
        policy.adapt(own.as_ref(), &stakes.collect::<Vec<_>>()).await;
        let checked = self.wanted.into_iter().map(async |endpoint| {
            let allowed = async {
                let url: Url = endpoint.parse()?;
                eyre::Ok((policy.addresses(&url).await?, url))
            };
            (allowed.await, endpoint)
        });
        // A redirect could lead into the operator's network too.
        let mut http = ande_net::http_client::base().timeout(timeout).redirect(Policy::none());
        let (mut allowed, mut skipped) = (Vec::new(), Vec::new());
        for (checked, endpoint) in join_all(checked).await {
            match checked {
                Ok((addresses, url)) => {
                    // Pinned against DNS rebinding. A filtering resolver would also reject the name of a private proxy.
                    http = http.resolve_to_addrs(url.host_str().unwrap_or_default(), &addresses);
                    allowed.push(endpoint);
                }
                Err(error) => {
                    let answer = Err(plain(&error.to_string()));
                    skipped.push(Asked {
                        url: plain(&endpoint),
                        answer,
                        document: None,
                        client: None,
                    });
                }
            }
        }
        let mut all = ask_all(&http.build()?, allowed).await;
        all.append(&mut skipped);
        Ok(all)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn private_endpoints_are_contacted_only_from_a_private_network() {
        ande_net::http_client::install_tls();
        // The first is a documentation address. The own endpoint is never contacted.
        for (own, connections) in [("http://192.0.2.1", 0), ("http://127.0.0.1", 2)] {
            let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
            listener.set_nonblocking(true).unwrap();
            let port = listener.local_addr().unwrap().port();
            let wanted = ["127.0.0.1", "localhost"].map(|host| format!("http://{host}:{port}"));
            let own = Some(own.to_owned());
            let registered = Registered { wanted: wanted.into(), own, stakes: Vec::new() };
            let asked = registered.ask(Duration::from_secs(1)).await.unwrap();
            let is_skipped =
                |it: &&Asked| it.answer.as_ref().is_err_and(|it| it.contains("private"));
            assert_eq!(asked.iter().filter(is_skipped).count(), 2 - connections);
            assert_eq!(listener.incoming().map_while(Result::ok).count(), connections);
        }
    }
}
