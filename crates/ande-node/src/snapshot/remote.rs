//! The newest state of another node, and the blocks before it.

use std::time::Duration;

use alloy_primitives::{B256, Bytes, hex};
use ande_execution::state::{BLOCK_HASHES, StateChunk, StateWant};
use ande_follow::{StateOffer, certified_block};
use ande_primitives::{Commit, Height};
use ande_store::ChainIdentity;
use futures::{StreamExt as _, TryStreamExt as _};
use reqwest::StatusCode;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Value, json};
use url::Url;

use crate::snapshot::{
    SnapshotError,
    copy::{Beginning, Blocks, FinalBatch, MOST_BLOCKS, Pieces},
};

/// To open a connection.
const CONNECT: Duration = Duration::from_secs(5);
/// For one piece, of which the largest have a few megabytes.
const TRANSFER: Duration = Duration::from_secs(60);
/// Largest piece that is read.
pub(super) const MAX_PIECE_BYTES: usize = 64 << 20;
/// How often a piece is asked for, and the pause between.
const TRIES: usize = 4;
const PAUSE: Duration = Duration::from_secs(2);
/// Requests at the same time.
const AT_ONCE: usize = 8;

/// A node that has a state.
#[derive(Clone, Debug)]
pub(super) struct Remote {
    http: reqwest::Client,
    url: Url,
    pub(super) offer: StateOffer,
}

/// What is copied. It stays when an interrupted copy goes on, although later batches are final by then.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Extent {
    pub(super) offer: StateOffer,
    first: u64,
    batch: Option<FinalBatch>,
}

#[derive(Deserialize)]
struct Answer<T> {
    result: Option<T>,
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
struct BatchAnswer {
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
    /// Asks a node for its newest state, or for the one that an interrupted copy is of.
    pub(super) async fn connect(
        url: &Url,
        chain: &ChainIdentity,
        before: Option<StateOffer>,
    ) -> Result<Self, SnapshotError> {
        let http =
            ande_peer::http_client(CONNECT).map_err(|error| failed(url, error.to_string()))?;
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
        let offer = remote.fetch("/state").await?;
        remote.offer =
            serde_json::from_slice(&offer).map_err(|error| failed(url, error.to_string()))?;
        Ok(remote)
    }

    /// Against a wrong address, not against a liar: an export proves nothing, and a fetch only in the end.
    async fn check_chain(&self, chain: &ChainIdentity) -> Result<(), SnapshotError> {
        let status = self.call("ande_status", json!([])).await?;
        let Some(Status { chain: Chain { l2_chain_id, genesis_hash } }) = status else {
            return Err(failed(&self.url, "it does not say which chain it has".to_owned()));
        };
        if (l2_chain_id, genesis_hash) == (chain.l2_chain_id, chain.genesis_hash) {
            return Ok(());
        }
        Err(failed(
            &self.url,
            format!("it has another chain: {l2_chain_id} with the genesis {genesis_hash}"),
        ))
    }

