//! The state sync client: downloads another node's latest state and the blocks before it.

use std::{path::Path, time::Duration};

use alloy_primitives::{B256, Bytes, hex};
use ande_execution::state::{BLOCK_HASHES, StateChunk, StateWant};
use ande_net::http_client::{MAX_SCALAR_BYTES, body, json_rpc, response_limit};
use ande_primitives::{Commit, Height};
use ande_store::ChainIdentity;
use futures::{StreamExt as _, TryStreamExt as _};
use reqwest::StatusCode;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Value, json};
use url::Url;

use crate::{
    error::SnapshotError,
    follower::{StateOffer, certified_block},
    state_sync::{
        blocks::{Blocks, MAX_BLOCKS},
        chunks::{ChunkSource, FinalBatch, SyncTarget},
    },
};

/// Timeout for opening a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout for one request. The largest chunks have a few megabytes.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// Maximum size of a chunk. The largest one has 4,096 accounts and 32,768 slots, and takes 3 MB.
pub(crate) const MAX_CHUNK_BYTES: usize = 8 << 20;
/// Maximum size of the receipts of the state's block.
pub(crate) const MAX_RECEIPTS_BYTES: usize = 64 << 20;
/// Number of attempts for one download.
const MAX_ATTEMPTS: usize = 4;
/// Delay between two attempts.
const RETRY_DELAY: Duration = Duration::from_secs(2);
const MAX_CONCURRENT_REQUESTS: usize = 8;

/// The node from which a state is downloaded.
#[derive(Clone, Debug)]
pub(crate) struct Remote {
    http: reqwest::Client,
    url: Url,
    pub(crate) offer: StateOffer,
}

/// The state, the blocks and the batch that a sync copies. A resumed sync keeps its extent,
/// although later batches may be final by then.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Extent {
    pub(crate) offer: StateOffer,
    first: u64,
    batch: Option<FinalBatch>,
}

#[derive(Deserialize)]
struct Status {
    chain: Chain,
}

#[derive(Deserialize)]
struct Chain {
    l2_chain_id: u64,
    genesis_hash: B256,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct BatchResponse {
    index: u64,
    state: String,
    header: BatchHeights,
    l1_block: Option<u64>,
}

#[derive(Deserialize)]
struct BatchHeights {
    #[serde(alias = "startHeight")]
    start_height: Height,
    #[serde(alias = "endHeight")]
    end_height: Height,
}

impl Remote {
    /// Requests the source's latest state, or the state `before` of an interrupted sync if the
    /// source still has it.
    pub(crate) async fn connect(
        url: &Url,
        chain: &ChainIdentity,
        before: Option<StateOffer>,
    ) -> Result<Self, SnapshotError> {
        let http = ande_net::peer::http_client(CONNECT_TIMEOUT)
            .map_err(|error| failed(url, error.to_string()))?;
        let mut remote = Self {
            http,
            url: url.clone(),
            offer: before.unwrap_or(StateOffer { height: 0, accounts: 0 }),
        };
        remote.check_chain(chain).await?;
        if before.is_some() {
            match remote.record().await {
                Err(SnapshotError::Gone(_)) => {}
                record => return record.map(|_| remote),
            }
        }
        let offer = remote.fetch("/state", MAX_SCALAR_BYTES).await?;
        remote.offer =
            serde_json::from_slice(&offer).map_err(|error| failed(url, error.to_string()))?;
        Ok(remote)
    }

    /// Catches a wrong URL early. This is no defence against a malicious source: an export verifies
    /// no certificate, and a sync does so only later.
    async fn check_chain(&self, chain: &ChainIdentity) -> Result<(), SnapshotError> {
        let status = self.call("ande_status", json!([])).await?;
        let Some(Status { chain: Chain { l2_chain_id, genesis_hash } }) = status else {
            return Err(failed(&self.url, "the node does not report its chain".to_owned()));
        };
        if (l2_chain_id, genesis_hash) == (chain.l2_chain_id, chain.genesis_hash) {
            return Ok(());
        }
        Err(failed(
            &self.url,
            format!(
                "the node has another chain: chain id {l2_chain_id} with the genesis \
                 {genesis_hash}"
            ),
        ))
    }

    async fn call<T: DeserializeOwned>(
        &self,
        method: &str,
        params: Value,
    ) -> Result<Option<T>, SnapshotError> {
        let post = self.http.post(self.url.clone()).timeout(REQUEST_TIMEOUT);
        let limit = response_limit(method, &params);
        let result = json_rpc::call(post, method, params, limit).await;
        result.map_err(|error| failed(&self.url, format!("{method} failed: {error}")))
    }

