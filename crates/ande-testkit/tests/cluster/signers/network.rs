//! TCP proxies that can cut one process off. A cut connection stays open and carries nothing, as in a
//! real partition.

use std::{fs, net::SocketAddr};

use eyre::Result;
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    sync::watch,
    task::JoinSet,
};

/// One side of a partition.
#[derive(Clone, Debug, Default)]
pub(super) struct Isolated {
    /// The addresses that no process can reach.
    pub(super) targets: Vec<String>,
    /// The process that can reach no address.
    pub(super) process: Option<u32>,
}

#[derive(Default)]
pub(super) struct Network {
    pub(super) isolated: watch::Sender<Isolated>,
    proxies: JoinSet<()>,
}

impl Network {
    /// Starts a proxy to `target`, and returns its address.
    pub(super) async fn proxy(&mut self, target: String) -> Result<String> {
        let address = super::free_address()?;
        let (listener, isolated) = (TcpListener::bind(&address).await?, self.isolated.subscribe());
        self.proxies.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((client, from)) = listener.accept().await {
                while connections.try_join_next().is_some() {}
                connections.spawn(carry(client, from, target.clone(), isolated.clone()));
            }
        });
        Ok(address)
    }
}

async fn carry(
    mut client: TcpStream,
    from: SocketAddr,
    target: String,
    mut isolated: watch::Receiver<Isolated>,
) -> Result<()> {
    let is_cut = |it: &Isolated| {
        it.targets.contains(&target) || it.process.is_some_and(|process| owns(process, from))
    };
    let (open, is_open) = watch::channel(!is_cut(&isolated.borrow_and_update()));
    let follow = async {
        while isolated.changed().await.is_ok() {
            open.send_replace(!is_cut(&isolated.borrow_and_update()));
        }
    };
    let forward = async {
        is_open.clone().wait_for(|is_open| *is_open).await?;
        let mut server = TcpStream::connect(&target).await?;
        client.set_nodelay(true).and(server.set_nodelay(true))?;
        let ((from_client, to_client), (from_server, to_server)) = (client.split(), server.split());
        tokio::select! {
            ended = copy(from_client, to_server, is_open.clone()) => ended,
            ended = copy(from_server, to_client, is_open.clone()) => ended,
        }
    };
    tokio::select! {
        ended = forward => ended,
        () = follow => Ok(()),
    }
}

async fn copy(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    mut is_open: watch::Receiver<bool>,
) -> Result<()> {
    let mut buffer = vec![0; 1 << 16];
    loop {
        let read = from.read(&mut buffer).await;
        is_open.wait_for(|is_open| *is_open).await?;
        match read? {
            0 => return Ok(()),
            length => to.write_all(&buffer[..length]).await?,
        }
    }
}

/// Whether a process has the socket with this local address.
fn owns(process: u32, address: SocketAddr) -> bool {
    let table = fs::read_to_string("/proc/net/tcp").unwrap_or_default();
    let port = format!(":{:04X}", address.port());
    let rows = table.lines().map(|row| Vec::from_iter(row.split_whitespace()));
    let sockets: Vec<_> = rows
        .filter(|row| row[1].ends_with(&port))
        .map(|row| format!("socket:[{}]", row[9]))
        .collect();
    let files = fs::read_dir(format!("/proc/{process}/fd")).into_iter().flatten().flatten();
    let mut links = files.filter_map(|file| fs::read_link(file.path()).ok());
    links.any(|link| sockets.iter().any(|socket| link.as_os_str() == socket.as_str()))
}
