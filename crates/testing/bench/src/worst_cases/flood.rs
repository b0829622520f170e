//! One address that sends as much as it may. It has its own thread, so that it does not delay the probes.

use std::{thread::JoinHandle, time::Duration};

use alloy_primitives::Bytes;
use eyre::{Result, eyre};
use serde_json::Value;
use tokio::{io::AsyncReadExt as _, sync::oneshot, time::sleep};

use super::client::Client;

/// With [`BATCH`] calls each, this many connections exceed the node's limit of waiting calls.
const CONNECTIONS: usize = 300;
/// The calls of one batch that the node runs concurrently.
pub(super) const BATCH: usize = 32;
/// Batches of large calls are shorter, because the node would reject most uploads of an address.
pub(super) const BATCH_BYTES: usize = 100_000;
const PAUSE_AFTER_REJECTION: Duration = Duration::from_millis(100);
/// Time for opening all WebSockets.
const OPEN_TIMEOUT: Duration = Duration::from_secs(3);
/// The rate of a slow subscriber.
const SLOW_BYTES_PER_MS: u64 = 400;

/// Calls that a client makes on WebSockets, which it then keeps open.
#[derive(Clone, Debug)]
pub(super) struct Sockets {
    pub(super) method: &'static str,
    pub(super) params: Value,
    pub(super) sockets: usize,
    pub(super) calls_per_socket: usize,
    pub(super) reads_slowly: bool,
}

/// A running flood. Dropping it closes its connections.
pub(super) struct Flood {
    stop: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

impl Flood {
    /// Repeats a batch of these requests on many connections. `client` must not have been used.
    pub(super) async fn of_calls(client: Client, requests: &[Bytes]) -> Result<Self> {
        let calls: Vec<&[u8]> = requests.iter().map(|it| &it[..]).collect();
        let body = Bytes::from([&b"["[..], &calls.join(&b','), b"]"].concat());
        Self::start(async move {
            for _ in 0..CONNECTIONS {
                tokio::spawn(repeat(client.clone(), body.clone()));
            }
        })
        .await
    }

    /// Opens the sockets, and reads their notifications.
    pub(super) async fn of_sockets(client: Client, plan: Sockets) -> Result<Self> {
        Self::start(async move {
            let open = async |_| {
                let opened = client.socket(plan.method, &plan.params, plan.calls_per_socket).await;
                if let Ok(socket) = opened {
                    tokio::spawn(discard(socket.into_inner(), plan.reads_slowly));
                }
            };
            let all = futures::future::join_all((0..plan.sockets).map(open));
            tokio::time::timeout(OPEN_TIMEOUT, all).await.ok();
        })
        .await
    }

    /// Waits for `begin`, and runs the tasks that it has spawned until the flood stops.
    async fn start(begin: impl Future<Output = ()> + Send + 'static) -> Result<Self> {
        let ((stop, stopped), (begun, has_begun)) = (oneshot::channel(), oneshot::channel());
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_all().build()?;
        let thread = std::thread::spawn(move || {
            runtime.block_on(async {
                begin.await;
                begun.send(()).ok();
                stopped.await.ok();
            });
        });
        has_begun.await?;
        Ok(Self { stop, thread })
    }

    /// Returns when all connections are closed.
    pub(super) fn stop(self) -> Result<()> {
        drop(self.stop);
        self.thread.join().map_err(|_| eyre!("the flood has panicked"))
    }
}

async fn repeat(client: Client, body: Bytes) {
    loop {
        match client.post(body.clone()).await {
            Ok(mut response) => while let Ok(Some(_)) = response.chunk().await {},
            Err(_) => sleep(PAUSE_AFTER_REJECTION).await,
        }
    }
}

async fn discard(mut stream: tokio::net::TcpStream, is_slow: bool) {
    let mut buffer = vec![0; 64 << 10];
    while let Ok(read @ 1..) = stream.read(&mut buffer).await {
        if is_slow {
            sleep(Duration::from_millis(read as u64 / SLOW_BYTES_PER_MS)).await;
        }
    }
}