    async fn call<T: DeserializeOwned>(
        &self,
        method: &str,
        params: Value,
    ) -> Result<Option<T>, SnapshotError> {
        let request = json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params });
        let answer = self.http.post(self.url.clone()).json(&request).timeout(TRANSFER).send();
        let answer = answer.await.map_err(|error| failed(&self.url, error.to_string()))?;
        let answer: Answer<T> = serde_json::from_slice(&self.body(answer).await?)
            .map_err(|error| failed(&self.url, error.to_string()))?;
        Ok(answer.result)
    }

    /// The blocks and the batch that come with the state.
    pub(super) async fn extent(&self, settles: bool) -> Result<Extent, SnapshotError> {
        let last = Height(self.offer.height);
        let batch = if settles { self.final_batch(last).await? } else { None };
        // Of a settled chain all blocks that are in no final batch, with the one before them.
        let hashes = Height(last.0.saturating_sub(BLOCK_HASHES));
        let first = match (&batch, settles) {
            (Some((_, end)), _) => hashes.min(*end),
            (None, true) => Height(1),
            (None, false) => hashes,
        };
        if last.0 - first.0.min(last.0) > MOST_BLOCKS {
            let reason = format!("its last final batch ends with block {first}, too long ago");
            return Err(failed(&self.url, reason));
        }
        Ok(Extent {
            offer: self.offer,
            first: first.0.max(1),
            batch: batch.map(|(batch, _)| batch),
        })
    }

    /// Everything but the pieces.
    pub(super) async fn beginning(
        &self,
        Extent { offer, first, batch }: Extent,
    ) -> Result<Beginning, SnapshotError> {
        let blocks = (first..=offer.height).map(|height| self.block(Height(height)));
        let blocks = futures::stream::iter(blocks).buffered(AT_ONCE);
        let add = |blocks: Blocks, commit| std::future::ready(blocks.with(commit));
        let blocks = blocks.try_fold(Blocks::default(), add).await?.all;
        let record = self.record().await?;
        Ok(Beginning { blocks, accounts: offer.accounts, record, batch })
    }

    async fn record(&self) -> Result<Bytes, SnapshotError> {
        self.fetch(&format!("/state/{}/record", self.offer.height)).await
    }

    async fn block(&self, height: Height) -> Result<Commit, SnapshotError> {
        let found = certified_block(&self.http, &self.url, height).await;
        let found = found.map_err(|error| failed(&self.url, error.to_string()))?;
        let found = found.filter(|commit| commit.block.height() == height);
        found.ok_or_else(|| failed(&self.url, format!("it has no block {height}")))
    }

    /// The last final batch up to a height that has blocks, and where it ends.
    async fn final_batch(
        &self,
        up_to: Height,
    ) -> Result<Option<(FinalBatch, Height)>, SnapshotError> {
        let (mut asked, mut last) = (json!("latest"), None);
        loop {
            let batch: Option<BatchAnswer> = self.call("ande_getBatch", json!([asked])).await?;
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

    /// A long copy outlives a short failure.
    async fn fetch(&self, path: &str) -> Result<Bytes, SnapshotError> {
        for _ in 1..TRIES {
            match self.fetch_once(path).await {
                Err(SnapshotError::Source { .. }) => tokio::time::sleep(PAUSE).await,
                done => return done,
            }
        }
        self.fetch_once(path).await
    }

    async fn fetch_once(&self, path: &str) -> Result<Bytes, SnapshotError> {
        let url = ande_peer::join(&self.url, path);
        let failed = |reason: String| failed(&self.url, reason);
        let response = self.http.get(url).timeout(TRANSFER).send().await;
        let response = response.map_err(|error| failed(error.to_string()))?;
        match response.status() {
            StatusCode::OK => {}
            StatusCode::GONE => return Err(SnapshotError::Gone(self.url.clone())),
            StatusCode::NOT_FOUND => return Err(failed("it gives no states".to_owned())),
            other => return Err(failed(format!("it answers with status {other}"))),
        }
        self.body(response).await
    }

    async fn body(&self, response: reqwest::Response) -> Result<Bytes, SnapshotError> {
        let failed = |reason: String| failed(&self.url, reason);
        let body = ande_http_client::body(response, MAX_PIECE_BYTES).await;
        let body = body.map_err(|error| failed(error.to_string()))?;
        body.map(Bytes::from).ok_or_else(|| failed("a piece does not end".to_owned()))
    }
}

impl Pieces for Remote {
    async fn get(&mut self, wants: &[StateWant]) -> Result<Vec<StateChunk>, SnapshotError> {
        let remote = &*self;
        let chunks = wants.iter().map(|want| async move {
            let piece = hex::encode(want.to_bytes());
            let bytes = remote.fetch(&format!("/state/{}/{piece}", remote.offer.height)).await?;
            StateChunk::from_bytes(&bytes).map_err(|error| failed(&remote.url, error.to_string()))
        });
        futures::stream::iter(chunks).buffered(AT_ONCE).try_collect().await
    }
}

fn failed(source: &Url, reason: String) -> SnapshotError {
    SnapshotError::Source { source_url: source.clone(), reason }
}
