//! A JSON-RPC client that keeps the server's error apart from a failed connection.

use std::time::Duration;

use alloy::primitives::{Address, B256, Bytes};
use ande_net::http_client::{json_rpc, json_rpc::CallError, response_limit};
use eyre::Result;
use reqwest::header::{AUTHORIZATION, HeaderMap, HeaderValue};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

/// Why a call gave no result.
#[derive(Clone, Debug)]
pub enum RpcError {
    /// No response: the connection was refused, closed or timed out. The call may have taken
    /// effect.
    Transport(String),
    /// The server returned an error.
    Server {
        /// JSON-RPC error code.
        code: i64,
        /// Error message.
        message: String,
    },
    /// The response does not have the expected shape.
    Shape(String),
}

/// The error code for a resource that is temporarily unavailable (EIP-1474).
const UNAVAILABLE: i64 = -32002;

impl RpcError {
    /// Whether the same request may succeed later, or at another node.
    #[must_use]
    pub const fn is_temporary(&self) -> bool {
        matches!(self, Self::Transport(_) | Self::Server { code: UNAVAILABLE, .. })
    }
}

impl core::fmt::Display for RpcError {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Transport(text) => write!(f, "no response: {text}"),
            Self::Server { code, message } => write!(f, "error {code}: {message}"),
            Self::Shape(text) => write!(f, "unexpected response: {text}"),
        }
    }
}

impl std::error::Error for RpcError {}

/// A client of one endpoint.
#[derive(Clone, Debug)]
pub struct Rpc {
    url: String,
    http: reqwest::Client,
    headers: HeaderMap,
}

impl Rpc {
    /// Creates a client for `url` with a request `timeout`.
    ///
    /// # Errors
    /// The HTTP client cannot be created.
    pub fn new(url: impl Into<String>, timeout: Duration) -> Result<Self> {
        let (url, mut http) =
            (url.into(), ande_net::http_client::base().timeout(timeout).no_proxy());
        if url.starts_with("http://") {
            // Reading the system's certificates costs far more than a request.
            http = http.tls_certs_only([]);
        }
        Ok(Self::with_client(url, http.build()?))
    }

    /// Creates a client for `url` that uses `http`.
    #[must_use]
    pub fn with_client(url: impl Into<String>, http: reqwest::Client) -> Self {
        Self { url: url.into(), http, headers: HeaderMap::new() }
    }

    /// Makes the client send a bearer token with every call.
    ///
    /// # Errors
    /// The token has characters that a header cannot hold.
    pub fn with_bearer_token(mut self, token: &str) -> Result<Self> {
        let mut value = HeaderValue::try_from(format!("Bearer {token}"))?;
        value.set_sensitive(true);
        self.headers.insert(AUTHORIZATION, value);
        Ok(self)
    }

    /// The endpoint.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Calls a method.
    ///
    /// # Errors
    /// [`RpcError`].
    pub async fn call<T: DeserializeOwned>(
        &self,
        method: &str,
        params: Value,
    ) -> Result<T, RpcError> {
        let post = self.http.post(&self.url).headers(self.headers.clone());
        let limit = response_limit(method, &params);
        json_rpc::call(post, method, params, limit).await.map_err(|error| match error {
            CallError::Server { code, message } => RpcError::Server { code, message },
            CallError::Transport(cause) => RpcError::Transport(cause),
            // A load balancer without a backend responds like this.
            CallError::Status(status) if status.is_server_error() => {
                RpcError::Transport(error.to_string())
            }
            CallError::Malformed(cause) => RpcError::Shape(cause),
            CallError::Status(_) | CallError::TooLarge(_) => RpcError::Shape(error.to_string()),
        })
    }

    /// `eth_sendRawTransaction`.
    ///
    /// # Errors
    /// [`RpcError`].
    pub async fn send_raw(&self, raw: &Bytes) -> Result<B256, RpcError> {
        self.call("eth_sendRawTransaction", json!([raw])).await
    }

    /// Returns the next nonce: `eth_getTransactionCount`, including the mempool.
    ///
    /// # Errors
    /// [`RpcError`].
    pub async fn next_nonce(&self, account: Address) -> Result<u64, RpcError> {
        self.call::<Hex>("eth_getTransactionCount", json!([account, "pending"]))
            .await
            .map(|hex| hex.0)
    }

    /// `eth_blockNumber`: the certified height.
    ///
    /// # Errors
    /// [`RpcError`].
    pub async fn height(&self) -> Result<u64, RpcError> {
        self.call::<Hex>("eth_blockNumber", json!([])).await.map(|hex| hex.0)
    }

    /// `eth_getBlockByNumber` without transaction bodies; none above the tip.
    ///
    /// # Errors
    /// [`RpcError`].
    pub async fn block(&self, tag: impl Into<BlockTag>) -> Result<Option<EthBlock>, RpcError> {
        self.call("eth_getBlockByNumber", json!([tag.into().0, false])).await
    }

    /// Height of the block that contains a transaction, none while it is not in one.
    ///
    /// # Errors
    /// [`RpcError`].
    pub async fn transaction_height(&self, hash: B256) -> Result<Option<u64>, RpcError> {
        let found: Option<Value> = self.call("eth_getTransactionByHash", json!([hash])).await?;
        let Some(number) = found.as_ref().and_then(|tx| tx.get("blockNumber")) else {
            return Ok(None);
        };
        serde_json::from_value::<Option<Hex>>(number.clone())
            .map(|height| height.map(|hex| hex.0))
            .map_err(|error| RpcError::Shape(error.to_string()))
    }
}

/// The parts of an Ethereum block that the cluster tools look at.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq)]
pub struct EthBlock {
    /// Height.
    pub number: Hex,
    /// Execution block hash.
    pub hash: B256,
    /// Execution hash of the parent.
    #[serde(rename = "parentHash")]
    pub parent_hash: B256,
    /// Seconds since the Unix epoch.
    pub timestamp: Hex,
    /// Hashes of the transactions.
    #[serde(default)]
    pub transactions: Vec<B256>,
}

/// A number or a named head.
#[derive(Clone, Debug)]
pub struct BlockTag(String);

impl From<u64> for BlockTag {
    fn from(height: u64) -> Self {
        Self(format!("{height:#x}"))
    }
}

impl From<&str> for BlockTag {
    fn from(tag: &str) -> Self {
        Self(tag.to_owned())
    }
}

/// A quantity: `0x` and hexadecimal digits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Hex(pub u64);

impl<'de> Deserialize<'de> for Hex {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        let digits = text.strip_prefix("0x").unwrap_or(&text);
        u64::from_str_radix(digits, 16).map(Self).map_err(serde::de::Error::custom)
    }
}

impl Serialize for Hex {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&format!("{:#x}", self.0))
    }
}
