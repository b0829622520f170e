//! The listening sockets of a node, except that of the consensus engine.

use std::{
    io,
    net::{SocketAddr, TcpListener as StdListener},
    os::fd::{AsRawFd as _, OwnedFd},
    process::Command,
    sync::Arc,
};

use ande_config::NodeConfig;
use command_fds::CommandFdExt as _;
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
const NAMES: [&str; 3] = ["ande-rpc", "ande-ws", "ande-ops"];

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
    /// They keep their descriptors, and the names mark their places. Until `exec`, the threads of the
    /// databases still open and close files, so any other descriptor may belong to one of them.
    pub(crate) fn give(&self, command: &mut Command) {
        let sockets = std::mem::take(&mut *self.0.lock());
        let last = sockets.iter().map(|socket| socket.as_raw_fd()).max().unwrap_or_default();
        let name_of = |fd| {
            let named = sockets.iter().zip(NAMES).find(|(socket, _)| socket.as_raw_fd() == fd);
            named.map_or("unknown", |(_, name)| name)
        };
        let names: Vec<_> = (FIRST_FD..=last).map(name_of).collect();
        let values = [names.len().to_string(), std::process::id().to_string(), names.join(":")];
        command.envs(GIVEN.into_iter().zip(values)).preserved_fds(sockets);
    }
}

impl Listeners {
    /// Adopts the inherited sockets, or binds new ones.
    pub(super) fn bind(config: &NodeConfig, sockets: &Sockets) -> Result<Self, NodeError> {
        let names = std::env::var(GIVEN[2]).unwrap_or_default();
        let places = NAMES.map(|name| names.split(':').position(|given| given == name));
        let are_given = places.iter().all(Option::is_some);
        let mut given = if are_given { ListenFd::from_env() } else { ListenFd::empty() };
        let mut places = places.into_iter().flatten();
        let mut listen = |address, purpose| {
            let socket = places.next().map_or(Ok(None), |place| given.take_tcp_listener(place));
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

    #[test]
    fn the_next_process_gets_the_sockets_at_their_own_descriptors() {
        // Another thread's file, which the handover must leave alone.
        let _file = std::fs::File::open("/dev/null").unwrap();
        let bind = |_| OwnedFd::from(StdListener::bind("127.0.0.1:0").unwrap());
        let sockets = NAMES.map(bind);
        let fds = sockets.each_ref().map(|socket| socket.as_raw_fd());
        let tests = fds.map(|fd| format!("test -S /dev/fd/{fd}")).join(" && ");
        let mut command = Command::new("sh");
        command.args(["-c", &format!("{tests} && printf %s $LISTEN_FDNAMES")]);
        Sockets(Arc::new(Mutex::new(sockets.into()))).give(&mut command);
        let names = String::from_utf8(command.output().unwrap().stdout).unwrap();
        let named = (FIRST_FD..).zip(names.split(':')).filter(|(_, name)| *name != "unknown");
        assert_eq!(named.collect::<Vec<_>>(), fds.into_iter().zip(NAMES).collect::<Vec<_>>());
    }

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
