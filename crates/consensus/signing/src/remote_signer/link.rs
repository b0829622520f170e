//! A node's connection to its signer, which is made again whenever it fails.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use alloy_primitives::Address;
use ande_primitives::{NodeId, NodeKey};
use tokio::{
    sync::{Mutex, mpsc},
    task::JoinSet,
    time::{Instant, timeout_at},
};
use tracing::{debug, warn};

use crate::remote_signer::{
    Call, Channel, Identity, LEASE_TIMEOUT, LinkError, Listener, Request, Response,
};

/// Delay before the node tries again to listen. `ande signer move` holds the port for a moment.
const BIND_RETRY_DELAY: Duration = Duration::from_millis(50);
/// Number of connections from the signer that may wait to be used.
const WAITING_CONNECTIONS: usize = 4;

/// How a node finds its signer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignerConfig {
    /// Address of the validator key.
    pub validator: Address,
    /// The identity that the signer must prove.
    pub id: NodeId,
    /// Which side dials.
    pub endpoint: Endpoint,
}

/// The node's side of the connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Endpoint {
    /// The node dials the signer at this `HOST:PORT`.
    Dial(String),
    /// The signer dials the node, which listens here.
    Listen(SocketAddr),
}

impl std::fmt::Display for Endpoint {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Dial(address) => write!(f, "signer.address {address}"),
            Self::Listen(address) => write!(f, "signer.listen {address}"),
        }
    }
}

/// Whether `address` has the form `HOST:PORT`.
#[must_use]
pub fn is_host_and_port(address: &str) -> bool {
    address.rsplit_once(':').is_some_and(|(host, port)| {
        !host.is_empty() && !host.contains(['/', ' ']) && port.parse().is_ok_and(|it: u16| it != 0)
    })
}

/// Carries one request at a time, in the order of arrival.
#[derive(Clone, Debug)]
pub(crate) struct Link(Arc<Mutex<Connection>>);

#[derive(Debug)]
struct Connection {
    channel: Option<Channel>,
    source: Source,
}

#[derive(Debug)]
enum Source {
    Dial(Identity, String),
    Accepted(mpsc::Receiver<Channel>),
}

impl Link {
    /// Creates the link. A listener runs until the runtime ends.
    pub(crate) fn open(config: &SignerConfig, key: &NodeKey) -> Result<Self, LinkError> {
        let link = |source| Self(Arc::new(Mutex::new(Connection { channel: None, source })));
        Ok(match config.endpoint.clone() {
            Endpoint::Dial(address) => {
                link(Source::Dial(Identity::new(key, vec![config.id])?, address))
            }
            Endpoint::Listen(address) => {
                let identity = Identity::new(key, vec![config.id, key.id()])?;
                let (sender, accepted) = mpsc::channel(WAITING_CONNECTIONS);
                let link = link(Source::Accepted(accepted));
                tokio::spawn(link.clone().listen(address, identity, config.id, sender));
                link
            }
        })
    }

    /// Sends a request once. A failure closes the connection.
    pub(crate) async fn request(&self, request: Request) -> Result<Response, LinkError> {
        let (connection, deadline) = (self.0.clone(), Instant::now() + LEASE_TIMEOUT);
        // The exchange has its own task, so that a cancelled caller does not break the connection.
        let exchange = tokio::spawn(async move {
            let locked = timeout_at(deadline, connection.lock()).await;
            locked.map_err(|_| LinkError::Timeout)?.request(&request, deadline).await
        });
        exchange.await.unwrap_or(Err(LinkError::Closed))
    }

    /// Sends a request once, unless another request runs or waits. Cancelling the future closes the
    /// connection.
    pub(crate) async fn request_if_idle(
        &self,
        request: &Request,
    ) -> Option<Result<Response, LinkError>> {
        Some(self.0.try_lock().ok()?.request(request, Instant::now() + LEASE_TIMEOUT).await)
    }

    /// Accepts the signer, and also `ande` commands, which prove the node's own key.
    async fn listen(
        self,
        address: SocketAddr,
        identity: Identity,
        signer: NodeId,
        accepted: mpsc::Sender<Channel>,
    ) {
        let mut has_warned = false;
        let mut listener = loop {
            match Listener::bind(address, identity.clone()).await {
                Ok(listener) => break listener,
                Err(error) if !std::mem::replace(&mut has_warned, true) => {
                    warn!(%address, %error, "cannot listen on signer.listen; retrying");
                }
                Err(_) => tokio::time::sleep(BIND_RETRY_DELAY).await,
            }
        };
        let mut commands = JoinSet::new();
        loop {
            match listener.accept().await {
                Ok(channel) if channel.peer() == signer => drop(accepted.try_send(channel)),
                Ok(channel) => drop(commands.spawn(self.clone().relay(channel))),
                Err(error @ (LinkError::UnknownPeer(_) | LinkError::NotAccepted)) => {
                    warn!(%error, "rejected a connection on signer.listen");
                }
                Err(error) => debug!(%error, "a handshake on signer.listen failed"),
            }
            while commands.try_join_next().is_some() {}
        }
    }

    /// Passes a command's requests to the signer, which the command cannot dial.
    async fn relay(self, mut command: Channel) -> Result<(), LinkError> {
        loop {
            let request: Request = command.receive().await?;
            let response = match request.call {
                // The lease ends with the connection that carried the claim, which is the node's.
                Call::Claim(_) => Response::Failed("only a node can claim the lease".into()),
                _ => self.request(request).await.unwrap_or_else(|error| {
                    Response::Failed(format!("the node cannot reach its signer: {error}"))
                }),
            };
            command.send(&response).await?;
        }
    }
}

impl Connection {
    async fn request(
        &mut self,
        request: &Request,
        deadline: Instant,
    ) -> Result<Response, LinkError> {
        let mut channel = match (&mut self.source, self.channel.take()) {
            // The signer dials again only after it has given up the earlier connection.
            (Source::Accepted(accepted), current) => {
                match std::iter::from_fn(|| accepted.try_recv().ok()).last().or(current) {
                    Some(newest) => newest,
                    None => {
                        let next = timeout_at(deadline, accepted.recv()).await;
                        next.ok().flatten().ok_or(LinkError::NotDialled)?
                    }
                }
            }
            (Source::Dial(..), Some(channel)) => channel,
            (Source::Dial(identity, address), None) => {
                timeout_at(deadline, identity.dial(address)).await.or(Err(LinkError::Timeout))??
            }
        };
        let response = timeout_at(deadline, channel.request(request)).await;
        let response = response.or(Err(LinkError::Timeout))??;
        self.channel = Some(channel);
        Ok(response)
    }
}
