//! Read requests over JSON-RPC, with checks that cost the load generator little.

use std::{
    net::SocketAddr,
    sync::Arc,
    time::{Duration, Instant},
};

use ande_primitives::fees::FUND;
use eyre::{Result, ensure};
use memchr::memmem;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use crate::{http::Connection, target::Target};

/// Every log in a response has this key once.
const LOG: &[u8] = b"\"logIndex\"";
/// A successful response has this key, and an error response does not.
const RESULT: &[u8] = b"\"result\"";

/// A request, and the number of logs in the correct response.
#[derive(Clone, Debug)]
pub(super) struct Query {
    body: Vec<u8>,
    logs: usize,
}

impl Query {
    pub(super) fn new(method: &str, params: &Value, logs: usize) -> Self {
        Self { body: request(method, params), logs }
    }
}

fn request(method: &str, params: &Value) -> Vec<u8> {
    json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params }).to_string().into()
}

/// Sends a request that must succeed, and returns the number of logs in the response.
async fn send(connection: &mut Connection, body: &[u8]) -> Result<usize> {
    let response = connection.post(body).await?;
    ensure!(
        memmem::find(response, RESULT).is_some(),
        "the request {} failed: {}",
        String::from_utf8_lossy(body),
        String::from_utf8_lossy(response)
    );
    Ok(memmem::find_iter(response, LOG).count())
}

/// Returns the number of logs in these blocks.
pub(super) async fn count_logs(
    target: &Target,
    blocks: impl Iterator<Item = u64>,
) -> Result<usize> {
    let (mut connection, mut logs) = (Connection::open(target.endpoint()?).await?, 0);
    for number in blocks.map(|number| format!("{number:#x}")) {
        let filter = json!([{ "fromBlock": number, "toBlock": number }]);
        logs += send(&mut connection, &request("eth_getLogs", &filter)).await?;
        // The closing call of a chain with fees is no part of the load.
        let of_fund = json!([{ "fromBlock": number, "toBlock": number, "address": FUND }]);
        logs -= send(&mut connection, &request("eth_getLogs", &of_fund)).await?;
    }
    Ok(logs)
}

/// Sends the queries in turn for `time`, with one request at a time on each connection. Returns the
/// responses per second.
///
/// # Errors
/// A request fails, or its response has the wrong number of logs.
pub(super) async fn rate(
    address: SocketAddr,
    queries: &Arc<[Query]>,
    connections: usize,
    time: Duration,
) -> Result<f64> {
    let (start, mut clients) = (Instant::now(), JoinSet::new());
    for first in 0..connections {
        let queries = queries.clone();
        clients.spawn(async move {
            let (mut connection, mut responses) = (Connection::open(address).await?, 0);
            while start.elapsed() < time {
                let query = &queries[(first + responses * connections) % queries.len()];
                let logs = send(&mut connection, &query.body).await?;
                ensure!(logs == query.logs, "a response has {logs} logs instead of {}", query.logs);
                responses += 1;
            }
            Ok(responses)
        });
    }
    let responses = clients.join_all().await.into_iter().sum::<Result<usize>>()?;
    Ok(responses as f64 / start.elapsed().as_secs_f64())
}
