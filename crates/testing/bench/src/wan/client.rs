//! Sends transactions with `eth_sendRawTransactionSync`, and measures the time to each receipt.

use std::{
    net::SocketAddr,
    sync::Mutex,
    time::{Duration, Instant},
};

use ande_devnet::SignedTransaction;
use eyre::{Result, ensure};
use futures::{TryStreamExt as _, stream::FuturesUnordered};
use memchr::memmem::find;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use tokio::net::TcpSocket;

use super::namespace::CLIENT;
use crate::http::Connection;

/// When the transactions of a load are sent.
#[derive(Clone, Copy, Debug)]
pub(super) enum Arrivals {
    /// At random moments, with this mean number per second (a Poisson process).
    Random(u32),
    /// With this pause between them.
    Every(Duration),
    /// This many at once, every second.
    Bursts(u32),
}

impl Arrivals {
    /// Returns the number of transactions in this many seconds.
    pub(super) fn count(self, seconds: u32) -> usize {
        match self {
            Self::Random(rate) | Self::Bursts(rate) => (rate * seconds) as usize,
            Self::Every(pause) => (f64::from(seconds) / pause.as_secs_f64()).ceil() as usize,
        }
    }

    /// Returns the pause before the transaction with this number.
    fn pause(self, number: u32, random: &mut StdRng) -> Duration {
        match self {
            Self::Random(rate) => {
                Duration::from_secs_f64(-(1.0 - random.random::<f64>()).ln() / f64::from(rate))
            }
            Self::Every(pause) => pause,
            Self::Bursts(size) => Duration::from_secs(number.is_multiple_of(size).into()),
        }
    }
}

/// Sends the transactions to the endpoints in turn, without waiting for earlier receipts. Returns the
/// sorted latencies.
pub(super) async fn send(
    endpoints: &[SocketAddr],
    transactions: &[SignedTransaction],
    arrivals: Arrivals,
) -> Result<Vec<Duration>> {
    let nodes: Vec<_> = endpoints.iter().map(|it| Node(*it, Mutex::default())).collect();
    let (mut random, mut due) = (StdRng::seed_from_u64(0), Instant::now());
    let requests = (0..).zip(transactions).zip(nodes.iter().cycle());
    let requests = requests.map(|((number, transaction), node)| {
        due += arrivals.pause(number, &mut random);
        node.send_at(due, transaction)
    });
    let mut latencies: Vec<_> = requests.collect::<FuturesUnordered<_>>().try_collect().await?;
    latencies.sort_unstable();
    Ok(latencies)
}

/// The address of a node, and the idle connections to it.
struct Node(SocketAddr, Mutex<Vec<Connection>>);

impl Node {
    async fn send_at(&self, due: Instant, transaction: &SignedTransaction) -> Result<Duration> {
        tokio::time::sleep_until(due.into()).await;
        let body = format!(
            r#"{{"jsonrpc":"2.0","id":1,"method":"eth_sendRawTransactionSync","params":["{}"]}}"#,
            transaction.raw,
        );
        let sent = Instant::now();
        let mut connection = self.connection().await?;
        let response = connection.post(body.as_bytes()).await?;
        let latency = sent.elapsed();
        let has_receipt = find(response, br#""blockNumber""#).is_some();
        ensure!(has_receipt, "a node sent no receipt: {}", String::from_utf8_lossy(response));
        if let Ok(mut idle) = self.1.lock() {
            idle.push(connection);
        }
        Ok(latency)
    }

    async fn connection(&self) -> Result<Connection> {
        if let Some(connection) = self.1.lock().ok().and_then(|mut idle| idle.pop()) {
            return Ok(connection);
        }
        let socket = TcpSocket::new_v4()?;
        socket.bind((CLIENT, 0).into())?;
        Connection::over(socket.connect(self.0).await?)
    }
}
