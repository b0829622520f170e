//! Follows the head of a node, cheaply and often.

use std::{net::SocketAddr, time::Instant};

use alloy::primitives::B256;
use ande_client::rpc::Hex;
use eyre::{Result, WrapErr as _};
use serde::{Deserialize, de::DeserializeOwned};

use crate::http::Connection;

/// A block, and when the watcher first saw it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SeenBlock {
    pub(crate) number: u64,
    pub(crate) seen: Instant,
    pub(crate) bytes: u64,
    pub(crate) gas_used: u64,
    pub(crate) gas_limit: u64,
}

/// The fields that the watcher reads from a response to `eth_getBlockByNumber`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Block {
    size: Hex,
    gas_used: Hex,
    gas_limit: Hex,
    transactions: Vec<B256>,
}

/// Follows the head of one node.
#[derive(Debug)]
pub(crate) struct Watcher {
    connection: Connection,
    /// Height up to which transactions were told.
    height: u64,
    /// The blocks since the watcher was opened.
    pub(super) blocks: Vec<SeenBlock>,
}

impl Watcher {
    /// From the present head on.
    ///
    /// # Errors
    /// When nobody answers.
    pub(crate) async fn open(address: SocketAddr) -> Result<Self> {
        let connection = Connection::open(address).await?;
        let mut watcher = Self { connection, height: 0, blocks: Vec::new() };
        watcher.height = watcher.head().await?;
        Ok(watcher)
    }

    async fn call<T: DeserializeOwned>(&mut self, method: &str, params: &str) -> Result<T> {
        #[derive(Deserialize)]
        struct Response<T> {
            result: T,
        }
        let body = format!(r#"{{"jsonrpc":"2.0","id":1,"method":"{method}","params":[{params}]}}"#);
        let answer = self.connection.post(body.as_bytes()).await?;
        let Response { result } = serde_json::from_slice(answer).wrap_err_with(|| {
            format!("unexpected response to {method}: {}", String::from_utf8_lossy(answer))
        })?;
        Ok(result)
    }

    async fn head(&mut self) -> Result<u64> {
        Ok(self.call::<Hex>("eth_blockNumber", "").await?.0)
    }

    /// Transactions of the blocks that came since the last call, and when their block was seen.
    ///
    /// # Errors
    /// When nobody answers.
    pub(crate) async fn new_transactions(&mut self) -> Result<Vec<(B256, Instant)>> {
        let head = self.head().await?;
        let seen = Instant::now();
        let mut found = Vec::new();
        while self.height < head {
            let next = self.height + 1;
            let block: Block =
                self.call("eth_getBlockByNumber", &format!("\"{next:#x}\",false")).await?;
            found.extend(block.transactions.into_iter().map(|hash| (hash, seen)));
            let (bytes, gas_used, gas_limit) = (block.size.0, block.gas_used.0, block.gas_limit.0);
            self.blocks.push(SeenBlock { number: next, seen, bytes, gas_used, gas_limit });
            self.height = next;
        }
        Ok(found)
    }
}
