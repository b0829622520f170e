//! Accepts connections, so that a slow or unauthenticated client delays no other.

use std::{collections::VecDeque, io, net::SocketAddr, time::Duration};

use tokio::{
    net::TcpListener,
    task::{AbortHandle, JoinSet},
};

use crate::remote_signer::{Channel, Identity, LinkError};

/// Maximum number of concurrent handshakes. A further connection replaces the oldest handshake.
const MAX_HANDSHAKES: usize = 256;
/// Delay after a failed `accept`, which usually means that the process has no file descriptors.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);

/// A listening socket with its handshakes.
#[derive(Debug)]
pub struct Listener {
    socket: TcpListener,
    identity: Identity,
    handshakes: JoinSet<Result<Channel, LinkError>>,
    oldest_first: VecDeque<AbortHandle>,
}

impl Listener {
    /// Starts listening.
    ///
    /// # Errors
    /// The address is in use or does not belong to this machine.
    pub async fn bind(address: SocketAddr, identity: Identity) -> io::Result<Self> {
        let socket = TcpListener::bind(address).await?;
        Ok(Self { socket, identity, handshakes: JoinSet::new(), oldest_first: VecDeque::new() })
    }

    /// Returns the outcome of the next handshake that ends. Cancellation safe.
    ///
    /// # Errors
    /// One client failed its handshake. The listener remains usable.
    pub async fn accept(&mut self) -> Result<Channel, LinkError> {
        loop {
            tokio::select! {
                biased;
                Some(ended) = self.handshakes.join_next() => {
                    if let Ok(outcome) = ended {
                        return outcome;
                    }
                }
                accepted = self.socket.accept() => {
                    let Ok((socket, _)) = accepted else {
                        tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
                        continue;
                    };
                    self.oldest_first.retain(|handshake| !handshake.is_finished());
                    if self.oldest_first.len() >= MAX_HANDSHAKES
                        && let Some(oldest) = self.oldest_first.pop_front()
                    {
                        oldest.abort();
                    }
                    let identity = self.identity.clone();
                    let handshake = async move { identity.accept(socket).await };
                    self.oldest_first.push_back(self.handshakes.spawn(handshake));
                }
            }
        }
    }
}
