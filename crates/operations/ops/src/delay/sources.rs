//! The untrusted nodes that supply receipts, blocks and state proofs.

use std::time::Duration;

use alloy::primitives::{B256, Bytes, keccak256};
use ande_client::{
    text::{note, plain},
    tx::{L1, Named, Signed},
};
use eyre::{ContextCompat as _, Result, eyre};
use futures::future::join_all;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::sync::OnceCell;
use url::Url;

use crate::nodes::{ask_registered, call_node};

/// Timeout for a node's response. A node itself waits two seconds for the other validators.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// A JSON-RPC endpoint.
#[derive(Debug)]
pub struct Source {
    http: reqwest::Client,
    pub(super) url: String,
}

impl Source {
    /// Creates a client for the endpoint at `url`.
    pub fn new(url: &Url) -> Result<Self> {
        let http = ande_net::http_client::within([url], RESPONSE_TIMEOUT).build()?;
        Ok(Self { http, url: url.to_string() })
    }

    /// Calls a JSON-RPC method. The error is safe to print.
    pub async fn call<T: DeserializeOwned>(&self, method: &str, params: Value) -> Result<T> {
        let result = call_node(&self.http, &self.url, method, params).await;
        result
            .and_then(|result| serde_json::from_value(result).map_err(|it| plain(&it.to_string())))
            .map_err(|reason| eyre!("{method} on {} failed: {reason}", self.url))
    }

    /// Returns the bytes of a transaction, if the node has it.
    pub async fn transaction(&self, hash: B256) -> Result<Option<Bytes>> {
        let raw: Option<Bytes> = self.call("eth_getRawTransactionByHash", json!([hash])).await?;
        Ok(raw.filter(|raw| keccak256(raw) == hash))
    }
}

/// The user's node, and the validators, which are contacted only when they are needed.
#[derive(Debug)]
pub struct Sources<'a> {
    pub(super) l1: &'a L1,
    /// `None` if only the validators are queried.
    pub node: Option<Source>,
    validators: OnceCell<Vec<Source>>,
}

impl<'a> Sources<'a> {
    /// Without a `node`, only the validators are queried.
    pub fn new(node: Option<&Url>, l1: &'a L1) -> Result<Self> {
        let node = node.map(Source::new).transpose()?;
        Ok(Self { l1, node, validators: OnceCell::new() })
    }

    /// Returns the registered endpoints that the endpoint policy allows and that respond.
    pub(super) async fn validators(&self) -> Result<&[Source]> {
        let find = async || {
            note("asking the validators' registered endpoints");
            let mut reachable = Vec::new();
            for asked in ask_registered(&self.l1.deployment, RESPONSE_TIMEOUT).await? {
                match asked.answer {
                    Ok(_) => {
                        reachable.extend(asked.client.map(|http| Source { http, url: asked.url }));
                    }
                    Err(reason) => note(&format!("skipping {}: {reason}", asked.url)),
                }
            }
            eyre::Ok(reachable)
        };
        Ok(self.validators.get_or_try_init(find).await?)
    }

    /// Decodes a transaction, which is first fetched if only its hash is given.
    pub(super) async fn resolve(&self, named: Named) -> Result<Signed> {
        let raw = match named {
            Named::Raw(raw) => raw,
            Named::Hash(hash) => self.fetch(hash).await?.wrap_err_with(|| {
                format!("no node has the transaction {hash}; pass the signed transaction instead")
            })?,
        };
        Signed::decode(raw, self.l1.domain.l2_chain_id())
    }

    async fn fetch(&self, hash: B256) -> Result<Option<Bytes>> {
        if let Some(node) = &self.node {
            match node.transaction(hash).await {
                Ok(None) => {}
                Ok(found) => return Ok(found),
                Err(error) => note(&error.to_string()),
            }
        }
        let found = join_all(self.validators().await?.iter().map(|it| it.transaction(hash))).await;
        Ok(found.into_iter().find_map(|found| found.ok().flatten()))
    }
}
