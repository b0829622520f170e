//! The [`DataLayer`] implementation for Celestia.

use std::time::{Duration, Instant};

use alloy_primitives::{B256, Bytes};
use ande_batch_codec::MAX_DATA_BYTES;
use ande_consensus_api::{DataLayer, DataLayerError};
use ande_net::http_client::parsed_size;
use ande_primitives::{DaKind, DaPointer};
use async_trait::async_trait;
use celestia_rpc::{BlobClient as _, TxConfig};
use celestia_types::{Blob, Commitment, ExtendedHeader};
use jsonrpsee::{
    core::client::{ClientT as _, Error},
    http_client::{HeaderMap, HeaderValue, HttpClient, HttpClientBuilder},
    rpc_params,
};
use parking_lot::Mutex;
use serde_json::value::RawValue;
use tracing::{debug, info};
use url::Url;
use zeroize::Zeroizing;

use crate::celestia::{BlobNamespace, failure};

/// Maximum response size: a header with a few hundred validators, or the largest batch data in
/// base64 plus the rest of its blob.
const MAX_ANSWER: u32 = (MAX_DATA_BYTES / 3 * 4 + (1 << 20)) as u32;
/// Number of blocks searched for a submission. Celestia's mempools drop a transaction sooner.
const SEARCH_BLOCKS: u64 = 64;
/// Polling interval. Celestia makes a block every few seconds.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// How a Celestia node is reached.
#[derive(Clone)]
pub struct CelestiaOptions {
    /// The node's JSON-RPC endpoint, over HTTP or HTTPS.
    pub url: Url,
    /// The node's authorization token.
    pub token: Option<Zeroizing<String>>,
    /// Namespace of the blobs.
    pub namespace: BlobNamespace,
    /// Gas price in utia. If absent, the node estimates it.
    pub gas_price: Option<f64>,
    /// Timeout of a request, and of the search for a submission that got no response.
    pub request_timeout: Duration,
    /// Timeout of a submission, whose response arrives once the data is in a block.
    pub submit_timeout: Duration,
}

impl core::fmt::Debug for CelestiaOptions {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        // The path of an endpoint may be as secret as a token.
        f.debug_struct("CelestiaOptions")
            .field("host", &self.url.host_str())
            .field("namespace", &self.namespace)
            .finish_non_exhaustive()
    }
}

/// Invalid [`CelestiaOptions`].
#[derive(Debug, thiserror::Error)]
pub enum CelestiaError {
    /// The token is not a valid header value.
    #[error("the token of the Celestia node contains invalid characters")]
    Token,
    /// The address cannot be used.
    #[error("cannot create a client for the Celestia node")]
    Client(#[source] Error),
}

/// Blobs of one namespace.
pub struct CelestiaLayer {
    client: Mutex<HttpClient>,
    options: CelestiaOptions,
}

impl core::fmt::Debug for CelestiaLayer {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_tuple("CelestiaLayer").field(&self.options).finish()
    }
}

fn client(options: &CelestiaOptions) -> Result<HttpClient, CelestiaError> {
    let mut headers = HeaderMap::new();
    if let Some(token) = &options.token {
        let text = Zeroizing::new(format!("Bearer {}", token.as_str()));
        let mut value = HeaderValue::from_str(&text).map_err(|_| CelestiaError::Token)?;
        value.set_sensitive(true);
        headers.insert("authorization", value);
    }
    HttpClientBuilder::default()
        .max_response_size(MAX_ANSWER)
        .request_timeout(options.submit_timeout.max(options.request_timeout))
        .set_headers(headers)
        .build(options.url.as_str())
        .map_err(CelestiaError::Client)
}

impl CelestiaLayer {
    /// Creates a layer for this node, which need not be reachable yet.
    ///
    /// # Errors
    /// The token or the address is invalid.
    pub fn new(options: CelestiaOptions) -> Result<Self, CelestiaError> {
        Ok(Self { client: Mutex::new(client(&options)?), options })
    }

    fn client(&self) -> HttpClient {
        self.client.lock().clone()
    }

    /// Applies the request timeout to a call other than a submission.
    async fn within<T>(
        &self,
        answer: impl Future<Output = Result<T, Error>> + Send,
    ) -> Result<T, Error> {
        let limit = self.options.request_timeout;
        let answer =
            tokio::time::timeout(limit, answer).await.unwrap_or(Err(Error::RequestTimeout));
        // Over HTTP/2 the client would keep using a dead connection until the kernel closes it.
        if matches!(answer, Err(Error::RequestTimeout))
            && let Ok(new) = client(&self.options)
        {
            *self.client.lock() = new;
        }
        answer
    }

