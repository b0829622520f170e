//! The listening sockets of a node, except that of the consensus engine.

use std::{
    io,
    net::{SocketAddr, TcpListener as StdListener},
    os::fd::OwnedFd,
    process::Command,
    sync::Arc,
};

use ande_config::NodeConfig;
use command_fds::{CommandFdExt as _, FdMapping};
use listenfd::ListenFd;
use parking_lot::Mutex;
use tokio::net::{TcpListener, TcpSocket};

use crate::error::NodeError;

/// The size of the accept queue. When it is full, a client gets no error and retries after one
/// second, then two, then four.
const BACKLOG: u32 = 4096;
/// The first file descriptor and the environment variables of systemd's socket activation protocol.
const FIRST_FD: i32 = 3;
const GIVEN: [&str; 3] = ["LISTEN_FDS", "LISTEN_PID", "LISTEN_FDNAMES"];
/// The names under which a node passes on its sockets. Sockets with other names are ignored.
const NAMES: &str = "ande-rpc:ande-ws:ande-ops";

/// The listeners are bound early, so that a port in use is reported first.
pub(super) struct Listeners {
    pub(super) rpc: TcpListener,
    pub(super) ws: TcpListener,
    pub(super) ops: TcpListener,
    /// Whether the sockets were inherited from the process that this one replaced.
    pub(super) are_given: bool,
}

/// Duplicates of the listening sockets, for the process that replaces this one. Clients that
/// connect during the restart wait instead of being rejected.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sockets(Arc<Mutex<Vec<OwnedFd>>>);

impl Sockets {
    /// Closes the duplicates when no restart will follow, so that new clients go to another node.
    pub(super) fn close(&self) {
        self.0.lock().clear();
    }

    /// Passes the sockets to the process that replaces this one.
    ///
    /// # Errors
    /// The file descriptors cannot be mapped.
    pub(crate) fn give(&self, command: &mut Command) -> io::Result<()> {
        let sockets = std::mem::take(&mut *self.0.lock());
        let count = sockets.len().to_string();
        let mapping = |(child_fd, parent_fd)| FdMapping { parent_fd, child_fd };
        let mappings = (FIRST_FD..).zip(sockets).map(mapping).collect();
        command.fd_mappings(mappings).map_err(io::Error::other)?;
        command.envs(GIVEN.into_iter().zip([count, std::process::id().to_string(), NAMES.into()]));
        Ok(())
    }
}

impl Listeners {
    /// Adopts the inherited sockets, or binds new ones.
    pub(super) fn bind(config: &NodeConfig, sockets: &Sockets) -> Result<Self, NodeError> {
        let are_given = std::env::var(GIVEN[2]).is_ok_and(|names| names == NAMES);
        let mut given = if are_given { ListenFd::from_env() } else { ListenFd::empty() };
        let mut index = 0;
        let mut listen = |address, purpose| {
            let socket = given.take_tcp_listener(index);
            index += 1;
            let socket = socket.and_then(|given| match given {
                Some(given) if is_at(&given, address) => adopt(given),
                _ => listen(address),
            });
            let kept = socket.and_then(|socket| {
                let kept = socket.into_std()?;
                sockets.0.lock().push(kept.try_clone()?.into());
                adopt(kept)
            });
            kept.map_err(|source| NodeError::Listen { address, purpose, source })
        };
        Ok(Self {
            rpc: listen(config.rpc.listen, "JSON-RPC")?,
            ws: listen(config.rpc.ws_listen, "WebSocket")?,
            ops: listen(config.ops_listen, "metrics and status")?,
            are_given,
        })
    }
}

/// Whether a socket is the configured one: the configuration may have changed.
fn is_at(socket: &StdListener, address: SocketAddr) -> bool {
    socket.local_addr().is_ok_and(|at| at == address)
}

fn adopt(socket: StdListener) -> io::Result<TcpListener> {
    socket.set_nonblocking(true)?;
    TcpListener::from_std(socket)
}

fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    // Lets a restarted node bind its port at once.
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::{net::TcpStream, time::timeout};

    use super::*;

    #[tokio::test]
    async fn hundreds_may_connect_at_once() {
        let listener = listen("127.0.0.1:0".parse().unwrap()).unwrap();
        let address = listener.local_addr().unwrap();
        let mut clients = Vec::new();
        for _ in 0..500 {
            let client = timeout(Duration::from_secs(10), TcpStream::connect(address));
            clients.push(client.await.expect("a place in the queue").unwrap());
        }
    }
}
