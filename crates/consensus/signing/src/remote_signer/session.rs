//! The connection of an `ande` command to a node's signer. It never takes the lease, so it works
//! beside a running node.

use std::{
    io::ErrorKind,
    net::{Ipv4Addr, SocketAddr},
    time::Duration,
};

use alloy_primitives::Address;
use ande_consensus_api::SignError;
use ande_primitives::{Domain, NodeKey, Signature};
use async_trait::async_trait;
use tokio::{
    sync::Mutex,
    time::{Instant, sleep, timeout},
};

use crate::remote_signer::{
    Call, Channel, Endpoint, Identity, LinkError, Listener, Request, Response, SignerConfig,
    Statement, StatementSigner, Status,
};

/// Timeout for a signer to dial, or to start listening.
const DIAL_TIMEOUT: Duration = Duration::from_secs(5);
/// Delay before a port that nothing listens on is dialled again.
const REDIAL_DELAY: Duration = Duration::from_millis(100);
/// Timeout for a response. An import into a keystore derives a key from the password first.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// A command's connection to a signer.
#[derive(Debug)]
pub struct Session {
    config: SignerConfig,
    identity: Identity,
    channel: Mutex<Option<Channel>>,
}

impl Session {
    /// Prepares a session as the node that has `key`. The first call connects.
    ///
    /// # Errors
    /// TLS cannot be set up.
    pub fn new(config: SignerConfig, key: &NodeKey) -> Result<Self, LinkError> {
        let mut peers = vec![config.id];
        // A running node that listens for its signer relays the requests.
        peers.extend(matches!(config.endpoint, Endpoint::Listen(_)).then(|| key.id()));
        Ok(Self { identity: Identity::new(key, peers)?, config, channel: Mutex::default() })
    }

    /// Sends a call, which must be safe to repeat.
    ///
    /// # Errors
    /// The signer cannot be reached.
    pub async fn call(&self, domain: &Domain, call: Call) -> Result<Response, SignError> {
        let request = Request::new(0, self.config.validator, domain, call);
        let mut kept = self.channel.lock().await;
        // The signer closes an idle connection.
        if let Some(channel) = kept.take()
            && let Ok((channel, response)) = exchange(channel, &request).await
        {
            *kept = Some(channel);
            return Ok(response);
        }
        let fresh = async { exchange(self.connect().await?, &request).await };
        let (channel, response) = fresh.await.map_err(|error| {
            let endpoint = &self.config.endpoint;
            SignError::Unavailable(format!("no connection to the signer ({endpoint}): {error}"))
        })?;
        *kept = Some(channel);
        Ok(response)
    }

    /// Asks the signer for its status.
    ///
    /// # Errors
    /// The signer cannot be reached.
    pub async fn status(&self, domain: &Domain) -> Result<Status, SignError> {
        match self.call(domain, Call::Status).await? {
            Response::Status(status) => Ok(status),
            other => Err(other.into_error()),
        }
    }

    /// A service manager reports a signer or a node as started before its port is open, so a
    /// refused connection is tried again.
    async fn connect(&self) -> Result<Channel, LinkError> {
        let deadline = Instant::now() + DIAL_TIMEOUT;
        loop {
            match self.connect_once().await {
                Err(LinkError::Io(error))
                    if error.kind() == ErrorKind::ConnectionRefused
                        && Instant::now() < deadline =>
                {
                    sleep(REDIAL_DELAY).await;
                }
                outcome => return outcome,
            }
        }
    }

    async fn connect_once(&self) -> Result<Channel, LinkError> {
        let address = match &self.config.endpoint {
            Endpoint::Dial(address) => return self.identity.dial(address).await,
            Endpoint::Listen(address) => *address,
        };
        let mut listener = match Listener::bind(address, self.identity.clone()).await {
            Err(error) if error.kind() == ErrorKind::AddrInUse => {
                return self.identity.dial(&on_this_machine(address).to_string()).await;
            }
            listener => listener?,
        };
        let mut problem = LinkError::NotDialled;
        let accept = async {
            loop {
                match listener.accept().await {
                    Ok(channel) if channel.peer() == self.config.id => return channel,
                    Err(error @ (LinkError::UnknownPeer(_) | LinkError::NotAccepted)) => {
                        problem = error;
                    }
                    _ => {}
                }
            }
        };
        timeout(DIAL_TIMEOUT, accept).await.or(Err(problem))
    }
}

async fn exchange(
    mut channel: Channel,
    request: &Request,
) -> Result<(Channel, Response), LinkError> {
    let response = timeout(RESPONSE_TIMEOUT, channel.request(request)).await;
    Ok((channel, response.or(Err(LinkError::Timeout))??))
}

fn on_this_machine(listen: SocketAddr) -> SocketAddr {
    if listen.ip().is_unspecified() { (Ipv4Addr::LOCALHOST, listen.port()).into() } else { listen }
}

#[async_trait]
impl StatementSigner for Session {
    fn validator(&self) -> Address {
        self.config.validator
    }

    async fn sign(&self, domain: &Domain, statement: Statement) -> Result<Signature, SignError> {
        let digest = statement.digest(domain);
        self.call(domain, Call::Statement(statement)).await?.signature(digest, self.validator())
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpSocket;

    use super::*;

    #[tokio::test]
    async fn a_session_waits_for_a_signer_that_does_not_listen_yet() {
        // A bound socket keeps the port, and refuses connections until it listens.
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
        let key = NodeKey::from_seed(&[1; 32]);
        let endpoint = Endpoint::Dial(socket.local_addr().unwrap().to_string());
        let config = SignerConfig { validator: Address::ZERO, id: key.id(), endpoint };
        let session = Session::new(config, &key).unwrap();
        let mut connecting = std::pin::pin!(session.connect());
        assert!(timeout(3 * REDIAL_DELAY, &mut connecting).await.is_err(), "the session gave up");
        let listener = socket.listen(1).unwrap();
        tokio::select! {
            accepted = listener.accept() => drop(accepted.unwrap()),
            outcome = connecting => panic!("the session did not dial again: {outcome:?}"),
        }
    }
}