    /// Requests the node's latest header. Its parser buffers members, so its values are counted
    /// first. A blob is a plain struct and needs no such check.
    async fn head(&self) -> Result<ExtendedHeader, Error> {
        let json: Box<RawValue> = self.client().request("header.LocalHead", rpc_params![]).await?;
        if parsed_size(json.get().as_bytes()) > MAX_ANSWER as usize {
            return Err(Error::Custom(format!(
                "the header is too large to read within {MAX_ANSWER} bytes; check the URL of the \
                 Celestia node"
            )));
        }
        Ok(serde_json::from_str(json.get())?)
    }

    /// Builds the blob for `data`. Its commitment takes 30 ms of CPU time for 500 kB.
    async fn blob(&self, data: &Bytes) -> Result<Blob, DataLayerError> {
        let (namespace, data) = (self.options.namespace.get(), data.clone());
        let made = tokio::task::spawn_blocking(move || Blob::new(namespace, data.into(), None));
        let made = made.await.map_err(|_| DataLayerError::Refused("interrupted".to_owned()))?;
        made.map_err(|error| DataLayerError::Refused(error.to_string()))
    }

    /// Data with this commitment at a height, whatever its size.
    async fn read(&self, height: u64, commitment: B256) -> Result<Bytes, DataLayerError> {
        let namespace = self.options.namespace.get();
        let named = Commitment::new(commitment.0);
        let answer = self.within(self.client().blob_get(height, namespace, named)).await;
        let blob = answer.map_err(|error| failure::of_reading(&error, height))?;
        // Trust only the data: rebuild the blob from it and compare the commitment.
        let data = Bytes::from(blob.data);
        if self.blob(&data).await?.commitment != named {
            return Err(DataLayerError::Wrong("the commitment differs"));
        }
        Ok(data)
    }

    /// Searches a range of blocks for a blob.
    async fn search(
        &self,
        blob: &Blob,
        after: u64,
        up_to: u64,
    ) -> Result<Option<DaPointer>, DataLayerError> {
        let commitment = B256::from(*blob.commitment.hash());
        for height in after.saturating_add(1)..=up_to.min(after.saturating_add(SEARCH_BLOCKS)) {
            match self.read(height, commitment).await {
                Ok(data) => return Ok(Some(pointer(height, commitment, data.len()))),
                Err(DataLayerError::Absent(_)) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(None)
    }

    /// Waits until a block contains a blob, and returns its location.
    async fn wait_for(
        &self,
        blob: &Blob,
        mut after: u64,
        failed: DataLayerError,
    ) -> Result<DaPointer, DataLayerError> {
        let deadline = Instant::now() + self.options.request_timeout;
        loop {
            let head = self.height().await?;
            if let Some(found) = self.search(blob, after, head).await? {
                return Ok(found);
            }
            after = after.max(head);
            if Instant::now() >= deadline {
                return Err(failed);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

fn pointer(height: u64, commitment: B256, bytes: usize) -> DaPointer {
    DaPointer::celestia(height, commitment, u32::try_from(bytes).unwrap_or(u32::MAX))
}

#[async_trait]
impl DataLayer for CelestiaLayer {
    async fn height(&self) -> Result<u64, DataLayerError> {
        let head = self.within(self.head()).await;
        let head = head.map_err(|error| DataLayerError::Unreachable(error.to_string()))?;
        Ok(head.height())
    }

    async fn find(
        &self,
        data: &Bytes,
        after: u64,
        up_to: u64,
    ) -> Result<Option<DaPointer>, DataLayerError> {
        let blob = self.blob(data).await?;
        self.search(&blob, after, up_to).await
    }

    async fn put(&self, data: &Bytes, after: u64) -> Result<DaPointer, DataLayerError> {
        let blob = self.blob(data).await?;
        let transaction = TxConfig { gas_price: self.options.gas_price, ..TxConfig::default() };
        let submitted = self.client().blob_submit(std::slice::from_ref(&blob), transaction).await;
        match submitted {
            Ok(height) => {
                debug!(height, bytes = data.len(), "batch data is included in a Celestia block");
                // The node may be behind the consensus node to which it submitted the data.
                let unread = DataLayerError::Unread(height);
                let read = self.wait_for(&blob, height.saturating_sub(1), unread.clone()).await;
                read.map_err(|error| match error {
                    DataLayerError::Unreachable(_) => unread,
                    error => error,
                })
            }
            Err(error) => match failure::of_submission(&error, data.len()) {
                failed @ (DataLayerError::Pending(_) | DataLayerError::Unreachable(_)) => {
                    info!(error = %failed, "searching Celestia for previously submitted data");
                    self.wait_for(&blob, after, failed).await
                }
                failed => Err(failed),
            },
        }
    }

    async fn get(&self, pointer: &DaPointer) -> Result<Bytes, DataLayerError> {
        if pointer.kind != DaKind::Celestia {
            return Err(DataLayerError::Wrong("the pointer does not refer to Celestia"));
        }
        let data = self.read(pointer.height, pointer.commitment).await?;
        if data.len() != pointer.size as usize {
            return Err(DataLayerError::Wrong("the size differs"));
        }
        Ok(data)
    }
}
