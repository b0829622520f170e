//! Addresses of names, also while the name service is slow or down.
//!
//! A lookup of the system cannot be cancelled, and keeps one of the threads that sign guard and store need too.

use std::{collections::HashMap, io, mem, net::SocketAddr, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::sync::watch;

/// Time after which a lookup falls back to the cached addresses. A stale address is harmless, because
/// every peer proves its identity.
const LOOKUP_TIMEOUT: Duration = Duration::from_millis(250);

#[derive(Debug, Default)]
struct Lookup {
    is_running: bool,
    /// The last answer, and the last failure.
    addresses: Vec<SocketAddr>,
    failure: String,
}

/// Runs one lookup of a name at a time, and keeps the last answer.
#[derive(Clone, Debug, Default)]
pub(crate) struct Resolver(Arc<Mutex<HashMap<String, watch::Sender<Lookup>>>>);

impl Resolver {
    /// The addresses of a name, with port 0.
    ///
    /// # Errors
    /// Why none was ever found.
    pub(crate) async fn look_up(self, name: String) -> Result<Vec<SocketAddr>, String> {
        let host = (name.clone(), 0);
        self.addresses(name, async { Ok(tokio::net::lookup_host(host).await?.collect()) }).await
    }

    async fn addresses(
        &self,
        name: String,
        ask: impl Future<Output = io::Result<Vec<SocketAddr>>> + Send + 'static,
    ) -> Result<Vec<SocketAddr>, String> {
        let lookup = self.0.lock().entry(name).or_default().clone();
        let mut seen = lookup.subscribe();
        if lookup.send_if_modified(|lookup| !mem::replace(&mut lookup.is_running, true)) {
            tokio::spawn(async move {
                let answer = ask.await;
                lookup.send_modify(|lookup| {
                    lookup.is_running = false;
                    match answer {
                        Ok(addresses) => lookup.addresses = addresses,
                        Err(error) => lookup.failure = error.to_string(),
                    }
                });
            });
        }
        let timeout =
            if seen.borrow().addresses.is_empty() { Duration::MAX } else { LOOKUP_TIMEOUT };
        drop(tokio::time::timeout(timeout, seen.wait_for(|lookup| !lookup.is_running)).await);
        let Lookup { addresses, failure, .. } = &*seen.borrow();
        if addresses.is_empty() { Err(failure.clone()) } else { Ok(addresses.clone()) }
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test]
    async fn a_late_answer_serves_the_next_request_and_a_failure_takes_none_away() {
        let resolver = Resolver::default();
        let name = || "node.example".to_owned();
        let at = |port| vec![SocketAddr::from(([127, 0, 0, 1], port))];
        let down = || ready(Err(io::Error::other("down")));
        assert_eq!(resolver.addresses(name(), down()).await, Err("down".into()));

        let (answer, late) = oneshot::channel();
        let given_up = resolver.addresses(name(), async { Ok(late.await.unwrap()) });
        tokio::time::timeout(Duration::ZERO, given_up).await.unwrap_err();
        answer.send(at(1)).unwrap();
        assert_eq!(resolver.addresses(name(), ready(Ok(at(9)))).await, Ok(at(1)));

        assert_eq!(resolver.addresses(name(), ready(Ok(at(2)))).await, Ok(at(2)));
        assert_eq!(resolver.addresses(name(), down()).await, Ok(at(2)));
        assert_eq!(resolver.addresses(name(), pending()).await, Ok(at(2)));
    }
}
