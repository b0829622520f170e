//! TCP proxies that can cut one process off. A cut connection stays open and carries nothing, as in a
//! real partition.

use std::{collections::HashSet, fs, net::SocketAddr, path::Path};

use eyre::Result;
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    sync::watch,
    task::{JoinSet, spawn_blocking},
};

/// One side of a partition.
#[derive(Clone, Debug, Default)]
pub(super) struct Isolated {
    /// The addresses that no process can reach.
    pub(super) targets: Vec<String>,
    /// The process that can reach no address.
    pub(super) process: Option<u32>,
}

#[derive(Clone, Default)]
struct Partition {
    isolated: Isolated,
    /// The local ports that the isolated process had when the partition began.
    ports: HashSet<u16>,
}

#[derive(Default)]
pub(super) struct Network {
    partition: watch::Sender<Partition>,
    proxies: JoinSet<()>,
}

impl Network {
    pub(super) async fn isolate(&self, isolated: Isolated) -> Result<()> {
        let ports = local_ports(isolated.process).await?;
        self.partition.send_replace(Partition { isolated, ports });
        Ok(())
    }

    pub(super) fn heal(&self) {
        self.partition.send_replace(Partition::default());
    }

    /// Starts a proxy to `target`, and returns its address.
    pub(super) async fn proxy(&mut self, target: String) -> Result<String> {
        let address = super::free_address()?;
        let listener = TcpListener::bind(&address).await?;
        let partition = self.partition.subscribe();
        self.proxies.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((client, from)) = listener.accept().await {
                while connections.try_join_next().is_some() {}
                connections.spawn(carry(client, from, target.clone(), partition.clone()));
            }
        });
        Ok(address)
    }
}

async fn carry(
    mut client: TcpStream,
    from: SocketAddr,
    target: String,
    mut partition: watch::Receiver<Partition>,
) -> Result<()> {
    let is_cut = |partition: &Partition| {
        partition.isolated.targets.contains(&target) || partition.ports.contains(&from.port())
    };
    // This connection may be newer than the partition's list of ports.
    let mut current = partition.borrow_and_update().clone();
    current.ports = local_ports(current.isolated.process).await?;
    let (open, is_open) = watch::channel(!is_cut(&current));
    let follow = async {
        while partition.changed().await.is_ok() {
            open.send_replace(!is_cut(&partition.borrow_and_update()));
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

/// Returns the local TCP ports of a process. The kernel lists every socket of the machine, which is
/// slow beside other clusters and must not block the one thread that runs the test and its proxies.
async fn local_ports(process: Option<u32>) -> Result<HashSet<u16>> {
    let Some(process) = process else { return Ok(HashSet::new()) };
    spawn_blocking(move || {
        let files = fs::read_dir(format!("/proc/{process}/fd"))?.flatten();
        let links: HashSet<_> = files.filter_map(|file| fs::read_link(file.path()).ok()).collect();
        let table = fs::read_to_string("/proc/net/tcp")?;
        let rows = table.lines().map(|row| Vec::from_iter(row.split_whitespace()));
        let own = rows.filter(|row| links.contains(Path::new(&format!("socket:[{}]", row[9]))));
        Ok(own.filter_map(|row| u16::from_str_radix(row[1].split_once(':')?.1, 16).ok()).collect())
    })
    .await?
}