    /// Determines the blocks and the batch that must accompany the state.
    pub(crate) async fn extent(&self, settles: bool) -> Result<Extent, SnapshotError> {
        let last = Height(self.offer.height);
        let batch = if settles { self.final_batch(last).await? } else { None };
        // With L1, the node needs all blocks that are in no final batch, and the block before them.
        let hashes = Height(last.0.saturating_sub(BLOCK_HASHES));
        let first = match (&batch, settles) {
            (Some((_, end)), _) => hashes.min(*end),
            (None, true) => Height(1),
            (None, false) => hashes,
        };
        if last.0 - first.0.min(last.0) > MAX_BLOCKS {
            let reason = format!("its last final batch ends with block {first}, too long ago");
            return Err(failed(&self.url, reason));
        }
        Ok(Extent {
            offer: self.offer,
            first: first.0.max(1),
            batch: batch.map(|(batch, _)| batch),
        })
    }

    /// Downloads everything except the chunks. The blocks go to the disk of `destination`.
    pub(crate) async fn target(
        &self,
        Extent { offer, first, batch }: Extent,
        destination: &Path,
    ) -> Result<SyncTarget, SnapshotError> {
        let mut blocks = Blocks::beside(destination)?;
        let commits = (first..=offer.height).map(|height| self.block(Height(height)));
        let commits = futures::stream::iter(commits).buffered(MAX_CONCURRENT_REQUESTS);
        commits.try_for_each(|commit| std::future::ready(blocks.push(commit))).await?;
        let record = self.record().await?;
        Ok(SyncTarget { blocks, accounts: offer.accounts, record, batch })
    }

    async fn record(&self) -> Result<Bytes, SnapshotError> {
        self.fetch(&format!("/state/{}/record", self.offer.height), MAX_RECEIPTS_BYTES).await
    }

    async fn block(&self, height: Height) -> Result<Commit, SnapshotError> {
        let found = certified_block(&self.http, &self.url, height).await;
        let found = found.map_err(|error| failed(&self.url, error.to_string()))?;
        let found = found.filter(|commit| commit.block.height() == height);
        found.ok_or_else(|| failed(&self.url, format!("the node has no block {height}")))
    }

    /// Finds the last non-empty final batch that ends at or before `up_to`. Returns it with its
    /// last height.
    async fn final_batch(
        &self,
        up_to: Height,
    ) -> Result<Option<(FinalBatch, Height)>, SnapshotError> {
        let (mut asked, mut last) = (json!("latest"), None);
        loop {
            let batch: Option<BatchResponse> = self.call("ande_getBatch", json!([asked])).await?;
            let Some(batch) = batch else { return Ok(None) };
            let BatchHeights { start_height, end_height } = batch.header;
            if batch.state == "finalized"
                && end_height <= up_to
                && start_height <= end_height
                && let Some(l1_block) = batch.l1_block
            {
                return Ok(Some((FinalBatch { index: batch.index, l1_block }, end_height)));
            }
            if batch.index <= 1 || last.is_some_and(|last| batch.index >= last) {
                return Ok(None);
            }
            last = Some(batch.index);
            asked = json!(format!("0x{:x}", batch.index - 1));
        }
    }

    /// Downloads with retries, so that a long sync survives a short outage.
    async fn fetch(&self, path: &str, limit: usize) -> Result<Bytes, SnapshotError> {
        for _ in 1..MAX_ATTEMPTS {
            match self.fetch_once(path, limit).await {
                Err(SnapshotError::Source { .. }) => tokio::time::sleep(RETRY_DELAY).await,
                done => return done,
            }
        }
        self.fetch_once(path, limit).await
    }

    async fn fetch_once(&self, path: &str, limit: usize) -> Result<Bytes, SnapshotError> {
        let url = ande_net::peer::join(&self.url, path);
        let failed = |reason: String| failed(&self.url, reason);
        let response = self.http.get(url).timeout(REQUEST_TIMEOUT).send().await;
        let response = response.map_err(|error| failed(error.to_string()))?;
        match response.status() {
            StatusCode::OK => {}
            StatusCode::GONE => return Err(SnapshotError::Gone(self.url.clone())),
            StatusCode::NOT_FOUND => {
                return Err(failed("the node does not serve state sync".to_owned()));
            }
            other => return Err(failed(format!("the node responded with HTTP status {other}"))),
        }
        body(response, limit).await.map(Bytes::from).map_err(|error| failed(error.to_string()))
    }
}

impl ChunkSource for Remote {
    async fn get(&mut self, wants: &[StateWant]) -> Result<Vec<StateChunk>, SnapshotError> {
        let remote = &*self;
        let chunks = wants.iter().map(|want| async move {
            let piece = hex::encode(want.to_bytes());
            let path = format!("/state/{}/{piece}", remote.offer.height);
            let bytes = remote.fetch(&path, MAX_CHUNK_BYTES).await?;
            StateChunk::from_bytes(&bytes).map_err(|error| failed(&remote.url, error.to_string()))
        });
        futures::stream::iter(chunks).buffered(MAX_CONCURRENT_REQUESTS).try_collect().await
    }
}

fn failed(source: &Url, reason: String) -> SnapshotError {
    SnapshotError::Source { source_url: source.clone(), reason }
}
